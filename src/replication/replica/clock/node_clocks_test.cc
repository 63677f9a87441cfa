// Tests that estimates of other nodes' clocks are valid only while the nodes are probed.
#include "replication/replica/clock/node_clocks.h"

#include <gtest/gtest.h>

namespace ostraka::replica {
namespace {

using base::Duration;
using protocol::clock::RateVerdict;

constexpr model::NodeId kPeer{2};
constexpr std::int64_t kAllowedPerMille = 10;

class NodeClocksTest : public ::testing::Test {
 protected:
  // Probes whenever a probe is due, and gets replies from a clock with the local rate.
  void watch(Duration length) {
    const base::Instant end = now + length;
    for (; now < end; now = now + Duration::milliseconds(100)) {
      if (clocks.should_probe(kPeer, now)) {
        const auto sample = protocol::clock::sample_of(
            {.asked = now, .was_asked = now, .answers = now, .has_answer = now});
        clocks.add(kPeer, *sample, now, kAllowedPerMille);
      }
    }
  }
  [[nodiscard]] RateVerdict verdict() { return clocks.find(kPeer, now)->verdict(); }

  NodeClocks clocks;
  base::Instant now = base::Instant() + Duration::seconds(100);
};

TEST_F(NodeClocksTest, AskOnceForAllShards) {
  EXPECT_TRUE(clocks.should_probe(kPeer, now));
  EXPECT_FALSE(clocks.should_probe(kPeer, now));
  EXPECT_TRUE(clocks.should_probe(model::NodeId(3), now));
  EXPECT_TRUE(clocks.should_probe(kPeer, now + Duration::milliseconds(50)));
}

// A shard that wakes after an hour may be the first to probe again. Until the voter replies, its
// promise must not extend the lease.
TEST_F(NodeClocksTest, ForgetWhoWasNotAskedForLong) {
  EXPECT_EQ(clocks.find(kPeer, now), nullptr);
  watch(Duration::seconds(10));
  EXPECT_EQ(verdict(), RateVerdict::within);
  now = now + Duration::seconds(2);
  EXPECT_EQ(verdict(), RateVerdict::within);
  now = now + Duration::seconds(3600);
  EXPECT_EQ(verdict(), RateVerdict::unknown);
  watch(Duration::seconds(10));
  EXPECT_EQ(verdict(), RateVerdict::within);
}

}  // namespace
}  // namespace ostraka::replica
