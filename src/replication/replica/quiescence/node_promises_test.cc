// Tests of node promises for quiesced shards: the giver keeps a promise, and the receiver relies on
// no more than was promised.
#include "replication/replica/quiescence/node_promises.h"

#include "replication/replica/quiescence/node_leases.h"
#include "replication/replica/testing/driver_world_test.h"

#include <gtest/gtest.h>

namespace ostraka::replica::testing {
namespace {

using base::Duration;

constexpr model::ShardId kQuiescedShard{7};
constexpr model::ShardId kOtherQuiescedShard{8};
constexpr model::Term kTerm{3};

class PromisesBetweenNodes : public ::testing::Test {
 protected:
  void pass(std::int64_t ms) { scheduler.run_until(scheduler.now() + Duration::milliseconds(ms)); }
  // Whether the message was sent immediately.
  bool speaks(model::ShardId shard, model::NodeId to) {
    const std::size_t before = link.sent.size();
    protocol::Message message;
    message.to = to;
    promises.send(shard, message, {});
    return link.sent.size() > before;
  }
  std::uint64_t last_ticket() {
    return decode_read_index_request(link.requests.back().second)->ticket;
  }

  sim_ports::SimScheduler scheduler;
  sim_ports::SimClock clock;
  sim_ports::SimExecutor executor{scheduler, clock, 1};
  TestPeers link;
  NodeClocks clocks;
  NodePromises promises{executor, link, protocol::Settings().lease, 1};
  NodeLeases leases{executor, link, clocks, protocol::Settings()};
};

TEST_F(PromisesBetweenNodes, WhoIsBoundSpeaksToItsLeaderAloneUntilThePromiseIsOver) {
  const std::uint64_t generation = promises.bind(kQuiescedShard, kPeer, kTerm, 1);
  ASSERT_EQ(promises.promise(kPeer), generation);
  EXPECT_TRUE(speaks(kQuiescedShard, kPeer));
  EXPECT_TRUE(speaks(kOtherQuiescedShard, kOther));
  EXPECT_FALSE(speaks(kQuiescedShard, kOther));
  pass(249);
  EXPECT_NE(promises.promise(kPeer), generation);  // and it does not prolong the wait
  EXPECT_EQ(link.sent.size(), 2U);
  pass(2);
  ASSERT_EQ(link.sent.size(), 3U);
  EXPECT_EQ(link.sent.back().message.to, kOther);
  EXPECT_TRUE(speaks(kQuiescedShard, kOther));
}

TEST_F(PromisesBetweenNodes, NoLaterPromiseCoversWhoHasSpokenOrIsGone) {
  const std::uint64_t first = promises.bind(kQuiescedShard, kPeer, kTerm, 1);
  EXPECT_TRUE(speaks(kQuiescedShard, kOther));  // nothing was promised
  const std::uint64_t second = promises.bind(kOtherQuiescedShard, kPeer, kTerm, 1);
  EXPECT_NE(second, first);
  EXPECT_EQ(promises.promise(kPeer), second);
  promises.leave(kOtherQuiescedShard);
  EXPECT_NE(promises.promise(kPeer), second);
  EXPECT_FALSE(speaks(kOtherQuiescedShard, kOther));  // like a reopened replica
  NodePromises restarted(executor, link, protocol::Settings().lease, 2);
  EXPECT_NE(restarted.promise(kPeer), first);
}

TEST_F(PromisesBetweenNodes, GenerationsThatEndLaterKeepNobodyWaiting) {
  static_cast<void>(promises.bind(kQuiescedShard, kPeer, kTerm, 1));
  static_cast<void>(promises.promise(kPeer));
  ASSERT_FALSE(speaks(kQuiescedShard, kOther));
  pass(200);
  static_cast<void>(promises.bind(kOtherQuiescedShard, kPeer, kTerm, 2));
  static_cast<void>(promises.promise(kPeer));
  ASSERT_FALSE(speaks(kOtherQuiescedShard, kOther));
  pass(51);
  EXPECT_EQ(link.sent.size(), 1U);
  pass(200);
  EXPECT_EQ(link.sent.size(), 2U);
}

TEST_F(PromisesBetweenNodes, ALeaderThatHasWokenSetsItFreeAndKeepsItsLeaseForTheOthers) {
  static_cast<void>(promises.bind(kQuiescedShard, kPeer, kTerm, 1));
  const std::uint64_t generation = promises.promise(kPeer);
  promises.release(kQuiescedShard, kPeer, 1);
  EXPECT_TRUE(speaks(kQuiescedShard, kOther));
  EXPECT_EQ(promises.promise(kPeer), generation);
}

TEST_F(PromisesBetweenNodes, LateMessagesReleaseNoPromise) {
  static_cast<void>(promises.bind(kQuiescedShard, kPeer, kTerm, 2));
  static_cast<void>(promises.promise(kPeer));
  EXPECT_EQ(promises.bind(kQuiescedShard, kPeer, kTerm, 1), 0U);
  promises.release(kQuiescedShard, kPeer, 1);
  promises.release(kQuiescedShard, kOther, 2);
  EXPECT_EQ(promises.bind(kQuiescedShard, kOther, kTerm.next(), 3), 0U);
  EXPECT_FALSE(speaks(kQuiescedShard, kOther));
}

TEST_F(PromisesBetweenNodes, ALeaseCountsFromTheQuestionAndForOneGeneration) {
  EXPECT_FALSE(leases.holds(kPeer, 5));
  const std::uint64_t ticket = last_ticket();
  pass(200);
  leases.on_promise(kPeer, ticket, 5);
  EXPECT_TRUE(leases.holds(kPeer, 5));
  EXPECT_FALSE(leases.holds(kPeer, 4));
  pass(46);  // expires before the promise, by the drift of both clocks
  EXPECT_FALSE(leases.holds(kPeer, 5));
  leases.on_promise(kPeer, last_ticket() + 1'000'000'000, 5);  // never requested
  EXPECT_FALSE(leases.holds(kPeer, 5));
}

TEST_F(PromisesBetweenNodes, ALeaseIsOverWhenTheMachineWasSuspended) {
  EXPECT_FALSE(leases.holds(kPeer, 5));
  leases.on_promise(kPeer, last_ticket(), 5);
  ASSERT_TRUE(leases.holds(kPeer, 5));
  clock.jump_wall(Duration::seconds(1));
  EXPECT_FALSE(leases.holds(kPeer, 5));
}

TEST_F(PromisesBetweenNodes, NobodyIsAskedWhoseLeaseIsNotNeeded) {
  static_cast<void>(leases.holds(kPeer, 5));
  pass(11'000);
  const std::size_t asked = link.requests.size();
  EXPECT_GT(asked, 100U);
  pass(60'000);
  EXPECT_EQ(link.requests.size(), asked);
}

}  // namespace
}  // namespace ostraka::replica::testing
