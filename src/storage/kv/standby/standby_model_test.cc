// A model test of apply_changes: a standby shard whose clock is ahead repeats the changes of a
// primary shard, and must store the same values. The changes that it records must rebuild them too.
#include "base/plant_bug.h"
#include "codec/txn/read_steps.h"
#include "storage/kv/change_log/consumer_test.h"
#include "storage/kv/change_log/random_writes_test.h"
#include "storage/kv/standby/standby_world_test.h"

#include <gtest/gtest.h>

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::kv::testing::changes {
namespace {

constexpr std::array kFollowedKeys = {"", "a", "m", "{t}1", "{t}2"};
constexpr std::int64_t kStandbyLeadMs = 2'000;

class FollowedShard {
 public:
  FollowedShard(std::uint64_t seed, bool is_sharded)
      : prng_(seed),
        is_sharded_(is_sharded),
        space_(is_sharded ? kInPieces : kSpace),
        primary_(mvcc::open_shard(primary_world_, is_sharded ? 2 : 1)),
        standby_(mvcc::open_shard(standby_world_, is_sharded ? 2 : 1)) {
    if (is_sharded) {
      primary_->define(mvcc::all_keys());
      standby_->define(mvcc::all_keys());
    }
    standby_->now_ms += kStandbyLeadMs;
    mvcc::set_retention(*standby_, kStandbyRetentionMs);
    codec::SetStandbyFenceStep step{.epoch = 1, .retention_ms = kStandbyRetentionMs};
    primary_cursor_ = set_fence(*primary_, step).latest_change;
    step.mode = StandbyMode::read_only;
    standby_cursor_ = set_fence(*standby_, step).latest_change;
  }

  void use_chunked_strings() {
    primary_->raise_version(model::kClusterVersionChunkedStrings);
    standby_->raise_version(model::kClusterVersionChunkedStrings);
    writes_.prefer_long_strings();
  }

  // Returns the first problem, or an empty string.
  std::string run(int batches) {
    for (int batch = 0; batch < batches && problem_.empty(); ++batch) {
      for (std::int64_t writes = prng_.between(1, 8); writes > 0; --writes) {
        write();
      }
      follow();
      compare();
      while (prng_.chance(1, 4) && standby_->machine().collect_garbage(1000)) {
      }
      if (prng_.chance(1, 50)) {
        crash_standby();
      }
    }
    return problem_;
  }

  std::set<ChangeKind> seen_kinds;

 private:
  std::string some_key() { return kFollowedKeys.at(prng_.below(kFollowedKeys.size())); }
  void note(const std::string& problem) { problem_ = problem_.empty() ? problem : problem_; }

  static std::string bytes_in(base::ByteView results) {
    codec::ResultValue value;
    EXPECT_TRUE(codec::ResultReader(results).take(value));
    EXPECT_NE(value.kind, codec::ValueKind::failure) << text_of(results);
    return std::string(value.bytes);
  }
  std::string primary_value(const std::string& key) {
    return bytes_in(
        results_of(*primary_, {{.code = OpCode::value_of, .keyspace = space_, .key = key}}));
  }

  void write() {
    const std::int64_t passed_ms = prng_.chance(1, 3) ? 0 : prng_.between(1, 300);
    for (Replica* const shard : {primary_.get(), standby_.get()}) {
      shard->now_ms += passed_ms;
      if (const std::string due = prng_.chance(1, 6) ? due_command(*shard) : ""; !due.empty()) {
        shard->apply({}, {due});
      }
    }
    RandomWrites::Target target{.keyspace = space_,
                                .key = some_key(),
                                .other_key = some_key(),
                                .other_keyspace = space_,
                                .other_value = primary_value(some_key()),
                                .type = writes_.draw_type()};
    if (const std::string value = primary_value(target.key); !value.empty()) {
      target.type = static_cast<DataType>(value.at(1));
    }
    primary_->apply({}, {writes_.next(target), writes_.next(target)});
    if (!is_sharded_ && prng_.chance(1, 300)) {
      primary_->run({.code = OpCode::flush_keyspace, .keyspace = space_});
    }
  }

  void follow() {
    const std::string changes = take_encoded_changes(Log{*primary_}, primary_cursor_);
    std::map<std::string, std::string> by_key;
    codec::ChangeReader reader(changes);
    for (Change change; reader.next(change).value();) {
      seen_kinds.insert(change.kind);
      change.is_old_value_omitted = change.had_value();
      change.old_value.reset();
      codec::append_change(by_key[is_sharded_ ? std::string(change.key) : ""], change);
    }
    std::vector<Operation> steps;
    steps.reserve(by_key.size());
    for (const auto& [key, of_key] : by_key) {
      steps.push_back(codec::ApplyChangesStep{space_, key, of_key}.encode());
    }
    if (!steps.empty() && !apply(steps)) {
      note("the changes do not fit");
    }
  }

  // As a plain command, or as write intents.
  bool apply(const std::vector<Operation>& steps) {
    if (!is_sharded_ || prng_.chance(1, 2)) {
      return standby_->apply({}, {codec::command_of(steps)}).at(0).starts_with("ok");
    }
    const bool is_prepared = prepare(*standby_, ++transactions_, codec::command_of(steps));
    const codec::Resolution resolution{.commits = true, .timestamp = Log{*standby_}.status().now};
    for (const Operation& step : steps) {
      resolve(*standby_, transactions_, step.key, resolution);
    }
    return is_prepared;
  }

  // Reads the standby at the primary's time, so that both hide the same expired data.
  void compare() {
    const std::string recorded = take_encoded_changes(Log{*standby_}, standby_cursor_);
    codec::ChangeReader reader(recorded);
    for (Change change; reader.next(change).value();) {
      if (!consumer_.apply(change)) {
        note("a change that the standby recorded does not fit");
      }
    }
    for (const std::string key : kFollowedKeys) {
      const codec::AsOfStep as_of{
          .keyspace = space_, .timestamp = standby_cursor_, .log_time_ms = primary_->now_ms};
      const std::string results = results_of(
          *standby_, {as_of.encode(), {.code = OpCode::value_of, .keyspace = space_, .key = key}});
      const auto value_in = [](const std::string& stored) {
        return decode_serialized_value(stored).transform(value_from);
      };
      const std::optional<Value> expected = value_in(primary_value(key));
      if (value_in(bytes_in(base::ByteView(results).substr(1))) != expected) {
        note("the standby's value of '" + key + "' differs");
      }
      if (consumer_.read(key, primary_->now_ms) != expected) {
        note("the standby's stream yields another value of '" + key + "'");
      }
    }
  }

  // The replay has other batches and cold caches.
  void crash_standby() {
    const std::uint64_t hash = standby_->hash();
    standby_->stop();
    standby_world_.crash();
    standby_->restart(1 + prng_.below(50));
    EXPECT_EQ(standby_->hash(), hash);
    standby_world_.checkpoint();
  }

  base::Prng prng_;
  const bool is_sharded_;
  const model::KeyspaceId space_;
  RandomWrites writes_{prng_};
  World primary_world_;
  World standby_world_;
  std::unique_ptr<Replica> primary_;
  std::unique_ptr<Replica> standby_;
  Timestamp primary_cursor_ = 0;
  Timestamp standby_cursor_ = 0;
  std::uint64_t transactions_ = 0;
  Consumer consumer_;
  std::string problem_;
};

TEST(StandbyModel, AStandbyWithAFastClockStoresTheSameValues) {
  std::set<ChangeKind> kinds;
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    const bool is_sharded = seed % 2 == 0;
    FollowedShard shard(seed, is_sharded);
    ASSERT_EQ(shard.run(300), "");
    EXPECT_FALSE(is_sharded && shard.seen_kinds.contains(ChangeKind::rename));
    kinds.merge(shard.seen_kinds);
  }
  EXPECT_EQ(kinds.size(), static_cast<std::size_t>(ChangeKind::flush));  // all but `swap`
}

TEST(StandbyModel, AStandbyStoresTheSameChunkedStrings) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    FollowedShard shard(seed, seed % 2 == 0);
    shard.use_chunked_strings();
    ASSERT_EQ(shard.run(120), "") << seed;
  }
}

TEST(StandbyModel, CatchesAStandbyThatExpiresKeysItself) {
  const base::PlantBug planted(base::PlantedBug::standby_expires_keys);
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    EXPECT_NE(FollowedShard(seed, seed % 2 == 0).run(300), "") << seed;
  }
}

}  // namespace
}  // namespace ostraka::kv::testing::changes
