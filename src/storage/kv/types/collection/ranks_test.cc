// Tests the ranks of a large collection against std::set while elements are added and removed.
#include "storage/kv/types/collection/ranks.h"

#include "base/prng.h"
#include "storage/kv/test_world.h"
#include "storage/kv/types/collection/collection.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <string>

namespace ostraka::kv::testing {
namespace {

class RanksTest : public ::testing::Test {
 protected:
  RanksTest() {
    EXPECT_TRUE(state.load().has_value());
    state.set_version(model::LogIndex(1));
    EXPECT_TRUE(list.edit(kSpace, "l").has_value());
  }
  void put(const std::string& key) {
    const bool is_new = list.put(Part::items, key, "").value();
    ASSERT_EQ(is_new, model.insert(key).second);
    if (is_new) {
      ranks.added(key);
    }
  }
  void remove(const std::string& key) {
    const bool was_there = list.remove(Part::items, key).value();
    ASSERT_EQ(was_there, model.erase(key) == 1);
    if (was_there) {
      ranks.removed(key);
    }
  }
  void count() { ASSERT_TRUE(ranks.count_changes().has_value()); }
  // The stored count rows.
  std::map<std::string, std::string> counts() {
    std::map<std::string, std::string> rows;
    for (ElementIterator iter(list, Part::counts); iter.valid(); iter.next()) {
      rows.emplace(iter.key(), iter.value());
    }
    return rows;
  }
  void compare(const std::string& key) {
    const auto rank = std::distance(model.begin(), model.lower_bound(key));
    EXPECT_EQ(ranks.rank_of(key).value(), static_cast<std::uint64_t>(rank)) << key;
    const auto found = model.lower_bound(key);
    EXPECT_EQ(ranks.key_at(static_cast<std::uint64_t>(rank)).value(),
              found == model.end() ? std::nullopt : std::optional(*found));
  }

  World world;
  ShardState state{model::ShardId(1), world.engine(), {}, {}};
  LiveKeys keys{state};
  Collection list{keys, codec::DataType::list};
  Ranks ranks{list, Part::items};
  std::set<std::string> model;
};

std::string name(std::uint64_t number) { return "k" + std::to_string(number); }

TEST_F(RanksTest, AreThoseOfASortedSet) {
  base::Prng prng(3);
  for (const std::uint64_t size : {100U, 5000U, 50U, 3000U}) {
    while (model.size() != size) {
      const std::string key = name(prng.below(10'000));
      model.size() < size ? put(key) : remove(key);
      count();
    }
    EXPECT_EQ(list.size(), size);
    for (int i = 0; i < 200; ++i) {
      compare(name(prng.below(10'000)));
    }
    EXPECT_EQ(ranks.key_at(0).value(), *model.begin());
    EXPECT_EQ(ranks.key_at(size - 1).value(), *model.rbegin());
    EXPECT_EQ(ranks.key_at(size).value(), std::nullopt);
  }
}

// Count rows are replicated state. The changes include adjacent separators, and keys that are added
// and removed before the counts are updated.
TEST_F(RanksTest, ChangesThatAreCountedTogetherLeaveTheRowsThatTheElementsGive) {
  base::Prng prng(4);
  for (std::uint64_t i = 0; i < 4000; i += 2) {
    put(name(i));
  }
  count();
  for (int round = 0; round < 20; ++round) {
    const std::uint64_t keys = round % 2 == 0 ? 4000 : 200;
    for (std::uint64_t changes = prng.below(1500); changes > 0; --changes) {
      prng.chance(1, 2) ? put(name(prng.below(keys))) : remove(name(prng.below(keys)));
    }
    count();
    const auto counted = counts();
    for (const auto& [row, number] : counted) {
      ASSERT_TRUE(list.remove(Part::counts, row).has_value());
    }
    ASSERT_TRUE(ranks.build_from(1).has_value());
    ASSERT_EQ(counted, counts());
  }
}

// A query scans a few dozen rows per level, not all elements.
TEST_F(RanksTest, LevelsAreMadeOfFewRows) {
  for (std::uint64_t i = 0; i < 5000; ++i) {
    put(name(i));
    count();
  }
  std::size_t rows[4] = {};
  ElementIterator iter(list, Part::counts);
  for (; iter.valid(); iter.next()) {
    const auto level = static_cast<std::size_t>(iter.key().front());
    ASSERT_LT(level, std::size(rows));
    ++rows[level];
  }
  EXPECT_GT(rows[1], 5000U / 64);
  EXPECT_LT(rows[1], 5000U / 16);
  EXPECT_LT(rows[2], 16U);
  EXPECT_EQ(rows[3], 0U);
}

}  // namespace
}  // namespace ostraka::kv::testing
