// Tests lookups and eviction in the record cache.
#include "routing/leaderless/storage/record_cache.h"

#include "base/prng.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>

namespace ostraka::leaderless {
namespace {

constexpr model::KeyspaceId kCarts{7};
constexpr std::size_t kRoom = 100'000;

void fill(RecordCache& cache, Ticket ticket, Ticket written) {
  for (int i = 0; i < 2000; ++i) {
    cache.add(kCarts, std::to_string(i), {.bytes = "record", .ticket = ticket}, written);
  }
}

TEST(RecordCache, WhatItFindsIsTheLastRecordAndWhatTheEngineLacksIsFound) {
  base::Prng prng(1);
  RecordCache cache(kRoom, nullptr);
  std::map<std::pair<model::KeyspaceId, std::string>, Ticket> last;
  int found = 0;
  for (Ticket ticket = 101; ticket < 30'000; ++ticket) {
    const Ticket written = ticket - 100;
    const model::KeyspaceId keyspace(static_cast<std::uint32_t>(prng.below(2)));
    const std::string key = std::to_string(prng.below(1000));
    const Ticket before = std::exchange(last[{keyspace, key}], ticket);
    CachedRecord fresh{.bytes = std::string(prng.below(100), 'v'), .ticket = ticket};
    if (CachedRecord* const kept = cache.find(keyspace, key)) {
      ASSERT_EQ(kept->ticket, before);
      cache.replace(*kept, std::move(fresh));
      ++found;
    } else {
      ASSERT_LE(before, written);
      cache.add(keyspace, key, std::move(fresh), written);
    }
    ASSERT_LT(cache.bytes(), kRoom + kRoom / 7);
  }
  EXPECT_GT(found, 5000);
  cache.clear(30'000);
  EXPECT_EQ(cache.bytes(), 0U);
}

TEST(RecordCache, ItGrowsBeyondItsBoundOnlyUntilTheEngineHasTheRecords) {
  RecordCache cache(kRoom, nullptr);
  fill(cache, 2, 1);
  cache.clear(1);
  EXPECT_NE(cache.find(kCarts, "0"), nullptr);
  EXPECT_GT(cache.bytes(), kRoom);
  cache.give_back(2);
  EXPECT_LE(cache.bytes(), kRoom);
}

TEST(RecordCache, ItSharesTheBudgetAndGivesAllBackWhenItIsNotUsed) {
  base::Budget budget(kRoom);
  base::BudgetShare shard(&budget);
  RecordCache cache(10 * kRoom, &budget);
  EXPECT_EQ(shard.allowance(), kRoom);
  fill(cache, 0, 0);
  EXPECT_GT(budget.used(), kRoom / 2);
  EXPECT_LT(budget.used(), kRoom);
  EXPECT_NE(cache.find(kCarts, "1999"), nullptr);
  shard.ask();
  cache.give_back(0);
  EXPECT_GT(budget.used(), kRoom / 2);
  shard.ask();
  cache.give_back(0);
  EXPECT_EQ(budget.used(), 0U);
}

}  // namespace
}  // namespace ostraka::leaderless
