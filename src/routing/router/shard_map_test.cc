// Tests lookups in the shard map.
#include "routing/router/shard_map.h"

#include "codec/cluster/directory.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::router {
namespace {

const model::KeyspaceId kFirst = model::kPartitionedFirst;
const model::KeyspaceId kSecond{model::kPartitionedFirst.value() + 1};

model::ShardRecord shard(std::uint64_t id, model::KeyspaceId keyspace, std::string lower,
                         std::string upper) {
  model::ShardRecord record;
  record.id = model::ShardId(id);
  record.bounds.keyspace = keyspace;
  record.bounds.lower = std::move(lower);
  record.bounds.upper = std::move(upper);
  return record;
}

ShardMap sample() {
  model::Directory directory;
  directory.keyspaces = {{.id = kFirst, .name = "a", .database = 17, .spread = {}},
                         {.id = kSecond, .name = "b", .database = 16, .spread = {}}};
  directory.shards = {shard(2, kFirst, "m", "t"), shard(3, kFirst, "", "m"),
                      shard(4, kSecond, "", ""), shard(5, kFirst, "t", "")};
  codec::sort_directory(directory);
  return ShardMap(std::move(directory));
}

TEST(ShardMap, FindsTheShardOfAPosition) {
  const ShardMap map = sample();
  EXPECT_EQ(map.find(kFirst, "")->id, model::ShardId(3));
  EXPECT_EQ(map.find(kFirst, "lz")->id, model::ShardId(3));
  EXPECT_EQ(map.find(kFirst, "m")->id, model::ShardId(2));
  EXPECT_EQ(map.find(kFirst, "\xff")->id, model::ShardId(5));
  EXPECT_EQ(map.find(kSecond, "m")->id, model::ShardId(4));
  EXPECT_EQ(map.find(model::KeyspaceId(5), "m"), nullptr);
  EXPECT_EQ(map.shards(kFirst).size(), 3U);
  EXPECT_EQ(map.shard(model::ShardId(5))->bounds.lower, "t");
  EXPECT_EQ(map.shard(model::ShardId(6)), nullptr);
  EXPECT_TRUE(map.shards(model::KeyspaceId(5)).empty());
}

TEST(ShardMap, FindsKeyspaces) {
  const ShardMap map = sample();
  EXPECT_EQ(map.database(16)->name, "b");
  EXPECT_EQ(map.database(18), nullptr);
  EXPECT_EQ(map.keyspace(kFirst)->name, "a");
  EXPECT_EQ(map.keyspace(model::KeyspaceId(1)), nullptr);
  EXPECT_EQ(ShardMap().find(kFirst, "x"), nullptr);
}

}  // namespace
}  // namespace ostraka::router
