// Incremental backups through change streams, from real shards. A chain must restore to exactly
// what the shards hold, at each point and at times within its window.
#include "codec/standby/steps.h"
#include "codec/txn/read_steps.h"
#include "platform/sim_ports/sim_disk.h"
#include "storage/backup/create.h"
#include "storage/backup/directory.h"
#include "storage/backup/format/file_names.h"
#include "storage/backup/part_engine.h"
#include "storage/backup/restored_keys_test.h"
#include "storage/backup/settings.h"
#include "storage/kv/change_log/change_log_world_test.h"
#include "storage/kv/change_log/random_writes_test.h"
#include "storage/kv/dump.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::backup {
namespace {

namespace mvcc = kv::testing::mvcc;
using namespace std::string_literals;
using codec::OpCode;
using codec::Timestamp;
using kv::testing::Replica;
using kv::testing::changes::Log;
using kv::testing::changes::RandomWrites;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr model::KeyspaceId kSharded = mvcc::kInPieces;
constexpr model::KeyspaceId kDatabase0{1};
constexpr model::KeyspaceId kDatabase1{2};
constexpr model::KeyspaceId kWithoutStream{3};
constexpr std::array kAllSpaces{kSharded, kDatabase0, kDatabase1, kWithoutStream};
// With a shared hash tag, a row-encoded collection is renamed in place.
const std::array kWrittenKeys = {""s,  "a"s, "a\0"s, "b"s,    "c"s,    "m"s,
                                 "p"s, "q"s, "r"s,   "{t}1"s, "{t}2"s, "{t}3"s};
const std::array kCutPoints = {"a"s, "a\0"s, "k5"s, "n"s, "q"s};

// The meta shard and one sharded keyspace, which answer a backup's requests directly.
class ShardedSource final : public Source, public ProgressListener {
 public:
  explicit ShardedSource(std::int64_t history_ms) : history_ms_(history_ms) {
    shards_[""] = {.id = 2, .replica = mvcc::open_shard(world_, 2)};
    shards_[""].replica->define(mvcc::all_keys());
    for (Replica* const shard : all()) {
      mvcc::set_retention(*shard, history_ms);
    }
    for (const model::KeyspaceId space : {kSharded, kDatabase0, kDatabase1}) {
      retain(space, mvcc::kHourMs);
    }
    pass_time(10);
  }

  Replica& owner(model::KeyspaceId space, base::ByteView position = {}) {
    return space == kSharded ? *std::prev(shards_.upper_bound(position))->second.replica : *meta_;
  }
  std::vector<Replica*> all() {
    std::vector<Replica*> replicas{meta_.get()};
    for (auto& [lower, shard] : shards_) {
      replicas.push_back(shard.replica.get());
    }
    return replicas;
  }
  void raise_version() {
    std::ranges::for_each(
        all(), [](Replica* shard) { shard->raise_version(model::kClusterVersionChunkedStrings); });
  }
  void pass_time(std::int64_t ms) {
    now_ms_ += ms;
    for (Replica* const shard : all()) {
      shard->now_ms = now_ms_;
    }
  }
  [[nodiscard]] Timestamp now() const { return codec::last_timestamp_of(now_ms_); }
  void retain(model::KeyspaceId space, std::int64_t ms) {
    for (Replica* const shard : all()) {
      if ((shard == meta_.get()) == (space != kSharded)) {
        Log{*shard, space}.retain(ms);
      }
    }
  }
  void run(const codec::Operation& operation) {
    owner(operation.keyspace, operation.key).run(operation);
  }
  void set(model::KeyspaceId space, const std::string& key, const std::string& value) {
    run({.code = OpCode::set, .keyspace = space, .key = key, .value = value});
  }
  void flush(model::KeyspaceId space) {
    if (space != kSharded) {
      run({.code = OpCode::flush_keyspace, .keyspace = space});
      return;
    }
    for (auto& [lower, shard] : shards_) {
      mvcc::flush_piece(*shard.replica, now());
    }
  }
  void split_or_merge(const std::string& position) {
    if (const auto right = shards_.find(position); right != shards_.end()) {
      const Shard& left = std::prev(right)->second;
      mvcc::merge_into(*left.replica, left.id, *right->second.replica, right->second.id);
      shards_.erase(right);
      return;
    }
    Shard child{.id = next_shard_++};
    mvcc::split_off(world_, owner(kSharded, position), child.replica, child.id, position);
    shards_[position] = std::move(child);
  }

  base::Result<std::string> identity() override { return "cluster"; }
  base::Result<std::uint64_t> meta_shard_history_ms() override { return history_ms_; }
  base::Result<std::vector<model::KeyspaceRecord>> keyspaces(Timestamp /*at*/) override {
    model::KeyspaceRecord keyspace{.id = kSharded, .name = "orders", .database = 17, .spread = {}};
    keyspace.history_ms = static_cast<std::uint64_t>(history_ms_);
    return std::vector{keyspace};
  }
  base::Result<std::vector<codec::SnapshotTimestamp>> choose_timestamps(
      std::span<const RetentionHold> holds) override {
    pass_time(1);
    const Timestamp timestamp = repeats_timestamp ? chosen_ : now();
    chosen_ = timestamp;
    return hold(holds, timestamp, mvcc::kHourMs);
  }
  base::Result<std::vector<codec::SnapshotTimestamp>> renew(
      Timestamp timestamp, std::span<const RetentionHold> holds) override {
    return hold(holds, timestamp, mvcc::kHourMs);
  }
  void release_holds(Timestamp timestamp, std::span<const RetentionHold> holds) override {
    if (!keeps_lease) {
      hold(holds, timestamp, 0);
    }
  }
  base::Result<std::string> rows(const Part& part, Timestamp timestamp, const Checkpoint& place,
                                 const std::string& selection) override {
    const codec::MvccRowsStep step{.keyspace = part.keyspace.id,
                                   .position = place.position,
                                   .cursor = place.cursor,
                                   .timestamp = timestamp,
                                   .old_versions_after = part.since};
    codec::Operation operation = step.encode();
    operation.flags = selection.empty() ? 0 : codec::kSelectsRows;
    operation.value = selection;
    return ask(operation);
  }
  base::Result<std::string> changed_keys(const codec::ChangedKeysStep& step) override {
    std::string storage;
    return is_old ? base::fail(base::ErrorCode::unsupported, "too old") : ask(step.encode(storage));
  }
  base::Result<std::string> gather(const Part& /*part*/, const Checkpoint& /*place*/) override {
    return base::fail(base::ErrorCode::unsupported);
  }

  std::int64_t now_ms() override { return 0; }
  void report(const std::string& line) override { lines.push_back(line); }
  void report_method(const std::string& line) override { lines.push_back(line); }
  void on_rows(const Manifest& /*point*/, std::size_t bytes) override { bytes_read += bytes; }
  void pause() override {}

  std::function<bool(const codec::Operation&)> before_request;  // false: the request fails
  bool is_old = false;
  // For a second backup at the same timestamp.
  bool keeps_lease = false;
  bool repeats_timestamp = false;
  std::vector<std::string> lines;
  std::size_t bytes_read = 0;

 private:
  struct Shard {
    std::uint64_t id = 0;
    std::unique_ptr<Replica> replica = {};
  };

  base::Result<std::string> ask(const codec::Operation& operation) {
    if (before_request && !before_request(operation)) {
      return base::fail(base::ErrorCode::connection_refused);
    }
    return mvcc::results_of(owner(operation.keyspace, operation.key), {operation});
  }

  // Holds all shards, whichever parts are asked for.
  std::vector<codec::SnapshotTimestamp> hold(std::span<const RetentionHold> holds,
                                             Timestamp timestamp, std::int64_t ms) {
    codec::SnapshotTimestamp fixed{.timestamp = timestamp};
    const Timestamp from = holds.front().from == 0 ? timestamp : holds.front().from;
    for (Replica* const shard : all()) {
      const codec::Operation where = mvcc::about(*shard, OpCode::touch);
      const codec::RetainVersionsStep step{.keyspace = where.keyspace,
                                           .position = where.key,
                                           .owner = "backup",
                                           .duration_ms = ms,
                                           .retain_from = from,
                                           .close_timestamp = timestamp};
      shard->run(step.encode());
      fixed.since = std::max(fixed.since, mvcc::status_of(*shard).since);
    }
    pass_time(1);
    return {holds.size(), fixed};
  }

  const std::int64_t history_ms_;
  kv::testing::World world_;
  std::unique_ptr<Replica> meta_ = mvcc::open_shard(world_, 1);
  std::map<std::string, Shard, std::less<>> shards_;  // by lower bound
  std::uint64_t next_shard_ = 3;
  std::int64_t now_ms_ = 1'000'000;
  Timestamp chosen_ = 0;
};

std::map<std::string, std::string> restored_from(port::FileSystem& files, Timestamp at) {
  const Folder folder = read_folder(files).value();
  const std::vector<Manifest> chain = folder.chain(folder.latest()).value();
  RestoredKeys sink;
  for (const model::KeyspaceId space : kAllSpaces) {
    const auto engine = open_part(files, chain, space == kSharded ? kSharded : kMetaShardPart);
    const auto bounds = space == kSharded ? std::optional(mvcc::all_keys()) : std::nullopt;
    const auto dump = kv::Dump::of_rows(*engine, bounds, at).value();
    while (dump->write_more(space, space.value(), sink).value()) {
    }
  }
  return std::move(sink.keys);
}

class StreamedBackups {
 public:
  explicit StreamedBackups(std::int64_t history_ms = 0) : source(history_ms) {}

  base::Result<Manifest> back_up() { return create(*files, source, source, options); }

  // Compares the chain with a full backup at the same timestamp.
  void expect_equal_to_full(const Manifest& point) {
    const auto disturb = std::exchange(source.before_request, nullptr);
    const std::vector<std::string> lines = source.lines;
    sim_ports::SimDisk disk;
    const auto other = disk.open_process();
    ASSERT_TRUE(create(*other, source, source, {}).has_value());
    const Timestamp since = point.parts.front().since;
    for (Timestamp at = point.timestamp; at >= since; at -= 1 + ((point.timestamp - since) / 4)) {
      const auto expected = restored_from(*other, at);
      const auto found = restored_from(*files, at);
      EXPECT_EQ(found.size(), expected.size()) << at;
      for (const auto& [key, value] : expected) {
        EXPECT_TRUE(found.contains(key) && found.at(key) == value) << key << " at " << at;
      }
    }
    source.before_request = disturb;
    source.lines = lines;
  }

  // Returns the lines for the user.
  std::vector<std::string> back_up_and_check() {
    source.lines.clear();
    source.bytes_read = 0;
    source.keeps_lease = true;
    const base::Result<Manifest> point = back_up();
    bytes_read = source.bytes_read;
    EXPECT_TRUE(point.has_value()) << point.error().to_string();
    source.keeps_lease = false;
    source.repeats_timestamp = true;
    if (point.has_value()) {
      expect_equal_to_full(*point);
    }
    source.repeats_timestamp = false;
    return source.lines;
  }

  void fill(model::KeyspaceId space, int count, int step = 1, char filler = 'v') {
    for (int i = 0; i < count; i += step) {
      source.set(space, fmt::format("k{}", i), std::string(100, filler));
    }
    source.pass_time(10);
  }

  ShardedSource source;
  sim_ports::SimDisk own_disk;
  std::unique_ptr<port::FileSystem> files = own_disk.open_process();
  CreateOptions options{.file_bytes = 1500};
  std::size_t bytes_read = 0;
};

class RandomBackups : public StreamedBackups {
 public:
  RandomBackups(std::uint64_t seed, std::int64_t history_ms)
      : StreamedBackups(history_ms), prng_(seed) {}

  void use_chunked_strings() {
    source.raise_version();
    writes_.prefer_long_strings();
  }
  // Returns how many databases were read through their streams.
  std::size_t run(int points) {
    std::size_t streamed = 0;
    for (int point = 0; point < points && !::testing::Test::HasFailure(); ++point) {
      for (std::int64_t steps = prng_.between(1, point == 0 ? 400 : 90); steps > 0; --steps) {
        step();
      }
      // Writes, splits and merges go on during the backup, and it is interrupted.
      int requests_left = prng_.chance(1, 2) ? static_cast<int>(prng_.between(17, 90)) : 0;
      source.before_request = [&](const codec::Operation& /*request*/) {
        if (prng_.chance(1, 6)) {
          step();
        }
        return --requests_left != 0;
      };
      if (requests_left > 0 && back_up().has_value()) {
        requests_left = 0;
      }
      for (const std::string& line : back_up_and_check()) {
        streamed += line.contains("only the changed keys") ? 1 : 0;
      }
    }
    source.before_request = nullptr;
    return streamed;
  }

 private:
  const std::string& some_key() { return kWrittenKeys.at(prng_.below(kWrittenKeys.size())); }
  model::KeyspaceId some_space() {
    constexpr std::array kSpaces{kSharded,   kSharded,   kSharded,      kDatabase0,
                                 kDatabase0, kDatabase1, kWithoutStream};
    return kSpaces.at(prng_.below(kSpaces.size()));
  }
  std::string value_of(model::KeyspaceId space, const std::string& key) {
    const std::string results = mvcc::results_of(
        source.owner(space, key), {{.code = OpCode::value_of, .keyspace = space, .key = key}});
    codec::ResultValue value;
    return codec::ResultReader(results).take(value) ? std::string(value.bytes) : std::string();
  }

  void step() {
    source.pass_time(prng_.between(0, 30));
    const model::KeyspaceId space = some_space();
    const std::string& key = some_key();
    Replica& shard = source.owner(space, key);
    const std::uint64_t kind = prng_.below(600);
    if (kind == 0) {
      source.flush(space);
    } else if (kind == 1) {
      source.run({.code = OpCode::swap_keyspaces,
                  .keyspace = kDatabase1,
                  .keyspace2 = prng_.chance(1, 2) ? kDatabase0 : kWithoutStream});
    } else if (kind < 30) {
      source.split_or_merge(kCutPoints.at(prng_.below(kCutPoints.size())));
    } else if (kind < 40) {
      while (shard.machine().collect_garbage(1000)) {
      }
    } else if (kind < 80) {
      source.run({.code = OpCode::rename, .keyspace = space, .key = key, .key2 = some_key()});
    } else {
      write(space, key);
    }
  }

  // Usually suits the key's type, or most writes would be refused.
  void write(model::KeyspaceId space, const std::string& key) {
    RandomWrites::Target target{.keyspace = space,
                                .key = key,
                                .other_key = some_key(),
                                .other_keyspace = space == kSharded ? space : kDatabase1,
                                .other_value = value_of(some_space(), some_key()),
                                .type = writes_.draw_type()};
    if (const std::string value = value_of(space, key); !value.empty()) {
      target.type = static_cast<codec::DataType>(value.at(1));
    }
    source.owner(space, key).apply({}, {writes_.next(target), writes_.next(target)});
  }

  base::Prng prng_;
  RandomWrites writes_{prng_};
};

TEST(StreamedBackup, AChainRestoresWhatAFullBackupRestores) {
  constexpr int kPoints = 12;
  // Without history, with a window shorter than most intervals, and with all history.
  constexpr std::array<std::int64_t, 3> kHistories{0, 300, mvcc::kHourMs};
  for (std::uint64_t seed = 1; seed <= 9; ++seed) {
    SCOPED_TRACE(seed);
    EXPECT_GT(RandomBackups(seed, kHistories.at(seed % 3)).run(kPoints), kPoints);
  }
}

TEST(StreamedBackup, AChainRestoresChunkedStrings) {
  for (std::uint64_t seed = 1; seed <= 2; ++seed) {
    RandomBackups backups(seed, seed == 1 ? 0 : 300);
    backups.use_chunked_strings();
    EXPECT_GT(backups.run(8), 8U) << seed;
  }
}

TEST(StreamedBackup, CopiesTheRowsOfAStringThatWasConvertedWithoutAChange) {
  StreamedBackups backups;
  backups.source.raise_version();
  backups.source.set(kSharded, "k", std::string(50'000, 'v'));
  backups.back_up_and_check();
  backups.source.run({.code = OpCode::append, .keyspace = kSharded, .key = "k"});
  backups.source.run(
      {.code = OpCode::expire_in, .keyspace = kSharded, .expiry_ms = mvcc::kHourMs, .key = "k"});
  EXPECT_THAT(backups.back_up_and_check(), Contains(HasSubstr("only the changed keys (1)")));
}

TEST(StreamedBackup, ReadsOnlyTheChangedKeysAndNotTheChain) {
  StreamedBackups backups;
  backups.source.split_or_merge("k5");
  backups.fill(kSharded, 2000);
  backups.fill(kDatabase0, 2000);
  backups.back_up_and_check();
  const std::size_t full_bytes = backups.bytes_read;
  backups.fill(kSharded, 2000, 100, 'w');
  backups.fill(kDatabase0, 2000, 200, 'w');
  backups.source.run({.code = OpCode::remove, .keyspace = kSharded, .key = "k7"});
  EXPECT_THAT(backups.back_up_and_check(),
              ElementsAre("database 0: reading only the changed keys (10)",
                          "database 1: reading only the changed keys (0)",
                          "databases 2 to 15: reading all keys (no change stream)",
                          "keyspace 'orders' (database 17): reading only the changed keys (21)"));
  EXPECT_LT(backups.bytes_read, full_bytes / 20);

  // Damage within a file goes unnoticed unless the rows are compared. A lost file does not.
  const Manifest first = read_folder(*backups.files)->points.at(1);
  const std::string path = rows_path(1, first.parts.back().files.at(5).number);
  const std::string intact = port::read_whole_file(*backups.files, path, 1U << 20).value();
  ASSERT_TRUE(port::replace_file(*backups.files, path, std::string(intact.size(), 'x')));
  backups.fill(kSharded, 2000, 100, 'x');
  EXPECT_TRUE(backups.back_up().has_value());
  backups.options.compares_all = true;
  EXPECT_EQ(backups.back_up().error().context, path + " is damaged");
  backups.options.compares_all = false;
  ASSERT_TRUE(backups.files->remove(path));
  EXPECT_EQ(backups.back_up().error().context, path + " is missing");
}

TEST(StreamedBackup, FollowsARenamedCollectionToItsElements) {
  StreamedBackups backups(mvcc::kHourMs);
  const auto add_member = [&backups](const std::string& key, const std::string& member) {
    std::string names;
    codec::append_item(names, member + std::string(5000, 'm'));  // makes the set row-encoded
    backups.source.run({.code = OpCode::element_put,
                        .keyspace = kSharded,
                        .flags = codec::flags_for(codec::DataType::set),
                        .key = key,
                        .value = names});
    backups.source.pass_time(100);
  };
  add_member("{t}1", "a");
  backups.source.run({.code = OpCode::rename, .keyspace = kSharded, .key = "{t}1", .key2 = "{t}2"});
  backups.back_up_and_check();
  add_member("{t}2", "b");
  backups.back_up_and_check();
  // Only an old version leads to the elements that a point-in-time restore needs.
  add_member("{t}2", "c");
  backups.source.run({.code = OpCode::remove, .keyspace = kSharded, .key = "{t}2"});
  EXPECT_THAT(backups.back_up_and_check(), Contains(HasSubstr("17): reading only")));
}

// The log has several pages, and the shards change between them.
TEST(StreamedBackup, MissesNoChangeWhenShardsSplitAndMergeBetweenPages) {
  for (const int disturbed_page : {1, 2, 3}) {
    for (const std::string cut : {"k5", "k2"}) {
      StreamedBackups backups;
      backups.source.split_or_merge("k5");
      backups.back_up_and_check();
      for (int i = 0; i < 120; ++i) {
        backups.source.set(kSharded, fmt::format("k{}.{}", i % 10, i), std::string(5000, 'v'));
        backups.source.pass_time(1);
      }
      int pages = 0;
      backups.source.before_request = [&](const codec::Operation& request) {
        const auto step = codec::ChangedKeysStep::decode(request);
        if (step.has_value() && step->keyspace == kSharded && step->after < step->timestamp &&
            pages++ == disturbed_page) {
          backups.source.split_or_merge(cut);
        }
        return true;
      };
      EXPECT_THAT(backups.back_up_and_check(), Contains(HasSubstr("changed keys (120)")));
      EXPECT_GT(pages, disturbed_page);
    }
  }
}

TEST(StreamedBackup, ReadsAllKeysUnlessTheStreamIsComplete) {
  using Event = std::function<void(StreamedBackups&)>;
  const auto trim = [](StreamedBackups& each) {
    each.source.retain(kSharded, 1000);
    each.source.pass_time(5000);
  };
  const auto interrupt = [](StreamedBackups& each) {
    each.source.retain(kSharded, 0);
    each.source.set(kSharded, "unrecorded", "v");
    each.source.retain(kSharded, mvcc::kHourMs);
  };
  const auto swap = [](StreamedBackups& each) {
    each.source.run(
        {.code = OpCode::swap_keyspaces, .keyspace = kDatabase0, .keyspace2 = kWithoutStream});
  };
  const std::vector<std::pair<Event, std::string>> cases{
      {trim, "17): reading all keys (the change stream does not reach back"},
      {interrupt, "17): reading all keys (the change stream does not reach back"},
      {[](auto& each) { each.source.retain(kSharded, 0); }, "17): reading all keys (no change"},
      {[](auto& each) { each.source.flush(kSharded); }, "17): reading all keys (flushed"},
      {[](auto& each) { each.source.flush(kDatabase0); }, "database 0: reading all keys (flushed"},
      {swap, "database 0: reading all keys (swapped"},
      {[](auto& each) {
         each.source.owner(kDatabase0).run(codec::NoteLostChangesStep{kDatabase0}.encode());
       },
       "databases 0 to 1: reading all keys (the change stream does not reach back"},
      {[](auto& each) { each.source.is_old = true; }, "0 to 15: reading all keys (too old)"},
      {[](auto& each) { each.options.compares_all = true; }, "17): reading all keys (--compare)"},
      {[](auto& each) { each.options.changes_memory_bytes = 1000; },
       "17): reading all keys (the changed keys exceed"}};
  for (const auto& [event, line] : cases) {
    SCOPED_TRACE(line);
    StreamedBackups backups;
    backups.fill(kSharded, 20);
    backups.fill(kDatabase0, 20);
    backups.back_up_and_check();
    backups.fill(kSharded, 30, 3, 'w');
    backups.fill(kDatabase0, 30, 10, 'w');
    event(backups);
    EXPECT_THAT(backups.back_up_and_check(), Contains(HasSubstr(line)));
  }
}

TEST(StreamedBackup, ReadsAllKeysIfTheStreamIsLongerThanTheData) {
  StreamedBackups backups;
  backups.back_up_and_check();
  const std::string write = kv::testing::command(
      {{.code = OpCode::increment, .keyspace = kSharded, .number = 1, .key = "k"}});
  for (int i = 0; i < 101; ++i) {
    backups.source.owner(kSharded).apply({}, std::vector(1000, write));
  }
  EXPECT_THAT(backups.back_up_and_check(), Contains(HasSubstr("has more changes than")));
}

TEST(StreamedBackup, ResumesAPartOnlyByTheMethodThatItBeganWith) {
  for (const bool began_with_stream : {true, false}) {
    for (const bool has_stream : {true, false}) {
      StreamedBackups backups;
      backups.fill(kSharded, 1500);
      backups.back_up_and_check();
      backups.fill(kSharded, 1500, 3, 'w');
      int pages = 0;
      backups.source.before_request = [&pages](const codec::Operation& request) {
        return request.keyspace != kSharded || request.flags == codec::kListsChangedKeys ||
               ++pages != 3;
      };
      backups.options.compares_all = !began_with_stream;
      ASSERT_FALSE(backups.back_up().has_value());
      backups.options.compares_all = false;
      backups.source.retain(kSharded, has_stream ? mvcc::kHourMs : 0);
      const std::vector<std::string> lines = backups.back_up_and_check();
      ASSERT_GE(lines.size(), 2U);
      EXPECT_THAT(lines[0], HasSubstr("resuming point 2"));
      EXPECT_THAT(lines[1], HasSubstr(!began_with_stream ? "as before the interruption"
                                      : has_stream       ? "only the changed keys (500)"
                                                         : "restarting the backup"));
    }
  }
}

TEST(StreamedBackup, FollowsAStreamThatOnlyAStandbyNeeds) {
  StreamedBackups backups;
  backups.source.run(
      codec::SetStandbyFenceStep{.keyspace = kDatabase0, .epoch = 1, .retention_ms = mvcc::kHourMs}
          .encode());
  backups.fill(kWithoutStream, 20);
  const Manifest first = backups.back_up().value();
  EXPECT_EQ(read_settings(*backups.files, first)->changes_ms[2], 0U);
  backups.fill(kWithoutStream, 20, 5, 'w');
  EXPECT_THAT(backups.back_up_and_check(),
              Contains("database 2: reading only the changed keys (4)"));
}

TEST(StreamedBackup, StoresTheStreamSettingsOfUnshardedDatabases) {
  StreamedBackups backups;
  backups.source.retain(kDatabase0, 0);
  const Manifest point = backups.back_up().value();
  EXPECT_EQ(read_settings(*backups.files, point), (Settings{.changes_ms = {0, mvcc::kHourMs}}));

  backups.source.retain(kDatabase1, 0);
  const Manifest next = backups.back_up().value();
  EXPECT_EQ(read_settings(*backups.files, next), Settings());
  ASSERT_TRUE(backups.files->rename(settings_path(1), settings_path(2)));
  EXPECT_THAT(read_settings(*backups.files, next).error().context, HasSubstr("is damaged"));
}

}  // namespace
}  // namespace ostraka::backup
