// Tests of the measurement of read staleness.
#include "cli/bench/stats/read_staleness.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::bench::internal {
namespace {

constexpr std::uint64_t kAgedKey = 7;

std::string stamped_write(ReadStaleness& ages, std::uint64_t sent, std::uint64_t acknowledged) {
  std::string value(kStampBytes + 3, 'f');
  ages.acknowledged(kAgedKey, ages.stamp(value, sent), acknowledged);
  return value;
}

TEST(ReadStaleness, CountFromTheFirstAnswerToAWriteThatCertainlyCameLater) {
  ReadStaleness ages(100);
  const std::string first = stamped_write(ages, 200, 300);
  const std::string beside = stamped_write(ages, 250, 350);
  const std::string later = stamped_write(ages, 320, 400);
  const std::string newest = stamped_write(ages, 500, 600);
  EXPECT_EQ(ages.age_of(kAgedKey, first, 1'000), 600U);
  EXPECT_EQ(ages.age_of(kAgedKey, first, 390), 0U);
  EXPECT_EQ(ages.age_of(kAgedKey, beside, 1'000), 400U);
  EXPECT_EQ(ages.age_of(kAgedKey, later, 1'000), 400U);
  EXPECT_EQ(ages.age_of(kAgedKey, newest, 1'000), 0U);
  EXPECT_EQ(ages.age_of(kAgedKey + 1, first, 1'000), 0U);
  for (const char* from_before : {"", "somebody's", "fffffffffffffff", "000000000000010"}) {
    EXPECT_EQ(ages.age_of(kAgedKey, from_before, 1'000), 700U) << from_before;
  }
  std::string unanswered = newest;
  ages.stamp(unanswered, 610);
  stamped_write(ages, 700, 800);
  EXPECT_EQ(ages.age_of(kAgedKey, unanswered, 1'000), 0U);
}

TEST(ReadStaleness, WhatIsForgottenMakesNoReadOlder) {
  ReadStaleness ages(100, 2);
  const std::string first = stamped_write(ages, 200, 300);
  stamped_write(ages, 400, 500);
  EXPECT_EQ(ages.age_of(kAgedKey, first, 1'000), 500U);
  stamped_write(ages, 600, 700);
  stamped_write(ages, 800, 900);
  EXPECT_EQ(ages.age_of(kAgedKey, first, 1'000), 100U);
}

}  // namespace
}  // namespace ostraka::bench::internal
