// Tests how reported shard bounds confirm splits and merges in the directory.
#include "cluster/directory/reported_bounds.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <vector>

namespace ostraka::cluster {
namespace {

model::ShardRecord record(std::uint64_t id, const char* lower, const char* upper) {
  model::ShardRecord shard;
  shard.id = model::ShardId(id);
  shard.bounds = {.keyspace = model::kPartitionedFirst, .lower = lower, .upper = upper};
  return shard;
}

// Otherwise the shard would stay expected forever, without a parent, and its keys be unreachable.
TEST(ReportedBounds, AShardSplitOffBeforeAMergeIsFoundDespiteAnOldRecordOfTheSameKeys) {
  std::vector shards{record(2, "", "f"), record(4, "f", ""), record(3, "m", ""),
                     record(5, "m", "")};
  shards[2].merged = true;
  shards[3].expected = true;
  std::map<model::ShardId, ReceivedShardReport> heard;
  heard[shards[0].id].report.epoch = model::Epoch(9);
  heard[shards[0].id].report.upper = "m";
  take_bounds(shards, heard);
  EXPECT_EQ(shards[0].bounds.upper, "m");
  EXPECT_TRUE(shards[1].merged);
  EXPECT_FALSE(shards[3].expected);
}

TEST(ReportedBounds, OfTwoExpectedSplitsOnlyTheReportedOneIsConfirmed) {
  std::vector shards{record(2, "", ""), record(5, "d", ""), record(4, "j", "")};
  shards[1].expected = true;
  shards[2].expected = true;
  std::map<model::ShardId, ReceivedShardReport> heard;
  heard[shards[0].id].report.epoch = model::Epoch(2);
  heard[shards[0].id].report.upper = "j";
  take_bounds(shards, heard);
  take_splits(shards, heard);
  EXPECT_EQ(shards[0].bounds.upper, "j");
  EXPECT_TRUE(shards[1].expected);
  EXPECT_FALSE(shards[2].expected);
}

TEST(ReportedBounds, ARecordOfAShardThatNeverExistedIsRepaired) {
  std::vector shards{record(2, "", "d"), record(5, "d", ""), record(4, "j", "")};
  shards[2].expected = true;
  std::map<model::ShardId, ReceivedShardReport> heard;
  heard[shards[0].id].report.epoch = shards[0].bounds.epoch;
  heard[shards[0].id].report.upper = "j";
  const std::vector before = shards;
  take_bounds(shards, heard);
  EXPECT_EQ(shards, before);  // nothing shows yet that shard 4 exists

  heard[shards[2].id].report.upper = "";
  take_bounds(shards, heard);
  EXPECT_EQ(shards[0].bounds.upper, "j");
  EXPECT_TRUE(shards[1].merged);
  EXPECT_FALSE(shards[2].expected);
}

}  // namespace
}  // namespace ostraka::cluster
