// Tests the order and the length of list positions.
#include "storage/kv/types/list/list_positions.h"

#include "base/prng.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

namespace ostraka::kv::list_positions {
namespace {

TEST(Places, NumbersAreInOrder) {
  EXPECT_LT(at(kMiddle - 1), at(kMiddle));
  EXPECT_LT(at(0x00ff), at(0x0100));
  EXPECT_EQ(number_of(at(kMiddle + 7)), kMiddle + 7);
}

TEST(Places, AHoleIsUsedAgain) {
  EXPECT_EQ(between(at(5), at(7)), at(6));
  EXPECT_FALSE(is_inserted(*between(at(5), at(9))));
  EXPECT_TRUE(is_inserted(*between(at(5), at(6))));
}

// Repeated inserts before and after the same item.
TEST(Places, StayShortWhereInsertionsFollowEachOther) {
  std::string before = at(5);
  std::string behind = at(6);
  for (int i = 0; i < 100'000; ++i) {
    before = between(before, at(6)).value();
    ASSERT_LE(before.size(), 2 * kNumberBytes);
    behind = between(at(5), behind).value();
    ASSERT_LE(behind.size(), 2 * kNumberBytes);
  }
}

TEST(Places, EndWhereTheyWouldBeTooLong) {
  std::string a = at(5);
  std::string b = at(6);
  std::size_t insertions = 0;
  for (auto place = between(a, b); place.has_value(); place = between(a, b)) {
    ASSERT_LT(a, *place);
    ASSERT_LT(*place, b);
    (insertions % 2 == 0 ? a : b) = *place;
    ++insertions;
  }
  EXPECT_GT(insertions, 300U);
}

TEST(Places, AnyOrderOfInsertionsHasRoom) {
  base::Prng prng(5);
  std::vector<std::string> places = {at(kMiddle), at(kMiddle + 1)};
  for (int i = 0; i < 5000; ++i) {
    const std::size_t index = prng.below(places.size() - 1);
    const auto place = between(places[index], places[index + 1]);
    ASSERT_TRUE(place.has_value());
    places.insert(places.begin() + static_cast<std::ptrdiff_t>(index) + 1, *place);
    if (prng.below(3) == 0 && places.size() > 2) {
      places.erase(places.begin() + static_cast<std::ptrdiff_t>(prng.below(places.size())));
    }
  }
  EXPECT_TRUE(std::ranges::is_sorted(places));
}

}  // namespace
}  // namespace ostraka::kv::list_positions
