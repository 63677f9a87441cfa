// A shard whose data is not in memory behaves like a shard whose data is, without blocking reads.
#include "codec/txn/steps.h"
#include "codec/txn/transaction.h"
#include "codec/types/collection.h"
#include "platform/engine_memory/engine_memory.h"
#include "port/cold_read.h"
#include "storage/kv/change_log/change_log_world_test.h"
#include "storage/kv/change_log/random_shard_write_test.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <span>
#include <string>
#include <tuple>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using changes::random_write;
using mvcc::kInPieces;

// Follows the log of a warm replica on an engine that starts with nothing in memory.
class ColdFollower {
 public:
  ColdFollower(const Replica& leader, engine_memory::CacheModel model, std::size_t cache_bytes)
      : leader_(leader),
        engine_(engine_memory::open(files_, executor_, {.cache = model}).value()),
        machine_(model::ShardId(2), *engine_, {},
                 {.learns_bounds = true, .write_behind_bytes = 0, .cache_bytes = cache_bytes}) {
    EXPECT_TRUE(machine_.load().has_value());
  }

  // Runs `run` until its outcome counts, and returns the number of fetches.
  template <typename Run>
  int without_blocking(Run run) {
    port::ColdRead cold;
    int fetches = 0;
    for (; !cold.attempt(*engine_, run, [] {}); ++fetches) {
      executor_.drain();
    }
    return fetches;
  }
  // Applies the rest of the log as one batch, and returns the number of fetches.
  int catch_up() {
    const auto entries = std::span(leader_.log()).subspan(machine_.applied().value());
    const int fetches = without_blocking([&] { std::ignore = machine_.prefetch(entries); });
    told.results.clear();
    const std::uint64_t before = blocking_reads();
    EXPECT_TRUE(machine_.apply(entries, told).has_value());
    blocked_in_apply += blocking_reads() - before;
    return fetches;
  }
  // Reloads the state, and displaces everything in the engine's cache.
  void cool(std::size_t keys_max) {
    EXPECT_TRUE(machine_.reload().has_value());
    std::string value;
    for (std::size_t i = 0; i < keys_max; ++i) {
      EXPECT_TRUE(engine_->get(port::Family::expiry, std::to_string(++filler_), value).has_value());
    }
  }
  [[nodiscard]] std::uint64_t blocking_reads() { return engine_->stats().cache.blocking_reads; }
  [[nodiscard]] StateMachine& machine() { return machine_; }

  Notification told;
  std::uint64_t blocked_in_apply = 0;

 private:
  const Replica& leader_;
  TestFiles files_;
  TestExecutor executor_;
  std::unique_ptr<port::Engine> engine_;
  StateMachine machine_;
  std::uint64_t filler_ = 0;
};

class PrefetchTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kKeysMax = 1000;

  PrefetchTest() { warm_.define(mvcc::all_keys()); }

  static Operation on(OpCode code, base::ByteView key, base::ByteView value = {},
                      codec::DataType type = codec::DataType::string) {
    return {.code = code,
            .keyspace = kInPieces,
            .flags = static_cast<std::uint32_t>(type),
            .key = key,
            .value = value};
  }
  static Operation increment(base::ByteView key) {
    return {.code = OpCode::increment, .keyspace = kInPieces, .number = 1, .key = key};
  }
  static std::string members(int first, int count) {
    std::string list;
    for (int i = first; i < first + count; ++i) {
      codec::append_item(list, "a rather long member of a set " + std::to_string(i));
    }
    return list;
  }
  void make_large_set() {
    const std::string all = members(0, 300);
    ASSERT_EQ(warm_.run(on(OpCode::element_put, "set", all, codec::DataType::set)), "300");
  }
  void make_cold() {
    cold_.catch_up();
    cold_.cool(kKeysMax);
    cold_.blocked_in_apply = 0;
  }
  void expect_no_blocking() {
    EXPECT_EQ(cold_.blocked_in_apply, 0U);
    EXPECT_EQ(cold_.machine().state_hash(), warm_.hash());
  }
  int expect_same_read(const std::string& encoded) {
    std::string expected;
    EXPECT_TRUE(warm_.machine().read(encoded, expected).has_value());
    std::string results;
    const std::uint64_t before = cold_.blocking_reads();
    const int fetches = cold_.without_blocking([&] {
      results.clear();
      std::ignore = cold_.machine().read(encoded, results);
    });
    EXPECT_EQ(text_of(results), text_of(expected));
    EXPECT_EQ(cold_.blocking_reads(), before);
    return fetches;
  }

  World world_;
  Replica warm_{world_, model::ShardId(2), {}, {.learns_bounds = true, .write_behind_bytes = 0}};
  ColdFollower cold_{warm_, {.keys_max = kKeysMax}, 0};
};

TEST_F(PrefetchTest, OneFetchServesAllEntriesOfABatch) {
  make_cold();
  for (int i = 0; i < 50; ++i) {
    warm_.run(increment(std::to_string(i)));
  }
  EXPECT_EQ(cold_.catch_up(), 1);
  expect_no_blocking();
}

TEST_F(PrefetchTest, APlainSetIsFetchedOnlyIfItsOldValueIsKept) {
  make_cold();
  warm_.run(on(OpCode::set, "a", "1"));
  EXPECT_EQ(cold_.catch_up(), 0);
  mvcc::set_retention(warm_, 60'000);
  make_cold();
  warm_.run(on(OpCode::set, "a", "2"));
  EXPECT_EQ(cold_.catch_up(), 1);
  expect_no_blocking();
}

TEST_F(PrefetchTest, TheMembersOfOneWriteAreFetchedTogether) {
  make_large_set();
  make_cold();
  const std::string added = members(250, 100);
  ASSERT_EQ(warm_.run(on(OpCode::element_put, "set", added, codec::DataType::set)), "50");
  EXPECT_EQ(cold_.catch_up(), 2);  // the record, then the rows
  expect_no_blocking();
}

TEST_F(PrefetchTest, CoversWriteIntentsScriptEffectsAndStoredReplies) {
  warm_.register_session(7);
  warm_.run_in(7, 1, {command({increment("retried")})});
  ASSERT_TRUE(changes::prepare(warm_, 1, command({increment("locked")})));
  make_cold();
  changes::resolve(warm_, 1, "locked", {.commits = true, .timestamp = codec::kUnorderedTimestamp});
  std::string effects;
  codec::append_item(effects, command({increment("scripted")}));
  warm_.run(on(OpCode::script_done, "reply", effects));
  warm_.run_in(7, 1, {command({increment("retried")})});
  EXPECT_EQ(cold_.catch_up(), 1);
  expect_no_blocking();
}

TEST_F(PrefetchTest, AReadFetchesAllItsKeysAndMembersTogether) {
  make_large_set();
  warm_.run(on(OpCode::set, "b", "1"));
  make_cold();
  EXPECT_EQ(
      expect_same_read(command({on(OpCode::get, "a"), on(OpCode::get, "b"), on(OpCode::get, "c")})),
      1);
  const std::string asked = members(250, 100);
  EXPECT_EQ(
      expect_same_read(command({on(OpCode::element_get, "set", asked, codec::DataType::set)})), 2);
}

TEST_F(PrefetchTest, ALongRangeNeedsFewFetches) {
  make_large_set();
  make_cold();
  Operation all = on(OpCode::element_all, "set", {}, codec::DataType::set);
  all.flags |= codec::kElementNames;
  const int fetches = expect_same_read(command({all}));
  EXPECT_GE(fetches, 3);
  EXPECT_LE(fetches, 8);
}

// Reads miss at random, so dry runs and reads are abandoned at every kind of step.
TEST(PrefetchModel, AbandonedRunsLeaveNoTrace) {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    base::Prng prng(seed);
    World world;
    Replica warm(world, model::ShardId(2), {}, {.learns_bounds = true, .write_behind_bytes = 0});
    warm.define(mvcc::all_keys());
    mvcc::set_retention(warm, seed % 3 == 0 ? 60'000 : 0);
    ColdFollower cold(warm, {.keys_max = 500, .evicts_one_in = 30, .seed = seed},
                      seed % 2 == 0 ? 0 : std::size_t{1} << 20);
    int fetches = cold.catch_up();
    for (int batch = 0; batch < 100; ++batch) {
      std::vector<std::string> expected;
      for (std::uint64_t i = 0, count = 1 + prng.below(8); i < count; ++i) {
        warm.now_ms += prng.between(0, 20);
        expected.push_back(warm.apply({}, {random_write(prng, warm)}).at(0));
      }
      fetches += cold.catch_up();
      ASSERT_EQ(cold.told.results, expected);
      const std::string key = std::to_string(prng.below(8));
      const Operation read{.code = OpCode::value_of, .keyspace = kInPieces, .key = key};
      std::string results;
      cold.without_blocking([&] {
        results.clear();
        std::ignore = cold.machine().read(command({read}), results);
      });
      ASSERT_EQ(text_of(results), warm.read(read));
    }
    EXPECT_GT(fetches, 20);
    EXPECT_EQ(cold.machine().state_hash(), warm.hash());
  }
}

// Without early eviction, only a read that the prefetcher has not foreseen can block.
TEST(PrefetchModel, NoSingleWriteBlocks) {
  constexpr std::size_t kKeysMax = 300;
  for (const std::int64_t retention_ms : {0, 60'000}) {
    base::Prng prng(1);
    World world;
    Replica warm(world, model::ShardId(2), {}, {.learns_bounds = true, .write_behind_bytes = 0});
    warm.define(mvcc::all_keys());
    mvcc::set_retention(warm, retention_ms);
    ColdFollower cold(warm, {.keys_max = kKeysMax}, 0);
    cold.catch_up();
    for (int i = 0; i < 400; ++i) {
      cold.cool(kKeysMax);
      const std::string write = random_write(prng, warm);
      warm.apply({}, {write});
      cold.catch_up();
      ASSERT_EQ(cold.blocked_in_apply, 0U)
          << "op code " << static_cast<int>(codec::operations_of(write)->front().code);
    }
  }
}

}  // namespace
}  // namespace ostraka::kv::testing
