// Tests the record cache against a map, and that a state machine never returns stale records.
#include "storage/kv/state/record_cache.h"

#include "base/budget.h"
#include "base/hash.h"
#include "base/plant_bug.h"
#include "base/prng.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>

namespace ostraka::kv::testing {
namespace {

constexpr std::size_t kBound = std::size_t{256} << 10;

std::string key_of(std::uint64_t i) { return "key" + std::to_string(i); }

void put(RecordCache& cache, const std::string& key, const std::string& value,
         std::uint64_t version = 1) {
  cache.put(key, base::hash64(key), {.value = value, .expiry_ms = 0, .version = version});
}

// "-" when it is not there.
std::string get(RecordCache& cache, const std::string& key) {
  CachedRecord record;
  return cache.find(key, base::hash64(key), record) ? std::string(record.value) : "-";
}

TEST(RecordCache, KeepsTheNewestOfAKeyWhateverItsLength) {
  RecordCache cache(kBound);
  EXPECT_EQ(get(cache, "a"), "-");
  for (const std::string value : {"one", "two", "", "longer than before", "short"}) {
    put(cache, "a", value);
    put(cache, "b", "other");
    EXPECT_EQ(get(cache, "a"), value);
  }
  cache.put("a", base::hash64("a"), {.value = "short", .expiry_ms = 7, .version = 9});
  CachedRecord record;
  ASSERT_TRUE(cache.find("a", base::hash64("a"), record));
  EXPECT_EQ(record.expiry_ms, 7);
  EXPECT_EQ(record.version, 9U);
  cache.remove(base::hash64("a"));
  EXPECT_EQ(get(cache, "a"), "-");
  EXPECT_EQ(get(cache, "b"), "other");
  cache.clear();
  EXPECT_EQ(get(cache, "b"), "-");
  EXPECT_EQ(cache.status().bytes, 0U);
}

TEST(RecordCache, StaysWithinItsBoundAndKeepsWhatIsRead) {
  RecordCache cache(kBound);
  put(cache, "read", "again and again");
  for (std::uint64_t i = 0; i < 20'000; ++i) {
    put(cache, key_of(i), std::string(i % 300, 'v'));
    ASSERT_LE(cache.status().bytes, kBound);
    if (i % 100 == 0) {
      ASSERT_EQ(get(cache, "read"), "again and again") << i;
    }
  }
  EXPECT_EQ(get(cache, key_of(19'999)), std::string(19'999 % 300, 'v'));
  EXPECT_EQ(get(cache, key_of(0)), "-");
}

TEST(RecordCache, ARecordCostsLittleMoreThanItsBytes) {
  RecordCache cache(std::size_t{64} << 20);
  constexpr std::uint64_t kRecords = 100'000;
  for (std::uint64_t i = 0; i < kRecords; ++i) {
    std::string key = key_of(i);
    key.resize(24, '.');  // a 16-byte user key
    put(cache, key, std::string(256, 'v'));
  }
  EXPECT_LT(cache.status().bytes / kRecords, 330U);
}

TEST(RecordCache, LargeRecordsAndABoundOfZeroKeepNothing) {
  RecordCache cache(std::size_t{64} << 20);
  put(cache, "a", "small");
  put(cache, "a", std::string(std::size_t{64} << 10, 'v'));
  EXPECT_EQ(get(cache, "a"), "-");
  RecordCache none(0);
  put(none, "a", "small");
  EXPECT_EQ(get(none, "a"), "-");
  none.remove(base::hash64("a"));
  EXPECT_EQ(none.status().bytes, 0U);
}

TEST(RecordCache, WritesGoInUntilItWasFullOnceAndThenWhileItIsRead) {
  RecordCache cache(kBound);
  const auto write = [&](const std::string& key, const std::string& value) {
    cache.begin_writes(1);
    cache.written(key, base::hash64(key), {.value = value, .expiry_ms = 0, .version = 1});
  };
  write("a", "first");
  EXPECT_EQ(get(cache, "a"), "first");
  for (std::uint64_t i = 0; i < 2'000; ++i) {
    write(key_of(i), std::string(256, 'v'));
  }
  put(cache, "a", "first");
  cache.begin_writes(1);
  write("a", "second");
  EXPECT_EQ(get(cache, "a"), "-");  // evicted; this lookup counts as a read
  write("a", "third");
  EXPECT_EQ(get(cache, "a"), "third");
}

// A cache that is read takes the memory that other shards do not need, and returns it when they do.
TEST(RecordCache, CachesOfManyShardsShareOneBound) {
  constexpr std::size_t kShared = std::size_t{4} << 20;
  base::Budget budget(kShared);
  RecordCache hot(kShared, &budget);
  RecordCache other(kShared, &budget);
  const auto fill = [](RecordCache& cache) {
    for (std::uint64_t i = 0; i < 20'000; ++i) {
      put(cache, key_of(i), std::string(256, 'v'));
    }
  };
  fill(hot);
  EXPECT_GT(hot.status().bytes, kShared * 3 / 4);
  fill(other);
  EXPECT_GT(other.status().bytes, kShared / 16);
  EXPECT_LE(budget.used(), kShared + kShared / 64);  // an index may grow by what it needs
  for (int i = 0; i < 10; ++i) {
    EXPECT_NE(get(hot, key_of(19'999)), "-");  // is not idle
    hot.shrink_to_budget();
    fill(other);
  }
  EXPECT_GT(other.status().bytes, kShared / 4);
  EXPECT_GT(hot.status().bytes, kShared / 4);
  EXPECT_LE(budget.used(), kShared + kShared / 64);
}

TEST(RecordCache, WhoIsNotReadGivesBackWhatOthersNeedAndTakesNoWritesForIt) {
  constexpr std::size_t kShared = std::size_t{2} << 20;
  base::Budget budget(kShared);
  RecordCache idle(kShared, &budget);
  RecordCache read(kShared, &budget);
  const auto write = [](RecordCache& cache) {
    for (std::uint64_t i = 0; i < 10'000; ++i) {
      cache.begin_writes(1);
      cache.written(key_of(i), base::hash64(key_of(i)),
                    {.value = std::string(256, 'v'), .expiry_ms = 0, .version = 1});
    }
  };
  write(idle);
  for (int round = 0; round < 40; ++round) {
    idle.shrink_to_budget();
    write(idle);
    for (std::uint64_t i = 0; i < 10'000; ++i) {
      put(read, key_of(i), std::string(256, 'v'));
    }
  }
  EXPECT_GT(read.status().bytes, kShared * 3 / 4);
  EXPECT_LT(idle.status().bytes, kShared / 8);
}

TEST(RecordCache, WithoutMemoryForAFirstChunkNothingIsKept) {
  base::Budget budget(kBound);
  base::BudgetShare others(&budget);
  others.hold(kBound);
  RecordCache cache(kBound, &budget);
  put(cache, "a", "1");
  EXPECT_EQ(get(cache, "a"), "-");
  others.hold(0);
  put(cache, "a", "1");
  EXPECT_EQ(get(cache, "a"), "1");
}

// The cache never returns a stale record, whatever its size and evictions.
TEST(RecordCache, SaysNothingOld) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    base::Prng prng(seed);
    const std::size_t bound = std::size_t{1} << prng.between(12, 18);
    base::Budget budget(bound);
    base::BudgetShare others(&budget);
    RecordCache cache(bound, &budget);
    std::map<std::string, std::string> newest;
    std::uint64_t found = 0;
    for (int i = 0; i < 20'000; ++i) {
      const std::string key = key_of(prng.below(prng.chance(1, 2) ? 10 : 2'000));
      if (prng.chance(1, 100)) {
        others.hold(prng.below(bound));
        others.ask();
        cache.shrink_to_budget();
        cache.shrink_to_budget();
      }
      if (prng.chance(1, 2)) {
        const std::string value = get(cache, key);
        found += value != "-" ? 1 : 0;
        ASSERT_TRUE(value == "-" || value == newest[key]) << key;
      } else if (prng.chance(1, 5)) {
        cache.remove(base::hash64(key));
        ASSERT_EQ(get(cache, key), "-");
      } else {
        newest[key] = std::to_string(i) + std::string(prng.below(20), 'v');
        put(cache, key, newest[key]);
      }
    }
    EXPECT_GT(found, 0U);
  }
}

TEST(RecordCache, APlantedBugThatKeepsCachedRecordsReturnsStaleValues) {
  for (const base::PlantedBug bug :
       {base::PlantedBug::none, base::PlantedBug::kv_cache_keeps_old}) {
    const base::PlantBug planted(bug);
    World world;
    Replica replica(world, model::ShardId(1), {}, {.write_behind_bytes = 0});
    replica.run(op(OpCode::set, "a", "old"));
    EXPECT_EQ(replica.read(op(OpCode::get, "a")), R"("old")");
    replica.run(op(OpCode::set, "a", "new"));
    EXPECT_EQ(replica.read(op(OpCode::get, "a")),
              bug == base::PlantedBug::none ? R"("new")" : R"("old")");
  }
}

TEST(RecordCache, AReadThatWasAnsweredOnceDoesNotAskTheEngineAgain) {
  World world;
  Replica replica(world, model::ShardId(1));
  replica.run(op(OpCode::set, "a", "1"));
  EXPECT_EQ(replica.read(op(OpCode::get, "a")), R"("1")");
  const std::uint64_t misses = replica.machine().cache().misses;
  EXPECT_EQ(replica.read(op(OpCode::get, "a")), R"("1")");
  EXPECT_EQ(replica.run(op(OpCode::increment, "a")), "1");
  EXPECT_EQ(replica.machine().cache().misses, misses);
  EXPECT_GE(replica.machine().cache().hits, 2U);
}

}  // namespace
}  // namespace ostraka::kv::testing
