// Tests pauses between heartbeats: which messages they save, and that they weaken no lease.
#include "base/plant_bug.h"
#include "base/testing/seeds_test.h"
#include "protocol/raft/probe.h"
#include "protocol/raft/testing/single_node_harness.h"
#include "protocol/testing/random_run.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::protocol::raft::testing {
namespace {

// The leader of three nodes, whose followers have its whole log and have agreed to a pause.
class PausedLeader : public ::testing::Test {
 protected:
  PausedLeader() {
    node_.lead();
    acknowledge_log(3);
    answer(tick());
  }

  std::vector<Message> tick(bool may_pause = true) {
    return node_.after(50)
        .step(TimerFired{kHeartbeatTimer, may_pause})
        .sent(MessageKind::heartbeat);
  }
  void answer(const std::vector<Message>& heartbeats) {
    for (const Message& heartbeat : heartbeats) {
      Message ack = SingleNodeHarness::reply(heartbeat, MessageKind::heartbeat_ack);
      ack.flags = heartbeat.flags;
      ack.index = ack.hint_index = heartbeat.hint_index;
      node_.receive(ack);
    }
  }
  void acknowledge_log(std::uint32_t from) {
    Message ack = SingleNodeHarness::make(from, MessageKind::append_ack, node_.term());
    ack.index = ack.hint_index = node_.raft->status().last_index;
    node_.receive(ack);
  }

  SingleNodeHarness node_;
};

TEST_F(PausedLeader, SendsNothingForASecondAndLosesItsLease) {
  for (int i = 0; i < 19; ++i) {
    ASSERT_TRUE(tick().empty()) << i;
  }
  EXPECT_FALSE(node_.raft->lease_covers(node_.now));
  EXPECT_TRUE(node_.raft->status().peers.back().recently_active);
  EXPECT_EQ(tick().size(), 2U);
}

TEST_F(PausedLeader, StepsDownASecondLaterWithoutReplies) {
  for (int i = 0; i < 36; ++i) {
    tick();
  }
  EXPECT_EQ(node_.role(), Role::leader);
  tick();
  EXPECT_EQ(node_.role(), Role::follower);
}

TEST_F(PausedLeader, AnnouncesACommitOnce) {
  node_.after(5).step(Propose{RequestId{1}, 1}).durable();
  acknowledge_log(2);
  acknowledge_log(3);
  const std::vector<Message> notices = tick();
  ASSERT_EQ(notices.size(), 2U);
  EXPECT_EQ(notices[0].flags, kFlagCommitOnly);
  EXPECT_EQ(notices[0].commit.value(), 2U);
  EXPECT_TRUE(tick().empty());
}

TEST_F(PausedLeader, SendsHeartbeatsToAFollowerThatLacksAnEntry) {
  node_.after(5).step(Propose{RequestId{1}, 1}).durable();
  acknowledge_log(2);
  tick();
  const std::vector<Message> heartbeats = tick();
  ASSERT_EQ(heartbeats.size(), 1U);
  EXPECT_EQ(heartbeats[0].to, model::NodeId{3});
}

TEST_F(PausedLeader, SendsHeartbeatsToAFollowerThatLostItsLeader) {
  node_.receive(SingleNodeHarness::make(3, MessageKind::pre_vote, node_.term()));
  EXPECT_EQ(tick().size(), 1U);
}

TEST_F(PausedLeader, IgnoresAnAgreementThatALaterHeartbeatHasEnded) {
  tick(false);
  const std::vector<Message> late = tick();
  ASSERT_EQ(late.size(), 2U);
  tick(false);
  answer(late);
  EXPECT_EQ(tick().size(), 2U);
}

TEST(PausedFollower, CampaignsLaterUnlessTheConnectionBreaks) {
  for (const bool breaks : {false, true}) {
    SingleNodeHarness node;
    Message heartbeat = SingleNodeHarness::make(2, MessageKind::heartbeat, 1);
    heartbeat.flags = kFlagPromise | kFlagPause;
    node.receive(heartbeat);
    node.receive(SingleNodeHarness::append(1, 0, 0, {1}));  // does not end the pause
    heartbeat.flags = kFlagCommitOnly;
    heartbeat.commit = model::LogIndex{1};
    EXPECT_TRUE(node.receive(heartbeat).sent().empty());
    EXPECT_EQ(node.commit(), 1U);
    if (breaks) {
      node.step(PeerUnreachable{model::NodeId{2}});
    }
    node.election_timeout();
    EXPECT_EQ(node.role(), breaks ? Role::pre_candidate : Role::follower);
    node.after(1000).step(TimerFired{kElectionTimer});
    EXPECT_EQ(node.role(), Role::pre_candidate);
  }
}

std::optional<std::string> first_violation(std::uint64_t seeds) {
  for (std::uint64_t i = 0; i < seeds; ++i) {
    const std::uint64_t seed = protocol::testing::kFirstPauseSeed + i;
    if (const auto violation = protocol::testing::random_run(probe(), seed).violation) {
      return "seed " + std::to_string(seed) + ": " + *violation;
    }
  }
  return std::nullopt;
}

TEST(RandomPauses, InvariantsHold) {
  const std::uint64_t seeds = protocol::testing::wanted_number("OSTRAKA_RAFT_SEEDS")
                                  .value_or(base::testing::seeds_tried(200, 20));
  EXPECT_EQ(first_violation(seeds), std::nullopt);
}

TEST(RandomPauses, CatchALeaseThatCoversAPause) {
  const base::PlantBug bug(base::PlantedBug::raft_lease_covers_pause);
  EXPECT_NE(first_violation(20), std::nullopt);
}

}  // namespace
}  // namespace ostraka::protocol::raft::testing
