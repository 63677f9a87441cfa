// Tests each mode's guarantees when a node is lost: one schedule per test, under the invariants.
#include "protocol/primary_backup/probe.h"
#include "protocol/primary_backup/testing/rules.h"
#include "protocol/primary_backup/types.h"
#include "protocol/testing/cluster.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::protocol::primary_backup {
namespace {

using Nodes = std::vector<std::uint32_t>;

class Modes : public ::testing::Test {
 protected:
  // Node 1 is primary.
  void start(const model::Replication& rules, std::uint32_t voters, std::uint32_t spares = 0) {
    engine_ = probe(rules);
    launch(voters, spares, {});
    run(600);
    ASSERT_TRUE(writes(1));
  }
  void launch(std::uint32_t voters, std::uint32_t spares, testing::ClusterOptions options) {
    options.engine = &engine_;
    options.voters = voters;
    options.spares = spares;
    cluster_ = std::make_unique<testing::Cluster>(options);
    cluster_->start();
  }
  void TearDown() override { EXPECT_EQ(cluster_->violation().value_or(""), ""); }

  void run(std::int64_t milliseconds) { cluster_->run_for(milliseconds * 1000); }
  // Advances in steps shorter than any network delay.
  template <typename Condition>
  bool run_until(Condition holds) {
    for (int i = 0; i < 50'000 && !holds(); ++i) {
      cluster_->run_for(100);
    }
    return holds();
  }
  ProtocolStatus status(std::uint32_t node) { return cluster_->protocol_of(node)->status(); }
  const testing::Answer& propose(std::uint32_t node) {
    return *cluster_->answer(cluster_->propose(node));
  }
  bool writes(std::uint32_t node) {
    const testing::Answer answer = propose(node);
    run(40);
    return !answer.failed && status(node).commit >= answer.index;
  }
  // The primary comes first.
  Nodes named() {
    Nodes nodes{cluster_->primary_config().primary.value()};
    for (const model::NodeId backup : cluster_->primary_config().backups) {
      nodes.push_back(backup.value());
    }
    return nodes;
  }
  void isolate(std::uint32_t node) {
    for (std::uint32_t other = 1; other <= cluster_->size(); ++other) {
      cluster_->cut(node, other);
      cluster_->cut(other, node);
    }
  }

  EngineProbe engine_;
  std::unique_ptr<testing::Cluster> cluster_;
};

TEST_F(Modes, ProtectionServesNothingWithoutItsBackup) {
  start(protection(), 2);
  cluster_->crash(2);
  const model::LogIndex open = propose(1).index;
  run(5000);
  EXPECT_LT(status(1).commit, open);
  EXPECT_EQ(propose(1).failed, base::ErrorCode::no_quorum);
  EXPECT_FALSE(cluster_->lease_of(1));
  cluster_->restart(2);
  run(400);
  EXPECT_TRUE(writes(1));
}

TEST_F(Modes, ProtectionReplacesALostReplicaWhileNothingIsCommitted) {
  start(protection(), 2, 1);
  cluster_->crash(1);
  run(1500);
  ASSERT_EQ(named(), (Nodes{2, 1}));
  EXPECT_FALSE(writes(2));
  cluster_->change(2, testing::make_configuration({1, 2}, {3}), false);
  run(500);
  cluster_->change(2, testing::make_configuration({2, 3}, {}), true);
  run(500);
  EXPECT_EQ(named(), (Nodes{2, 3}));
  EXPECT_TRUE(writes(2));
}

TEST_F(Modes, ProtectionGivesUpNoVoterThatItNeeds) {
  start(protection(), 2);
  const std::uint64_t change = cluster_->change(1, testing::make_configuration({1}, {2}), false);
  EXPECT_EQ(cluster_->answer(change)->failed, base::ErrorCode::invalid_argument);
}

TEST_F(Modes, ProtectionTakesNoFurtherVoterThatCannotCountYet) {
  start(protection(), 2, 1);
  cluster_->change(1, testing::make_configuration({1, 2}, {3}), false);
  run(500);
  cluster_->crash(3);
  cluster_->unreachable(1, 3);
  const model::Configuration three = testing::make_configuration({1, 2, 3}, {});
  const std::uint64_t change = cluster_->change(1, three, true);
  run(200);
  EXPECT_TRUE(writes(1));
  ASSERT_TRUE(run_until([&] { return cluster_->answer(change) != nullptr; }));
  EXPECT_EQ(cluster_->answer(change)->failed, base::ErrorCode::no_quorum);
  cluster_->restart(3);
  run(500);
  cluster_->change(1, three, true);
  run(500);
  EXPECT_EQ(named(), (Nodes{1, 2, 3}));
  EXPECT_TRUE(writes(1));
}

TEST_F(Modes, OneOfSeveralGetsASubstituteAndOnlyThatOneTakesOver) {
  start(protection(1), 3);
  ASSERT_EQ(named(), (Nodes{1, 2}));
  cluster_->crash(2);
  run(800);
  ASSERT_EQ(named(), (Nodes{1, 3}));
  EXPECT_TRUE(writes(1));
  cluster_->crash(1);
  cluster_->crash(3);
  cluster_->restart(2);
  run(10'000);
  EXPECT_EQ(cluster_->leader(), 0U) << "node 2 lacks the last write";
  cluster_->restart(3);
  run(2000);
  EXPECT_EQ(named(), (Nodes{3, 2}));
  EXPECT_TRUE(writes(3));
}

TEST_F(Modes, AvailabilityWaitsItsTimeGoesOnAloneAndComesBack) {
  start(availability(2000), 2);
  cluster_->crash(2);
  cluster_->unreachable(1, 2);
  const model::LogIndex open = propose(1).index;
  run(1800);
  EXPECT_LT(status(1).commit, open);
  run(400);
  EXPECT_EQ(named(), Nodes{1});
  EXPECT_GE(status(1).commit, open);
  cluster_->restart(2);
  for (int i = 0; i < 500; ++i) {  // under load
    propose(1);
    run(1);
  }
  EXPECT_EQ(named(), (Nodes{1, 2}));
}

// A primary that is alone commits at once, so this backup is always a round trip behind.
TEST_F(Modes, ADistantBackupComesBackUnderLoad) {
  engine_ = probe(availability(500));
  testing::ClusterOptions options;
  options.delay_min_us = 100'000;
  options.delay_max_us = 101'000;
  launch(2, 0, options);
  run(2000);
  cluster_->crash(2);
  run(3000);
  ASSERT_EQ(named(), Nodes{1});
  cluster_->restart(2);
  for (int i = 0; i < 1000; ++i) {
    propose(1);
    run(10);
  }
  EXPECT_EQ(named(), (Nodes{1, 2}));
}

TEST_F(Modes, WithoutTheDirectoryItServesAsItStands) {
  start(availability(300), 2);
  cluster_->set_directory(false);
  run(3000);
  EXPECT_TRUE(writes(1));
  EXPECT_TRUE(cluster_->lease_of(1));
  cluster_->crash(2);
  run(3000);
  EXPECT_FALSE(writes(1));
  cluster_->set_directory(true);
  run(200);
  EXPECT_TRUE(writes(1));
}

TEST_F(Modes, ABackupWhoseDiskHangsIsLeftOut) {
  start(availability(300), 2);
  cluster_->node_of(2).disk_held = true;
  EXPECT_FALSE(writes(1));
  run(4000);
  EXPECT_EQ(named(), Nodes{1});
  EXPECT_TRUE(writes(1));
}

TEST_F(Modes, TwoThatHaveLostEachOtherDoNotDeposeEachOtherAllTheTime) {
  start(protection(), 2);
  isolate(1);
  run(20'000);
  EXPECT_LE(cluster_->primary_config().epoch, model::Term(8));
  cluster_->heal();
  run(500);
  EXPECT_TRUE(writes(cluster_->leader()));
}

class Rules : public Modes {
 protected:
  const model::Replication& recorded() { return cluster_->primary_config().rules; }
  bool changes_to(std::uint32_t primary, const model::Replication& rules) {
    cluster_->want_rules(primary, rules);
    return run_until([&] { return recorded() == rules; });
  }
};

TEST_F(Rules, StrongerRulesWaitForTheirBackupWhileTheShardServes) {
  for (const model::Replication& weak : {availability(300), kPerformance}) {
    start(weak, 2);
    cluster_->crash(2);
    run(1000);
    cluster_->want_rules(1, protection());
    run(2000);
    ASSERT_TRUE(writes(1));
    EXPECT_EQ(recorded(), weak);
    const model::LogIndex acknowledged = status(1).commit;
    cluster_->restart(2);
    ASSERT_TRUE(run_until([&] { return recorded() == protection(); }));
    cluster_->crash(1);
    EXPECT_GE(status(2).durable_index, acknowledged);
    EXPECT_TRUE(run_until([&] { return cluster_->leader() == 2; }));
    EXPECT_EQ(cluster_->violation().value_or(""), "");
  }
}

TEST_F(Rules, WeakerRulesAreFollowedOnlyOnceTheyAreRecorded) {
  start(protection(), 2);
  cluster_->crash(2);
  cluster_->set_directory(false);
  cluster_->want_rules(1, kPerformance);
  EXPECT_FALSE(writes(1));
  run(1000);
  EXPECT_FALSE(writes(1));
  cluster_->set_directory(true);
  run(1000);
  EXPECT_EQ(recorded(), kPerformance);
  EXPECT_TRUE(writes(1));
}

TEST_F(Rules, TheNumberOfSynchronousBackupsRisesAndFalls) {
  start(protection(1), 3);
  ASSERT_TRUE(changes_to(1, protection(2)));
  EXPECT_EQ(named(), (Nodes{1, 2, 3}));
  cluster_->crash(2);
  run(1000);
  ASSERT_FALSE(writes(1));
  ASSERT_TRUE(changes_to(1, protection(1)));
  EXPECT_EQ(named(), (Nodes{1, 3}));
  run(200);
  EXPECT_TRUE(writes(1));
}

TEST_F(Rules, ARequestForWithdrawnRulesIsNotRecorded) {
  start(protection(), 2);
  cluster_->set_directory(false);
  cluster_->want_rules(1, kPerformance);
  cluster_->want_rules(1, protection());
  const std::uint64_t serial = cluster_->primary_config().serial;
  cluster_->set_directory(true);
  ASSERT_TRUE(run_until([&] { return cluster_->primary_config().serial > serial; }));
  EXPECT_EQ(recorded(), protection());
  run(200);
  EXPECT_TRUE(changes_to(1, availability(300))) << "the old request has ended";
}

TEST_F(Rules, AReplicaWithLostWritesIsFoundAfterPerformanceModeHasEnded) {
  start(kPerformance, 3);
  run(100);
  isolate(1);
  ASSERT_TRUE(writes(1));
  cluster_->crash(1);
  cluster_->heal();
  run(1500);
  ASSERT_TRUE(changes_to(2, protection(1)));
  run(200);
  cluster_->transfer(2, 3);
  run(500);
  ASSERT_EQ(cluster_->leader(), 3U);
  cluster_->restart(1);
  run(1000);
  EXPECT_EQ(cluster_->counters().diverged, 1U);
  run(2000);
  EXPECT_EQ(cluster_->node_of(1).state_hash, cluster_->node_of(2).state_hash);
}

TEST_F(Rules, AWriteThatWasNeverAcknowledgedIsNotReportedAsLost) {
  start(kPerformance, 3);
  ASSERT_TRUE(changes_to(1, availability(300)));
  run(200);
  isolate(1);
  ASSERT_FALSE(writes(1));
  cluster_->crash(1);
  cluster_->heal();
  run(2000);
  ASSERT_TRUE(changes_to(2, kPerformance));
  run(200);
  cluster_->restart(1);
  run(2000);
  EXPECT_EQ(cluster_->counters().diverged, 0U);
  EXPECT_EQ(named(), (Nodes{2, 3, 1}));
}

TEST_F(Rules, EpochsBeforePerformanceModeLostNothing) {
  start(availability(300), 3);
  run(100);
  cluster_->compact(3, 0);
  cluster_->crash(3);
  run(1000);
  cluster_->transfer(1, 2);
  run(500);
  ASSERT_TRUE(writes(2));
  cluster_->compact(2, 0);
  ASSERT_TRUE(changes_to(2, kPerformance));
  cluster_->restart(3);
  run(2000);
  EXPECT_EQ(cluster_->counters().diverged, 0U);
  EXPECT_EQ(named(), (Nodes{2, 1, 3}));
}

TEST_F(Modes, PerformanceAnswersAheadAndFindsOutWhatWasLost) {
  start(kPerformance, 3);
  run(100);
  const model::LogIndex kept = status(1).commit;
  isolate(1);
  EXPECT_TRUE(writes(1));
  EXPECT_EQ(status(1).stable, kept);
  run(1500);
  EXPECT_EQ(propose(1).failed, base::ErrorCode::no_quorum) << "it does not go on for ever";
  ASSERT_EQ(named(), (Nodes{2, 3}));
  cluster_->crash(1);  // only its log has the write, not its checkpoint
  cluster_->heal();
  cluster_->restart(1);
  run(1000);
  EXPECT_EQ(cluster_->counters().diverged, 1U);
  run(1000);
  EXPECT_EQ(named(), (Nodes{2, 3, 1}));
  EXPECT_EQ(cluster_->node_of(1).state_hash, cluster_->node_of(2).state_hash);
}

TEST_F(Modes, PerformanceKeepsAReplicaThatLostNothing) {
  start(kPerformance, 2);
  run(100);
  cluster_->crash(1);
  run(1000);
  ASSERT_TRUE(writes(2));
  cluster_->compact(2, 0);
  cluster_->restart(1);
  run(2000);
  EXPECT_EQ(cluster_->counters().diverged, 0U);
  EXPECT_EQ(named(), (Nodes{2, 1}));
}

TEST_F(Modes, PerformanceFindsOutWhatWasLostWhenItIsNoMemberAnyMore) {
  start(kPerformance, 3);
  run(100);
  isolate(1);
  ASSERT_TRUE(writes(1));
  cluster_->crash(1);
  cluster_->heal();
  run(1500);
  cluster_->change(2, testing::make_configuration({2, 3}, {}), true);
  run(500);
  ASSERT_EQ(cluster_->primary_config().members.voters.size(), 2U);
  cluster_->restart(1);
  run(1000);
  EXPECT_EQ(cluster_->counters().diverged, 1U);
}

TEST_F(Modes, PerformanceInheritsNoEpochEndsFromAPrimaryThatNeverRecordedItsOwn) {
  start(kPerformance, 2);
  run(100);
  const model::EpochEnd kept{status(1).term, status(1).commit};
  cluster_->crash(2);
  ASSERT_TRUE(writes(1));
  cluster_->crash(1);
  cluster_->restart(1);
  ASSERT_TRUE(run_until([&] { return cluster_->primary_config().ends_of > kept.epoch; }));
  ASSERT_GT(cluster_->primary_config().ends.back().last, kept.last);
  cluster_->crash(1);
  cluster_->restart(2);
  ASSERT_TRUE(run_until([&] { return cluster_->leader() == 2; }));
  cluster_->set_directory(false);  // before its own epoch ends are recorded
  propose(2);
  run(200);
  cluster_->compact(2, 0);
  cluster_->crash(2);
  run(20);  // its last request is lost as well
  cluster_->set_directory(true);
  cluster_->restart(2);
  run(2000);
  ASSERT_TRUE(writes(2));
  EXPECT_EQ(std::ranges::count(cluster_->primary_config().ends, kept), 1);
  cluster_->restart(1);
  run(1000);
  EXPECT_EQ(cluster_->counters().diverged, 1U);
}

TEST_F(Modes, EntriesGoAlongTheChainAndTheTailCommitsFirst) {
  start(kChain, 3);
  cluster_->enable_log();
  cluster_->hold(3, 1, static_cast<std::uint8_t>(MessageKind::append_ack));
  cluster_->hold(3, 1, static_cast<std::uint8_t>(MessageKind::heartbeat_ack));
  const model::LogIndex index = propose(1).index;
  run(30);
  const auto sent = [this](const std::string& start) {
    return std::ranges::count_if(cluster_->log(),
                                 [&](const std::string& line) { return line.contains(start); });
  };
  EXPECT_EQ(sent("1->2 append "), 1);
  EXPECT_EQ(sent("2->3 append "), 1);
  EXPECT_EQ(sent("1->3 append "), 0);
  EXPECT_EQ(status(3).commit, index);
  EXPECT_LT(status(1).commit, index);
  const std::uint64_t read = cluster_->read(1);
  EXPECT_EQ(cluster_->answer(read), nullptr) << "the head is behind its tail";
  cluster_->release();
  run(10);
  ASSERT_NE(cluster_->answer(read), nullptr);
  EXPECT_EQ(cluster_->answer(read)->index, index);
}

TEST_F(Modes, AChainClosesOverEachOfItsLinksAndGrowsAtItsTail) {
  start(kChain, 3);
  for (const std::size_t place : {0U, 1U, 2U}) {
    Nodes chain = named();
    const std::uint32_t lost = chain[place];
    propose(chain.front());
    cluster_->crash(lost);
    run(1000);
    std::erase(chain, lost);
    ASSERT_EQ(named(), chain) << place;
    EXPECT_TRUE(writes(chain.front()));
    cluster_->restart(lost);
    run(1000);
    chain.push_back(lost);
    ASSERT_EQ(named(), chain) << place;
  }
}

TEST_F(Modes, AHeadThatTakesOverFromItsSilentHeirKeepsWhatItGrantedToIt) {
  start(kChain, 3);
  run(300);
  cluster_->transfer(1, 3);
  isolate(3);  // the tail: keeps serving reads, and never learns that it is named
  run(20);
  ASSERT_EQ(named(), (Nodes{3, 2, 1}));
  for (int i = 0; i < 30; ++i) {
    cluster_->campaign(1);
    run(10);
  }
  EXPECT_EQ(named(), (Nodes{1, 2}));
}

TEST_F(Modes, TheHeadBridgesTwoLinksThatCannotReachEachOther) {
  start(kChain, 3);
  cluster_->cut(2, 3);
  EXPECT_FALSE(writes(1));
  run(500);
  for (int i = 0; i < 50; ++i) {
    ASSERT_TRUE(writes(1));
  }
  EXPECT_EQ(named(), (Nodes{1, 2, 3}));
}

}  // namespace
}  // namespace ostraka::protocol::primary_backup
