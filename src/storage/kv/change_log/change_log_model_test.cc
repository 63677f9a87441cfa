// A model test of change streams: a consumer that follows the two-phase protocol rebuilds the
// database. Covers writes of all types, scripts, transactions, expiry, flushes, swaps, retention,
// splits, merges, crashes and snapshots. A second test replaces the consumer's copy by exports.
#include "base/plant_bug.h"
#include "codec/standby/export_changes.h"
#include "storage/kv/change_log/change_log_world_test.h"
#include "storage/kv/change_log/consumer_test.h"
#include "storage/kv/change_log/random_writes_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <deque>
#include <limits>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::kv::testing::changes {
namespace {

using namespace std::string_literals;

// With a shared hash tag, a row-encoded collection is renamed in place.
const std::array kStreamedKeys = {""s, "a"s, "a\0"s, "m"s, "p"s, "{t}1"s, "{t}2"s, "{t}3"s};
const std::array kStreamedSplitPoints = {"a"s, "a\0"s, "n"s, "q"s};
constexpr std::int64_t kChangesKeptMs = 20'000;
constexpr model::KeyspaceId kSecondSpace{2};
constexpr model::KeyspaceId kSpaceWithoutStream{3};

struct SeenChanges {
  std::set<ChangeKind> kinds;
  std::set<DataType> types;
};

class StreamedDatabase {
 public:
  // With history, the copy is compared at every frontier. Without it, plain writes are blind.
  StreamedDatabase(std::uint64_t seed, bool is_sharded, bool has_history)
      : prng_(seed), is_sharded_(is_sharded), has_history_(has_history) {
    open(is_sharded ? next_shard_++ : 1, "");
    Replica& first = owner("");
    if (is_sharded) {
      first.define(mvcc::all_keys());
    }
    mvcc::set_retention(first, has_history ? kChangesKeptMs : 0);
    for (const model::KeyspaceId space : streamed()) {
      Log{first, space}.retain(kChangesKeptMs);
      frontier_ = Log{first, space}.status().complete_after;
    }
  }

  void use_chunked_strings() {
    owner("").raise_version(model::kClusterVersionChunkedStrings);
    writes_.prefer_long_strings();
  }

  // Returns the first problem, or an empty string.
  std::string run(int steps) {
    for (int step = 0; step < steps && problem_.empty(); ++step) {
      pass_time(prng_.chance(1, 3) ? 0 : prng_.between(1, 300));
      for (std::int64_t entries = prng_.between(1, 6); entries > 0; --entries) {
        write();
      }
      advance_transactions();
      disturb();
      if (prng_.chance(1, 4)) {
        follow();
        if (exports && prng_.chance(1, 2)) {
          export_all();
        }
      }
    }
    while (!intents_.empty()) {
      resolve_oldest();
    }
    follow();
    return problem_;
  }

  // A consumer that has read everything keeps a valid cursor.
  void expect_all_rows_to_expire() {
    pass_time(2 * kChangesKeptMs);
    follow();
    EXPECT_EQ(problem_, "");
    checkpoint();
    EXPECT_EQ(stored_change_rows(world_), 0U);
  }

  SeenChanges seen;
  bool exports = false;  // requires history
  SeenChanges exported;
  int resumed_pages = 0;

 private:
  struct Shard {
    std::uint64_t id = 0;
    std::unique_ptr<Replica> replica;
  };
  struct Intent {
    std::uint64_t transaction = 0;
    std::string key;
    codec::Resolution resolution = {};
  };

  [[nodiscard]] std::vector<model::KeyspaceId> streamed() const {
    return is_sharded_ ? std::vector{kInPieces} : std::vector{kSpace, kSecondSpace};
  }
  model::KeyspaceId some_space() {
    const std::array spaces = {kSpace, kSpace, kSpace, kSecondSpace, kSpaceWithoutStream};
    return is_sharded_ ? kInPieces : spaces.at(prng_.below(spaces.size()));
  }
  const std::string& some_key() { return kStreamedKeys.at(prng_.below(kStreamedKeys.size())); }
  Replica& owner(const std::string& position) {
    return *std::prev(shards_.upper_bound(position))->second.replica;
  }
  void note(const std::string& problem) {
    if (problem_.empty()) {
      problem_ = problem + " at " + std::to_string(now_ms_);
    }
  }

  void open(std::uint64_t id, const std::string& lower) {
    const std::array<std::size_t, 3> buffers = {0, 8192, 1U << 20};
    const StateMachineOptions options{.learns_bounds = is_sharded_,
                                      .write_behind_bytes = buffers.at(prng_.below(3))};
    shards_[lower] = {
        id, std::make_unique<Replica>(world_, model::ShardId(id), SessionLimits(), options)};
    pass_time(0);
  }

  void pass_time(std::int64_t ms) {
    now_ms_ += ms;
    for (auto& [lower, shard] : shards_) {
      shard.replica->now_ms = now_ms_;
    }
  }

  // The result of value_of; empty if the key is absent or locked.
  std::string stored_value(model::KeyspaceId space, const std::string& key, Timestamp at = 0) {
    const Operation read{.code = OpCode::value_of, .keyspace = space, .key = key};
    const std::string results =
        at == 0 ? results_of(owner(key), {read}) : mvcc::read_as_of(owner(key), at, read);
    codec::ResultValue value;
    EXPECT_TRUE(codec::ResultReader(results).take(value));
    return value.kind == codec::ValueKind::bytes ? std::string(value.bytes) : std::string();
  }

  // Usually suits the key's type, or most writes would be refused.
  std::string some_write(const std::string& key) {
    RandomWrites::Target target{.keyspace = some_space(),
                                .key = key,
                                .other_key = some_key(),
                                .other_keyspace = some_space(),
                                .other_value = stored_value(some_space(), some_key()),
                                .type = writes_.draw_type()};
    if (const std::string value = stored_value(target.keyspace, key); !value.empty()) {
      target.type = static_cast<DataType>(value.at(1));
    }
    return writes_.next(target);
  }

  void write() {
    const std::string& key = some_key();
    std::vector<std::string> commands;
    for (std::int64_t count = prng_.between(1, 4); count > 0; --count) {
      commands.push_back(some_write(key));
    }
    if (intents_.empty() && prng_.chance(1, 8)) {  // the leader runs no script on locked keys
      std::string effects;
      for (const std::string& each : commands) {
        codec::append_item(effects, each);
      }
      commands = {command({{.code = OpCode::script_done, .value = effects}})};
    }
    owner(key).apply({}, commands);
  }

  // The intents are resolved one at a time, with splits, merges and reads in between.
  void advance_transactions() {
    if (!intents_.empty()) {
      if (prng_.chance(1, 3)) {
        resolve_oldest();
      }
      return;
    }
    if (!is_sharded_ || !prng_.chance(1, 6)) {
      return;
    }
    codec::Resolution resolution{.commits = prng_.chance(5, 6)};
    ++transactions_;
    for (const std::string& key : std::set{some_key(), some_key(), some_key()}) {
      if (prepare(owner(key), transactions_, some_write(key))) {
        resolution.timestamp = std::max(resolution.timestamp, Log{owner(key)}.status().now);
        intents_.push_back({transactions_, key});
      }
    }
    for (Intent& intent : intents_) {
      intent.resolution = resolution;
    }
  }

  void resolve_oldest() {
    const Intent& intent = intents_.front();
    resolve(owner(intent.key), intent.transaction, intent.key, intent.resolution);
    intents_.pop_front();
  }

  [[nodiscard]] Timestamp latest_clock() {
    Timestamp latest = now_ms_ * codec::kTimestampsPerMs;
    for (auto& [lower, shard] : shards_) {
      latest = std::max(latest, Log{*shard.replica}.status().now);
    }
    return latest;
  }

  void disturb() {
    const std::uint64_t kind = prng_.below(100);
    Replica& some_shard = owner(some_key());
    if (kind == 0 && intents_.empty()) {
      flush();
    } else if (kind < 4 && !is_sharded_) {
      some_shard.run(
          {.code = OpCode::swap_keyspaces, .keyspace = kSpace, .keyspace2 = kSecondSpace});
    } else if (kind < 14 && is_sharded_) {
      split_or_merge(kStreamedSplitPoints.at(prng_.below(kStreamedSplitPoints.size())));
    } else if (kind == 14) {
      checkpoint();
    } else if (kind == 15) {
      crash();
    } else if (kind == 16) {
      check_snapshot(some_shard);
    } else if (kind < 20) {
      while (some_shard.machine().collect_garbage(1000)) {
      }
    } else if (kind < 35) {
      const auto now = base::WallTime::from_milliseconds(now_ms_);
      if (std::string due = some_shard.machine().expired_command(now, 4); !due.empty()) {
        some_shard.apply({}, {due});
      }
    }
  }

  void flush() {
    const Timestamp timestamp = latest_clock();
    for (auto& [lower, shard] : shards_) {
      if (is_sharded_) {
        mvcc::flush_piece(*shard.replica, timestamp);
      } else {
        shard.replica->run({.code = OpCode::flush_keyspace, .keyspace = some_space()});
      }
    }
  }

  void split_or_merge(const std::string& position) {
    if (const auto right = shards_.find(position); right != shards_.end()) {
      const Shard& left = std::prev(right)->second;
      mvcc::merge_into(*left.replica, left.id, *right->second.replica, right->second.id);
      shards_.erase(right);
    } else {
      Replica& parent = owner(position);
      parent.split(model::ShardId(next_shard_), position);
      EXPECT_TRUE(parent.machine().write_out().has_value());
      open(next_shard_++, position);
    }
    checkpoint();  // neither step is replayed
  }

  void checkpoint() {
    for (auto& [lower, shard] : shards_) {
      EXPECT_TRUE(shard.replica->machine().write_out().has_value());
    }
    world_.checkpoint();
  }

  // The replay has other batches and cold caches.
  void crash() {
    std::map<std::string, std::uint64_t> hashes;
    for (auto& [lower, shard] : shards_) {
      hashes[lower] = shard.replica->hash();
      shard.replica->stop();
    }
    world_.crash();
    for (auto& [lower, shard] : shards_) {
      shard.replica->restart(1 + prng_.below(50));
      EXPECT_EQ(shard.replica->hash(), hashes[lower]);
    }
  }

  void check_snapshot(Replica& shard) {
    const std::uint64_t hash = shard.hash();
    World other;
    const auto batch = other.engine().new_batch();
    for (const port::FamilyRange& range : shard.machine().ranges()) {
      const auto it = world_.engine().iterate(range);
      for (it->seek_first(); it->valid(); it->next()) {
        batch->put(range.family, it->key(), it->value());
      }
    }
    ASSERT_TRUE(other.engine().write(*batch).has_value());
    EXPECT_EQ(mvcc::open_shard(other, shards_.at(Log{shard}.position).id)->hash(), hash);
  }

  void follow() {
    Timestamp until = latest_clock() + (prng_.chance(1, 8) ? 400'000 : 0);
    const Timestamp closed = until;
    for (auto& [lower, shard] : shards_) {
      const Log log{*shard.replica};
      log.close(closed);
      until = std::min(until, log.status().resolved());
    }
    std::map<model::KeyspaceId, Rows> rows;
    for (const model::KeyspaceId space : streamed()) {
      read_rows(space, until, rows[space]);
    }
    frontier_ = until;
    consume(rows);
    if (has_history_) {
      compare(until, until / codec::kTimestampsPerMs);
    } else if (intents_.empty()) {
      compare(0, now_ms_);
    }
  }

  using Rows = std::map<ChangeRowId, std::string>;

  // The shards change between the two phases, and between any two ranges of the second.
  void read_rows(model::KeyspaceId space, Timestamp until, Rows& rows) {
    std::string position;
    do {
      if (is_sharded_ && prng_.chance(1, 6)) {
        split_or_merge(kStreamedSplitPoints.at(prng_.below(kStreamedSplitPoints.size())));
      }
      const Log log{owner(position), space, position};
      ChangeRowId after = ChangeRowId::end_of(frontier_);
      for (bool has_more = true; has_more;) {
        const std::string results = log.read(after, until, 1 + prng_.below(3000));
        const std::optional<codec::ChangePage> page = codec::read_change_page(results);
        if (!page.has_value()) {
          note("refused: " + text_of(results));
          return;
        }
        for (const codec::ChangeRow& row : page->rows) {
          EXPECT_TRUE(row.id > after && row.id.timestamp <= until);
          EXPECT_TRUE(rows.emplace(row.id, row.changes).second);
          after = row.id;
        }
        has_more = page->has_more;
        position = page->status.upper;
      }
    } while (!position.empty());
  }

  // A swap is a barrier in both streams.
  void consume(const std::map<model::KeyspaceId, Rows>& rows) {
    std::map<model::KeyspaceId, std::deque<Change>> queues;
    for (const auto& [space, of_space] : rows) {
      for (const auto& [id, changes] : of_space) {
        codec::ChangeReader reader(changes);
        for (Change change; reader.next(change).value();) {
          queues[space].push_back(change);
          seen.kinds.insert(change.kind);
          seen.types.insert(change.type);
        }
      }
    }
    for (int swaps = 2; swaps == 2;) {
      swaps = 0;
      for (auto& [space, queue] : queues) {
        swaps += consume_until_swap(consumers_[space], queue) ? 1 : 0;
      }
      EXPECT_NE(swaps, 1);
      if (swaps == 2) {
        std::swap(consumers_[kSpace], consumers_[kSecondSpace]);
      }
    }
  }

  bool consume_until_swap(Consumer& consumer, std::deque<Change>& queue) {
    while (!queue.empty()) {
      const Change change = queue.front();
      queue.pop_front();
      if (change.kind == ChangeKind::swap) {
        return true;
      }
      if (!consumer.apply(change)) {
        note("change of kind " + std::to_string(static_cast<int>(change.kind)) + " and type " +
             std::to_string(static_cast<int>(change.type)) + " does not fit the copy");
      }
    }
    return false;
  }

  // The copy is exact at the frontier, so an export at that timestamp must equal it.
  void export_all() {
    for (const model::KeyspaceId space : streamed()) {
      Consumer copy;
      export_into(copy, space);
      if (copy != consumers_[space]) {
        note("the export differs from the copy");
      }
      consumers_[space] = std::move(copy);
    }
  }

  void export_into(Consumer& copy, model::KeyspaceId space) {
    std::string position;
    std::string cursor;
    for (bool is_last = false; !is_last;) {
      const codec::ExportChangesStep step{
          .keyspace = space,
          .timestamp = frontier_,
          .position = position,
          .cursor = cursor,
          .page_bytes = prng_.below(prng_.chance(1, 2) ? 20 : 3000)};
      const std::string results = results_of(owner(position), {step.encode()});
      const std::optional<codec::ExportPage> page = codec::read_export_page(results);
      if (!page.has_value()) {
        note("export refused: " + text_of(results));
        return;
      }
      codec::ChangeReader reader(page->changes);
      for (Change change; reader.next(change).value();) {
        exported.kinds.insert(change.kind);
        exported.types.insert(change.type);
        if (!copy.apply(change)) {
          note("an exported change does not fit the copy");
        }
      }
      is_last = page->is_last;
      position = page->position;
      cursor = page->cursor;
      resumed_pages += cursor.empty() ? 0 : 1;
      if (prng_.chance(1, 2)) {
        write();
        disturb();
      }
    }
  }

  void compare(Timestamp at, std::int64_t now_ms) {
    for (const model::KeyspaceId space : streamed()) {
      for (const std::string& key : kStreamedKeys) {
        const std::string stored = stored_value(space, key, at);
        const std::optional<Value> value = decode_serialized_value(stored).transform(value_from);
        if (consumers_[space].read(key, now_ms) != value) {
          note("the copy of '" + key + "' differs");
        }
      }
    }
  }

  base::Prng prng_;
  const bool is_sharded_;
  const bool has_history_;
  RandomWrites writes_{prng_};
  World world_;
  std::map<std::string, Shard> shards_;  // by lower bound
  std::uint64_t next_shard_ = 2;
  std::int64_t now_ms_ = 1'000'000;
  std::uint64_t transactions_ = 0;
  std::deque<Intent> intents_;
  Timestamp frontier_ = 0;
  std::map<model::KeyspaceId, Consumer> consumers_;
  std::string problem_;
};

TEST(ChangeLogModel, AConsumerRebuildsTheDatabase) {
  SeenChanges seen;
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    SCOPED_TRACE(seed);
    StreamedDatabase database(seed, seed % 2 == 0, seed % 4 < 2);
    ASSERT_EQ(database.run(300), "");
    database.expect_all_rows_to_expire();
    seen.kinds.merge(database.seen.kinds);
    seen.types.merge(database.seen.types);
  }
  EXPECT_EQ(seen.kinds.size(), static_cast<std::size_t>(ChangeKind::swap));
  EXPECT_EQ(seen.types.size(), static_cast<std::size_t>(DataType::stream) + 1);
}

TEST(ChangeLogModel, AnExportAndTheLaterChangesRebuildTheDatabase) {
  SeenChanges exported;
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    StreamedDatabase database(seed, seed % 2 == 0, /*has_history=*/true);
    database.exports = true;
    ASSERT_EQ(database.run(200), "");
    EXPECT_GT(database.resumed_pages, 0);
    exported.kinds.merge(database.exported.kinds);
    exported.types.merge(database.exported.types);
  }
  EXPECT_EQ(exported.kinds.size(), 9U) << "all but remove, rename, flush and swap";
  EXPECT_EQ(exported.types.size(), static_cast<std::size_t>(DataType::stream) + 1);
}

TEST(ChangeLogModel, ChangesAndExportsRebuildChunkedStrings) {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    StreamedDatabase database(seed, seed % 2 == 0, /*has_history=*/seed > 2);
    database.exports = seed > 2;
    database.use_chunked_strings();
    ASSERT_EQ(database.run(120), "");
  }
}

void expect_caught(base::PlantedBug bug) {
  const base::PlantBug planted(bug);
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    EXPECT_NE(StreamedDatabase(seed, /*is_sharded=*/true, /*has_history=*/false).run(1000), "");
  }
}

TEST(ChangeLogModel, CatchesAFrontierPastAPendingTransaction) {
  expect_caught(base::PlantedBug::kv_frontier_past_intent);
}

TEST(ChangeLogModel, CatchesChangesLostAtAMerge) {
  expect_caught(base::PlantedBug::kv_changes_lost_in_merge);
}

}  // namespace
}  // namespace ostraka::kv::testing::changes
