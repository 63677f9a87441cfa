#include "sim/invariants/shard_ownership_checker.h"

#include <gtest/gtest.h>

namespace ostraka::sim {
namespace {

using model::ShardBounds;

ShardBounds bounds(const char* lower, const char* upper, std::uint64_t epoch = 1) {
  return {.keyspace = model::kPartitionedFirst,
          .lower = lower,
          .upper = upper,
          .epoch = model::Epoch(epoch)};
}

const ShardOwnershipChecker::Others kNone = [](model::ShardId, model::NodeId) {
  return std::nullopt;
};

class ShardOwnershipCheckerTest : public testing::Test {
 protected:
  // Reports the current bounds of `shard` on `node`.
  std::string see(std::uint64_t shard, const ShardBounds& held, std::uint32_t node = 1) {
    const ShardOwnershipChecker::ReplicaRange copy{model::NodeId(node), model::ShardId(shard),
                                                   &held, false};
    return watch.inspect(copy, kNone).value_or(std::string());
  }
  ShardOwnershipChecker watch;
};

TEST_F(ShardOwnershipCheckerTest, ASplitLeavesNoKeyToNobody) {
  EXPECT_EQ(see(2, bounds("", "")), "");
  EXPECT_EQ(watch.gap_in(model::kPartitionedFirst), "");
  EXPECT_EQ(see(2, bounds("", "m", 2)), "");
  EXPECT_EQ(watch.gap_in(model::kPartitionedFirst), "from 'm' on");
  EXPECT_EQ(see(3, bounds("m", "", 2)), "");
  EXPECT_EQ(watch.gap_in(model::kPartitionedFirst), "");
}

TEST_F(ShardOwnershipCheckerTest, AReplicaThatLagsHoldsNothingAnew) {
  EXPECT_EQ(see(2, bounds("", "")), "");
  EXPECT_EQ(see(2, bounds("", "m", 2)), "");
  EXPECT_EQ(see(3, bounds("m", "", 2)), "");
  EXPECT_EQ(see(2, bounds("", ""), 3), "");
}

TEST_F(ShardOwnershipCheckerTest, TwoShardsNeverHoldOneKey) {
  EXPECT_EQ(see(2, bounds("", "m")), "");
  EXPECT_NE(see(3, bounds("g", "")), "");
}

TEST_F(ShardOwnershipCheckerTest, OneEpochHasOneInterval) {
  EXPECT_EQ(see(2, bounds("", "m")), "");
  EXPECT_NE(see(2, bounds("", "n"), 2), "");
}

TEST_F(ShardOwnershipCheckerTest, AShardTakesOverAnotherOneWhole) {
  EXPECT_EQ(see(2, bounds("", "m")), "");
  EXPECT_EQ(see(3, bounds("m", "t")), "");
  EXPECT_EQ(see(4, bounds("t", "")), "");
  EXPECT_EQ(see(2, bounds("", "t", 2)), "");
  EXPECT_EQ(see(3, bounds("m", "t"), 2), "");  // a stale replica that is still open
  EXPECT_EQ(watch.gap_in(model::kPartitionedFirst), "");
  EXPECT_NE(see(2, bounds("", "z", 3)), "");
}

TEST_F(ShardOwnershipCheckerTest, OnlyOneShardServesAKey) {
  const ShardBounds old = bounds("", "");
  const ShardBounds parent = bounds("", "m", 2);
  const ShardBounds child = bounds("m", "", 2);
  const model::ShardId two(2);
  const model::ShardId three(3);
  const ShardOwnershipChecker::ReplicaRange stale{model::NodeId(1), two, &old, true};
  ShardOwnershipChecker::ReplicaRange fresh{model::NodeId(2), three, &child, false};
  const ShardOwnershipChecker::Others others = [&stale](model::ShardId shard, model::NodeId node) {
    return shard == stale.shard && node == stale.node ? std::optional(stale) : std::nullopt;
  };
  EXPECT_FALSE(watch.inspect(stale, others));
  EXPECT_FALSE(watch.inspect({model::NodeId(2), two, &parent, false}, others));
  EXPECT_FALSE(watch.inspect(fresh, others));
  fresh.serves = true;
  EXPECT_TRUE(watch.inspect(fresh, others));
}

}  // namespace
}  // namespace ostraka::sim
