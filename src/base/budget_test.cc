// Tests of the allowances that a shared memory budget grants.
#include "base/budget.h"

#include "base/prng.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <vector>

namespace ostraka::base {
namespace {

constexpr std::size_t kLimit = 8000;

TEST(Budget, OneAloneMayHaveEverything) {
  Budget budget(kLimit);
  BudgetShare alone(&budget);
  EXPECT_EQ(alone.allowance(), kLimit);
  alone.hold(kLimit);
  EXPECT_EQ(alone.allowance(), kLimit);
  EXPECT_EQ(budget.used(), kLimit);
}

TEST(Budget, OneWithMuchToDoTakesNearlyAllAndGivesBackWhatOthersBeginToUse) {
  Budget budget(kLimit);
  BudgetShare hot(&budget);
  BudgetShare other(&budget);
  EXPECT_EQ(hot.allowance(), kLimit * 7 / 8);
  hot.hold(hot.allowance());
  // The second share gets the reserve immediately,
  EXPECT_EQ(other.allowance(), kLimit / 8);
  other.hold(other.allowance());
  EXPECT_EQ(budget.used(), kLimit);
  // and more after the first share has released memory.
  EXPECT_EQ(hot.allowance(), kLimit * 6 / 8);
  hot.hold(hot.allowance());
  EXPECT_EQ(other.allowance(), kLimit * 2 / 8);
}

TEST(Budget, WhatIsGivenBackCountsForNobody) {
  Budget budget(kLimit);
  BudgetShare stays(&budget);
  stays.hold(10);
  {
    BudgetShare goes(&budget);
    goes.hold(3000);
    EXPECT_EQ(stays.free(), kLimit - 3000);
    EXPECT_EQ(stays.allowance(), kLimit * 7 / 8 - 3000);
  }
  EXPECT_EQ(budget.used(), 10U);
  EXPECT_EQ(stays.allowance(), kLimit);
  BudgetShare hot(&budget);
  hot.hold(kLimit - 1000);
  stays.hold(0);
  EXPECT_EQ(stays.allowance(), 1000U);  // a fair share would be a third
}

TEST(Budget, WhoAsksIsHeardByTheOthersOnce) {
  Budget budget(kLimit);
  BudgetShare wants(&budget);
  BudgetShare idle(&budget);
  EXPECT_FALSE(idle.others_ask());
  wants.ask();
  wants.ask();
  EXPECT_FALSE(wants.others_ask());
  EXPECT_TRUE(idle.others_ask());
  EXPECT_FALSE(idle.others_ask());
}

TEST(Budget, WithoutOneNothingIsBounded) {
  BudgetShare share(nullptr);
  share.hold(1);
  EXPECT_GT(share.allowance(), std::size_t{1} << 62U);
}

// Consumers with different demands stay within their allowances. The sum never exceeds the limit,
// and each consumer ends up with its demand or at least a fair share.
TEST(Budget, SharesAreFairAndTheirSumIsBounded) {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    Budget budget(kLimit);
    std::vector<std::unique_ptr<BudgetShare>> shares;
    std::vector<std::size_t> wants;
    std::vector<std::size_t> has;
    for (std::size_t i = 2 + prng.below(19); i > 0; --i) {
      shares.push_back(std::make_unique<BudgetShare>(&budget));
      wants.push_back(1 + prng.below(prng.chance(1, 3) ? 2 * kLimit : kLimit / 20));
      has.push_back(0);
    }
    for (int step = 0; step < 5000; ++step) {
      const std::size_t i = prng.below(shares.size());
      has[i] = std::min(wants[i], shares[i]->allowance());
      shares[i]->hold(has[i]);
      ASSERT_LE(budget.used(), kLimit);
    }
    for (std::size_t i = 0; i < shares.size(); ++i) {
      EXPECT_GE(has[i], std::min(wants[i], kLimit / (shares.size() + 1))) << i;
    }
  }
}

}  // namespace
}  // namespace ostraka::base
