// Tests cluster version upgrades on whole nodes.
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace ostraka::node {
namespace {

using model::ClusterVersion;

class VersionOfACluster : public testing::NodeTest {
 protected:
  void start_all(ClusterVersion known) {
    for (std::size_t i = 0; i < 3; ++i) {
      Options options = member();
      options.version_known = known;
      start(i, std::move(options));
    }
    ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  }
  void stop_all() {
    for (std::size_t i = 0; i < 3; ++i) {
      machines_[i]->crash();
    }
  }
  bool is_raised() { return replica(0)->cluster_version() > model::kClusterVersionFirst; }
};

TEST_F(VersionOfACluster, IsTheNewestBeforeItsFirstCommand) {
  start_all(model::kClusterVersionNewest);
  testing::Machine& machine = *machines_[*leader()];
  const auto session = machine.node->router()->open_session();
  const auto call = increment(*session, machine, "k");
  ASSERT_TRUE(run_until([&call] { return call->done; }));
  EXPECT_TRUE(call->ok);
  EXPECT_EQ(replica(*leader())->cluster_version(), model::kClusterVersionNewest);
}

TEST_F(VersionOfACluster, IsTheNewestAlsoWhenOneOfItsFirstMembersIsGoneByThen) {
  start_all(model::kClusterVersionNewest);
  const std::size_t leads = *leader();
  machines_[(leads + 1) % 3]->crash();
  EXPECT_TRUE(run_until(
      [this, leads] { return replica(leads)->cluster_version() == model::kClusterVersionNewest; }));
}

TEST_F(VersionOfACluster, IsTheNewestAlsoWhenItsFirstTimestampsWereInterrupted) {
  for (std::size_t i = 0; i < 3; ++i) {
    start(i);
  }
  ASSERT_TRUE(run_until([this] { return replica(0) != nullptr; }));
  ASSERT_FALSE(is_raised());
  stop_all();
  start_all(model::kClusterVersionNewest);
  EXPECT_TRUE(run_until([this] { return is_raised(); }));
}

TEST_F(VersionOfACluster, WaitsWhenAnOlderReleaseCouldComeBack) {
  start_all(model::kClusterVersionFirst);
  stop_all();
  start_all(model::kClusterVersionNewest);
  EXPECT_FALSE(run_until([this] { return is_raised(); }, base::Duration::seconds(60)));
}

class UpgradeOfKeyspaces : public testing::KeyspacesTest {
 protected:
  static constexpr ClusterVersion kReleased{3};
  static constexpr std::size_t kReplicas = 18;  // three keyspaces, two shards, three nodes

  void start_knowing(std::size_t index, ClusterVersion known) {
    Options options = member();
    options.version_known = known;
    options.raise_version_after = base::Duration::seconds(60);
    start(index, std::move(options));
  }
  std::size_t replicas_at(ClusterVersion version) {
    std::size_t count = 0;
    for (std::size_t i = 0; i < 3; ++i) {
      for (const model::ShardId shard : pieces(i)) {
        count += machines_[i]->node->store()->find(shard)->cluster_version() == version ? 1 : 0;
      }
    }
    return count;
  }
  void expect_all_served() {
    for (const std::uint32_t database : {17U, 18U, 19U}) {
      expect_filled(database % 3, database, 10);
    }
  }
};

TEST_F(UpgradeOfKeyspaces, UpgradesConsensusAndPrimaryBackupShardsOnlyAfterTheWait) {
  const auto pass = [this](int seconds) {
    run_until([] { return false; }, base::Duration::seconds(seconds));
  };
  for (std::size_t i = 0; i < 3; ++i) {
    start_knowing(i, kReleased);
  }
  ASSERT_TRUE(run_until([this] {
    return leader().has_value() && replica(*leader())->cluster_version() == kReleased;
  }));
  create(R"("name":"elected","database":17,"shards":2)");
  create(R"("name":"mirrored","database":18,"shards":2,"replication":"primary-backup",)"
         R"("replicas":3)");
  create(R"("name":"chained","database":19,"shards":2,"replication":"chain")");
  ASSERT_TRUE(run_until([this] { return replicas_at(kReleased) == kReplicas; }));
  for (const std::uint32_t database : {17U, 18U, 19U}) {
    fill(database, 10);
  }

  for (std::size_t i = 0; i < 3; ++i) {
    machines_[i]->crash();
    start_knowing(i, model::kClusterVersionNewest);
    pass(10);
    expect_all_served();
    EXPECT_EQ(replica(i)->cluster_version(), kReleased);
    EXPECT_EQ(replicas_at(kReleased), kReplicas);
  }

  // The shards are idle, so those with a leader are quiesced when the version is raised.
  EXPECT_TRUE(run_until([this] { return replicas_at(model::kClusterVersionNewest) == kReplicas; },
                        base::Duration::seconds(90)));
  expect_all_served();
}

}  // namespace
}  // namespace ostraka::node
