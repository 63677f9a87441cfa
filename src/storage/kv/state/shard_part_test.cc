// The list of shard parts: no operation skips a part, and the orders that other nodes see are
// stable.
#include "storage/kv/state/shard_part.h"

#include "storage/kv/state/stored_keys.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <vector>

namespace ostraka::kv {
namespace {

std::vector<std::string_view> part_names(PartOrder order) {
  std::vector<std::string_view> names;
  for (const ShardPart* part : shard_parts(order)) {
    names.push_back(part->name());
  }
  return names;
}

TEST(ShardParts, EveryOperationVisitsEveryPartOnce) {
  const std::vector<std::string_view> all = part_names(PartOrder::load);
  EXPECT_EQ(std::set<std::string_view>(all.begin(), all.end()).size(), all.size());
  for (const PartOrder order : {PartOrder::split, PartOrder::recover, PartOrder::merge,
                                PartOrder::snapshot, PartOrder::hash}) {
    EXPECT_TRUE(std::ranges::is_permutation(part_names(order), all)) << static_cast<int>(order);
  }
}

TEST(ShardParts, HashOrderIsStable) {
  const std::vector<std::string_view> released = {"metadata", "merge state", "mvcc", "keyspaces",
                                                  "locks",    "fences",      "keys", "sessions"};
  std::vector<std::string_view> names = part_names(PartOrder::hash);
  names.resize(released.size());
  EXPECT_EQ(names, released);
}

TEST(ShardParts, SnapshotCoversEveryFamilyInAStableOrder) {
  const model::ShardId shard(7);
  const std::vector<port::FamilyRange> ranges = snapshot_ranges({.shard = shard,
                                                                 .keys = {{"a", "b"}},
                                                                 .elements = {{"c", "d"}},
                                                                 .old_versions = {{"e", "f"}}});
  const std::vector<port::FamilyRange> expected = {
      {.family = port::Family::data, .lower = "a", .upper = "b"},
      {.family = port::Family::history, .lower = "c", .upper = "d"},
      {.family = port::Family::history, .lower = "e", .upper = "f"},
      {.family = port::Family::expiry, .lower = shard_begin(shard), .upper = shard_end(shard)},
      {.family = port::Family::session, .lower = shard_begin(shard), .upper = shard_end(shard)},
      {.family = port::Family::meta, .lower = shard_begin(shard), .upper = shard_end(shard)}};
  ASSERT_EQ(ranges.size(), expected.size());
  std::set<port::Family> families;
  for (std::size_t i = 0; i < ranges.size(); ++i) {
    EXPECT_EQ(ranges[i].family, expected[i].family) << i;
    EXPECT_EQ(ranges[i].lower, expected[i].lower) << i;
    EXPECT_EQ(ranges[i].upper, expected[i].upper) << i;
    families.insert(ranges[i].family);
  }
  EXPECT_EQ(families.size(), port::kFamilyCount);
}

}  // namespace
}  // namespace ostraka::kv
