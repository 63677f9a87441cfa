#include "node/internal/reported_bounds.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <vector>

namespace ostraka::node {
namespace {

// Else it would be expected for ever, without a parent, and nobody be sent to its keys.
TEST(ReportedBounds, WhatWasSplitOffBeforeAMergeIsFoundBehindAnOldRecordOfTheSameKeys) {
  const auto record = [](std::uint64_t id, const char* lower, const char* upper) {
    model::ShardRecord shard;
    shard.id = model::ShardId(id);
    shard.bounds = {.keyspace = model::kPartitionedFirst, .lower = lower, .upper = upper};
    return shard;
  };
  std::vector shards{record(2, "", "f"), record(4, "f", ""), record(3, "m", ""),
                     record(5, "m", "")};
  shards[2].merged = true;
  shards[3].expected = true;
  std::map<model::ShardId, HeardShard> heard;
  heard[shards[0].id].report.epoch = model::Epoch(9);
  heard[shards[0].id].report.upper = "m";
  take_bounds(shards, heard);
  EXPECT_EQ(shards[0].bounds.upper, "m");
  EXPECT_TRUE(shards[1].merged);
  EXPECT_FALSE(shards[3].expected);
}

}  // namespace
}  // namespace ostraka::node
