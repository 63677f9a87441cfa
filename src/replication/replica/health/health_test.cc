// Tests that an unfit leader reports its condition and transfers leadership to a healthy node.
#include "replication/replica/testing/driver_world_test.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::replica::testing {
namespace {

using base::Duration;
using protocol::TransferLeadership;

constexpr model::NodeId kThird{3};

protocol::PeerStatus voter(model::NodeId id, std::uint64_t match) {
  return {.id = id, .match = model::LogIndex(match), .recently_active = true};
}

// Three voters; a write of the leader n1 is under way, and n2 has stored it.
void write_something(DriverWorld& world) {
  world.lead();
  world.register_session();
  for (const model::NodeId id : {kPeer, kThird}) {
    world.protocol->configuration_now.voters.push_back({id, {}, "n", "n:1"});
  }
  world.protocol->status_now.durable_index = model::LogIndex(1);
  world.protocol->status_now.peers = {voter(kSelf, 1), voter(kPeer, 2), voter(kThird, 2)};
  ASSERT_TRUE(world.submit(1, set_command("k", "v")).has_value());
  world.run();
}

TEST(LeaderHealth, ALeaderWhoseLogHangsGivesWayToWhoStores) {
  DriverWorld world;
  write_something(world);
  world.run(Duration::milliseconds(700));
  EXPECT_TRUE(world.protocol->seen<TransferLeadership>().empty());
  world.run(Duration::milliseconds(200));
  const auto transfers = world.protocol->seen<TransferLeadership>();
  ASSERT_EQ(transfers.size(), 1U);
  EXPECT_EQ(transfers[0].to, kPeer);
  EXPECT_TRUE(world.protocol->seen<protocol::DiskSpace>().back().unfit);
  ASSERT_FALSE(world.host.leader_health.empty());
  EXPECT_TRUE(world.host.leader_health.back().slow);
  EXPECT_EQ(world.host.leader_health.back().transferee, kPeer);
  EXPECT_TRUE(world.replica->status().leader_health.slow);
}

TEST(LeaderHealth, NotToANodeThatIsUnfitItself) {
  DriverWorld world;
  write_something(world);
  world.protocol->status_now.peers[1].unfit = true;
  world.run(Duration::milliseconds(900));
  const auto transfers = world.protocol->seen<TransferLeadership>();
  ASSERT_EQ(transfers.size(), 1U);
  EXPECT_EQ(transfers[0].to, kThird);
}

TEST(LeaderHealth, LeadershipStaysWhereItIsWhenAllDisksHang) {
  DriverWorld world;
  write_something(world);
  world.protocol->status_now.peers = {voter(kSelf, 1), voter(kPeer, 1), voter(kThird, 1)};
  world.run(Duration::milliseconds(5000));
  EXPECT_TRUE(world.protocol->seen<TransferLeadership>().empty());
  EXPECT_TRUE(world.replica->status().leader_health.slow);
}

TEST(LeaderHealth, IsRegainedByQuickWritesAlsoWhenNobodyWritesAnything) {
  DriverWorld world;
  write_something(world);
  world.protocol->status_now.peers = {voter(kSelf, 1)};
  world.run(Duration::milliseconds(900));
  ASSERT_TRUE(world.replica->status().leader_health.slow);
  world.log.complete(1);
  // The disk is still slow: the probe write hangs.
  world.run(Duration::seconds(15));
  EXPECT_TRUE(world.replica->status().leader_health.slow);
  EXPECT_GT(world.log.queued(), 0U);
  for (int i = 0; i < 60; ++i) {
    world.log.complete(world.log.queued());
    world.run(Duration::milliseconds(200));
  }
  EXPECT_TRUE(world.replica->status().leader_health.fit());
  EXPECT_FALSE(world.protocol->seen<protocol::DiskSpace>().back().unfit);
  world.log.complete(world.log.queued());
  world.run(Duration::seconds(5));
  EXPECT_EQ(world.log.queued(), 0U) << "a disk that is quick is left alone";
}

TEST(LeaderHealth, WaitingForSpaceIsNotSlow) {
  DriverWorld world;
  write_something(world);
  world.log.set_space(kShard, true);
  world.run(Duration::milliseconds(1500));
  EXPECT_FALSE(world.replica->status().leader_health.slow);
  world.log.set_space(kShard, false);
  world.run(Duration::milliseconds(600));
  EXPECT_FALSE(world.replica->status().leader_health.slow);
}

TEST(LeaderHealth, ALeaderWithDamagedDataGivesWayAtOnce) {
  DriverWorld world;
  write_something(world);
  world.run(Duration::milliseconds(300));
  world.replica->set_damaged(true);
  world.run();
  const auto transfers = world.protocol->seen<TransferLeadership>();
  ASSERT_EQ(transfers.size(), 1U);
  EXPECT_EQ(transfers[0].to, kPeer);
  EXPECT_TRUE(world.host.leader_health.back().damaged);
  world.replica->set_damaged(false);
  world.run();
  EXPECT_TRUE(world.host.leader_health.back().fit());
}

TEST(LeaderHealth, ALeaderWithDamagedDataTriesEachUnfitVoterOnce) {
  DriverWorld world;
  write_something(world);
  world.log.complete(1);
  world.protocol->status_now.peers[1].unfit = true;
  world.protocol->status_now.peers[2].unfit = true;
  world.replica->set_damaged(true);
  world.run(Duration::seconds(15));
  const auto transfers = world.protocol->seen<TransferLeadership>();
  ASSERT_FALSE(transfers.empty());
  EXPECT_EQ(transfers.front().to, kPeer);
  EXPECT_EQ(transfers.back().to, kThird);
  world.run(Duration::seconds(30));
  EXPECT_EQ(world.protocol->seen<TransferLeadership>().size(), transfers.size());
  EXPECT_TRUE(world.protocol->seen<protocol::StepDown>().empty());
}

TEST(LeaderHealth, ALogOnlyLeaderTriesAnUnfitVoterThatHasTheData) {
  DriverWorld world({}, nullptr, {}, {.learns_bounds = true});
  world.lead();
  world.raise_version(model::kClusterVersionLogReplicas.value());  // it never learns its bounds
  world.replica->write_out();
  ASSERT_TRUE(world.replica->reload_state());
  world.run();
  world.replica->campaign();
  world.run();
  ASSERT_TRUE(world.replica->is_log_only() && world.replica->leads());
  for (const model::NodeId id : {kPeer, kThird}) {
    world.protocol->configuration_now.voters.push_back({id, {}, "n", "n:1"});
  }
  world.protocol->configuration_now.voters[1].is_log_only = true;
  world.protocol->status_now.peers = {voter(kSelf, 1), voter(kPeer, 1), voter(kThird, 1)};
  world.protocol->status_now.peers[1].unfit = true;
  world.protocol->status_now.peers[2].unfit = true;
  world.run(Duration::seconds(15));
  const auto transfers = world.protocol->seen<TransferLeadership>();
  ASSERT_FALSE(transfers.empty());
  for (const TransferLeadership& transfer : transfers) {
    EXPECT_EQ(transfer.to, kThird);
  }
}

// The transfer would wait forever for a snapshot of the damaged data.
TEST(LeaderHealth, ALeaderWithDamagedDataStepsDownWhenItsTransfereeNeedsASnapshot) {
  DriverWorld world;
  write_something(world);
  world.log.complete(1);
  world.replica->set_damaged(true);
  world.run(Duration::seconds(3));
  EXPECT_TRUE(world.protocol->seen<protocol::StepDown>().empty());
  world.protocol->status_now.first_index = model::LogIndex(32);
  world.run(Duration::seconds(1));
  EXPECT_FALSE(world.protocol->seen<protocol::StepDown>().empty());
}

TEST(LeaderHealth, ANewLeaderFirstHearsHowTheOthersAre) {
  DriverWorld world;
  world.lead();
  for (const model::NodeId id : {kPeer, kThird}) {
    world.protocol->configuration_now.voters.push_back({id, {}, "n", "n:1"});
  }
  world.protocol->status_now.peers = {voter(kSelf, 1), voter(kPeer, 1), voter(kThird, 1)};
  world.replica->set_damaged(true);
  world.run(Duration::milliseconds(150));
  EXPECT_TRUE(world.protocol->seen<TransferLeadership>().empty());
  world.protocol->status_now.peers[1].unfit = true;
  world.run(Duration::milliseconds(500));
  ASSERT_FALSE(world.protocol->seen<TransferLeadership>().empty());
  EXPECT_EQ(world.protocol->seen<TransferLeadership>()[0].to, kThird);
}

TEST(LeaderHealth, ADamagedReplicaIsNotReadWhileThereIsALeader) {
  DriverWorld world;
  write_something(world);
  world.replica->set_damaged(true);
  world.replica->step_down();
  world.run();
  TestRead read;
  const std::string command = get_command("k");
  read.command = base::Buffer::copy(command);
  read.kind = ReadKind::stale;
  world.replica->read(read);
  world.run();
  ASSERT_TRUE(read.error.has_value());
  EXPECT_EQ(read.error->code, base::ErrorCode::not_leader);
}

}  // namespace
}  // namespace ostraka::replica::testing
