// Tests of individual Multi-Paxos rules on a single node.
#include "base/prng.h"
#include "protocol/multi_paxos/probe.h"
#include "protocol/multi_paxos/testing/single_node_harness.h"
#include "protocol/testing/random_run.h"

#include <gtest/gtest.h>

namespace ostraka::protocol::multi_paxos::testing {
namespace {

TEST(Tuning, QuorumsThatDoNotMeetAreRefused) {
  EXPECT_TRUE(is_usable({}, 3));
  EXPECT_TRUE(is_usable({.phase1 = 4, .phase2 = 2, .alpha = 16}, 5));
  EXPECT_TRUE(is_usable({.phase1 = 0, .phase2 = 2, .alpha = 16}, 5));
  EXPECT_FALSE(is_usable({.phase1 = 3, .phase2 = 2, .alpha = 16}, 5));
  EXPECT_FALSE(is_usable({.phase1 = 4, .phase2 = 2, .alpha = 16}, 6));
  EXPECT_FALSE(is_usable({.phase1 = 0, .phase2 = 6, .alpha = 16}, 5));
  EXPECT_FALSE(is_usable({.phase1 = 0, .phase2 = 0, .alpha = 1}, 3));
}

TEST(Tuning, AChangeThatTheQuorumsDoNotFitIsRefused) {
  SingleNodeHarness node({.voters = {1, 2, 3}, .tuning = {.phase1 = 3, .phase2 = 1, .alpha = 16}});
  node.start_campaign();
  node.receive(SingleNodeHarness::promise(2, node.ballot()))
      .receive(SingleNodeHarness::promise(3, node.ballot()))
      .durable();
  ASSERT_EQ(node.role(), Role::leader);
  EXPECT_EQ(node.commit(), 1U) << "one acceptor chooses";
  node.step(ChangeMembership{RequestId{7},
                             std::make_shared<const model::Configuration>(
                                 protocol::testing::make_configuration({1, 2, 3, 4}, {})),
                             false});
  ASSERT_EQ(node.out.failed.size(), 1U);
  EXPECT_EQ(node.out.failed[0].code, base::ErrorCode::invalid_argument);
}

TEST(Tuning, FlexibleQuorumsKeepTheInvariants) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    protocol::testing::ClusterOptions options;
    options.engine = &flexible_probe();
    options.seed = seed;
    options.voters = 5;
    options.loss_per_mille = 20;
    protocol::testing::Cluster cluster(options);
    base::Prng prng(seed);
    cluster.start();
    for (int i = 0; i < 60 && !cluster.violation(); ++i) {
      const auto node = static_cast<std::uint32_t>(prng.between(1, 5));
      if (prng.chance(1, 8)) {
        cluster.crash(node);
      } else if (prng.chance(1, 2)) {
        cluster.restart(node);
      }
      for (std::uint32_t id = 1; id <= 5; ++id) {
        cluster.propose(id);
        cluster.read(id);
      }
      cluster.run_for(prng.between(1'000, 200'000));
    }
    ASSERT_FALSE(cluster.violation().has_value())
        << "seed " << seed << ": " << *cluster.violation();
    for (std::uint32_t id = 1; id <= 5; ++id) {
      cluster.restart(id);
    }
    cluster.run_for(5'000'000);
    ASSERT_NE(cluster.leader(), 0U) << "seed " << seed;
    EXPECT_GT(cluster.protocol_of(cluster.leader())->commit_index().value(), 1U);
  }
}

TEST(Phase1, ReportsComeInChunks) {
  SingleNodeHarness node({.log = {b(1, 2), b(1, 2), 0, b(1, 3)},
                          .promised = b(1, 3),
                          .settings = {.max_message_bytes = 1}});
  node.after(2000);
  Message prepare = SingleNodeHarness::make(2, MessageKind::prepare, b(2, 2));
  prepare.index = model::LogIndex{1};
  node.receive(prepare);
  EXPECT_TRUE(node.out.send_now.empty()) << "the promise is on disk first";
  auto pieces = node.sent(MessageKind::promise);
  ASSERT_EQ(pieces.size(), 1U);
  EXPECT_EQ(pieces[0].entries.size(), 1U);
  EXPECT_EQ(pieces[0].flags & kFlagLast, 0);
  node.durable();
  prepare.index = model::LogIndex{3};
  node.receive(prepare);
  pieces = node.sent(MessageKind::promise);
  ASSERT_EQ(pieces.size(), 1U);
  ASSERT_EQ(pieces[0].entries.size(), 1U);
  EXPECT_EQ(pieces[0].entries[0].index, model::LogIndex{4});
  EXPECT_NE(pieces[0].flags & kFlagLast, 0);
}

TEST(Phase1, WhatIsReportedIsDurableBeforeItIsProposed) {
  SingleNodeHarness node;
  node.start_campaign();
  const std::uint64_t ballot = node.ballot();
  node.receive(SingleNodeHarness::promise(2, ballot, {{1, b(0, 3)}, {3, b(0, 2)}}));
  EXPECT_EQ(node.role(), Role::candidate);
  ASSERT_EQ(node.out.append.entries.size(), 2U);
  EXPECT_EQ(node.out.append.entries[0].term.value(), b(0, 3)) << "at the ballot that it had";
  node.durable();
  EXPECT_EQ(node.role(), Role::leader);
  ASSERT_EQ(node.out.append.entries.size(), 4U);
  EXPECT_EQ(node.out.append.entries[1].kind, EntryKind::noop);
  EXPECT_EQ(node.out.append.entries[2].term.value(), ballot);
}

// Node 3 may have continued alone and then deleted its replica. A leader would refill it.
TEST(Phase1, ACandidateThatFindsAChangeOfVotersNeedsTheNewOnesToo) {
  SingleNodeHarness node;
  node.start_campaign();
  model::Configuration joint = protocol::testing::make_configuration({3}, {});
  joint.voters_outgoing = protocol::testing::make_configuration({1, 2, 3}, {}).voters;
  Message report = SingleNodeHarness::promise(2, node.ballot(), {{1, b(0, 3)}});
  report.entries[0].kind = EntryKind::configuration;
  report.configurations.push_back(
      {model::LogIndex{1}, std::make_shared<const model::Configuration>(joint)});
  node.receive(report).durable();
  EXPECT_EQ(node.role(), Role::candidate);
  node.receive(SingleNodeHarness::promise(3, node.ballot()));
  EXPECT_EQ(node.role(), Role::leader);
}

// Each prepare keeps its receivers from electing another node.
TEST(Phase1, ACandidateThatLearnsOfItsRemovalGivesUpAtTheTimeout) {
  SingleNodeHarness node;
  node.start_campaign();
  Message report = SingleNodeHarness::promise(2, node.ballot(), {{1, b(0, 3)}});
  report.commit = model::LogIndex{1};
  report.entries[0].kind = EntryKind::configuration;
  report.configurations.push_back(
      {model::LogIndex{1}, std::make_shared<const model::Configuration>(
                               protocol::testing::make_configuration({2, 3, 4}, {}))});
  node.receive(report).durable();
  ASSERT_EQ(node.commit(), 1U);
  node.after(50).step(TimerFired{kHeartbeatTimer});
  EXPECT_FALSE(node.sent(MessageKind::prepare).empty());
  node.after(2000).step(TimerFired{kElectionTimer});
  node.after(50).step(TimerFired{kHeartbeatTimer});
  EXPECT_TRUE(node.sent(MessageKind::prepare).empty());
  EXPECT_EQ(node.role(), Role::learner);
}

TEST(Acceptor, AcceptsAfterAGapAndAcknowledgesARange) {
  SingleNodeHarness node;
  node.receive(SingleNodeHarness::accept(2, b(1, 2), {{3, b(1, 2)}}));
  const auto answers = node.sent(MessageKind::accepted);
  ASSERT_EQ(answers.size(), 2U);
  EXPECT_TRUE(node.out.send_now.empty());
  const Message& range = answers.back().flags == kFlagRange ? answers.back() : answers.front();
  EXPECT_EQ(range.index, model::LogIndex{3});
  node.durable()
      .receive(SingleNodeHarness::accept(2, b(1, 2), {{1, b(1, 2)}, {2, b(1, 2)}}, 2))
      .durable();
  EXPECT_EQ(node.commit(), 2U);
  EXPECT_EQ(node.out.apply_upto, model::LogIndex{2});
  const auto cumulative = node.sent(MessageKind::accepted);
  ASSERT_EQ(cumulative.size(), 1U);
  EXPECT_EQ(cumulative[0].index, model::LogIndex{3});
}

TEST(Acceptor, RefusesLowerBallots) {
  SingleNodeHarness node;
  node.receive(SingleNodeHarness::accept(3, b(5, 3), {{1, b(5, 3)}})).durable();
  node.receive(SingleNodeHarness::accept(2, b(4, 2), {{2, b(4, 2)}}));
  EXPECT_FALSE(node.out.append.present);
  const auto answers = node.sent(MessageKind::accepted);
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_TRUE(answers[0].reject);
  EXPECT_EQ(answers[0].term.value(), b(5, 3));
}

// The reply covers what was sent before the query, and nothing sent since.
TEST(Leader, DoesNotTakeWhatItSentSinceAQuestionForLost) {
  SingleNodeHarness node;
  const auto to_2 = [&node] {
    std::vector<Message> sent = node.sent(MessageKind::accept);
    std::erase_if(sent, [](const Message& each) { return each.to != model::NodeId{2}; });
    return sent;
  };
  const auto answer = [&node](std::uint64_t upto, std::uint64_t context) {
    Message message = SingleNodeHarness::accepted(2, node.ballot(), upto);
    message.context = context;
    node.receive(message);
  };
  node.start_campaign().receive(SingleNodeHarness::promise(2, node.ballot()));
  ASSERT_EQ(to_2().size(), 1U);
  answer(1, to_2()[0].context);
  node.durable().step(Propose{RequestId{1}, 1});
  EXPECT_EQ(to_2().size(), 1U) << "sent ahead";
  node.after(300).step(TimerFired{kHeartbeatTimer});
  Message heard = SingleNodeHarness::make(2, MessageKind::heartbeat_ack, node.ballot());
  heard.context = node.sent(MessageKind::heartbeat).at(0).context;
  heard.index = heard.hint_index = model::LogIndex{1};
  node.receive(heard);
  ASSERT_EQ(to_2().size(), 1U);
  const Message probe = to_2()[0];
  EXPECT_TRUE(probe.entries.empty());
  node.step(Propose{RequestId{2}, 1});
  EXPECT_EQ(to_2().size(), 1U) << "sent ahead, behind the question";
  answer(2, probe.context);
  EXPECT_TRUE(to_2().empty()) << "nothing is lost";
}

// The leader that made this node the sole voter may still hold a lease from before its restart.
TEST(Acceptor, ASoleVoterKeepsItsPromiseToAnother) {
  SingleNodeHarness node({.voters = {1}, .promised = b(6, 3)});
  EXPECT_EQ(node.role(), Role::follower);
  node.after(240).step(TimerFired{kElectionTimer});
  EXPECT_EQ(node.role(), Role::follower);
  node.after(560).step(TimerFired{kElectionTimer}).durable();
  EXPECT_EQ(node.role(), Role::leader);
}

TEST(Acceptor, ASoleVoterThatLedLeadsAtOnce) {
  SingleNodeHarness node({.voters = {1}, .promised = b(6, 1)});
  EXPECT_EQ(node.role(), Role::candidate);
  node.durable();
  EXPECT_EQ(node.role(), Role::leader);
}

TEST(Acceptor, DetectsAWrongHistoryOnItsOwnDisk) {
  SingleNodeHarness node({.log = {b(1, 2)}, .promised = b(1, 2)});
  Message heartbeat = SingleNodeHarness::make(2, MessageKind::heartbeat, b(1, 2));
  heartbeat.hint_index = model::LogIndex{5};
  node.receive(heartbeat);
  ASSERT_TRUE(node.out.log_lost.has_value());
  EXPECT_EQ(node.out.log_lost->acknowledged, model::LogIndex{5});
}

// The voter may have the longest log, and its repair needs a leader.
TEST(Election, AVoterThatCannotApplyAConfigurationStillCampaigns) {
  SingleNodeHarness node;
  Message change = SingleNodeHarness::accept(2, b(1, 2), {{1, b(1, 2)}}, 1);
  change.entries[0].kind = EntryKind::configuration;
  change.configurations.push_back(
      {model::LogIndex{1}, std::make_shared<const model::Configuration>(
                               protocol::testing::make_configuration({1, 2, 3}, {4}))});
  node.receive(change).durable();
  node.after(2000).step(TimerFired{kElectionTimer});
  EXPECT_TRUE(node.sent(MessageKind::pre_prepare).empty());
  node.step(DiskSpace{.full = false, .unfit = true});
  node.after(2000).step(TimerFired{kElectionTimer});
  EXPECT_FALSE(node.sent(MessageKind::pre_prepare).empty());
}

}  // namespace
}  // namespace ostraka::protocol::multi_paxos::testing
