// Tests unsafe recovery of a shard that has lost its primary and all in-sync backups.
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;

class PrimaryBackupRecovery : public KeyspacesTest {
 protected:
  static Options one_of_five() {
    Options options = member();
    options.cluster.push_back({.name = "n4", .address = "n4:7"});
    options.cluster.push_back({.name = "n5", .address = "n5:7"});
    return options;
  }

  void begin(const std::string& fields) {
    for (std::size_t i = 0; i < 5; ++i) {
      start(i, one_of_five());
    }
    ASSERT_TRUE(run_until([this] {
      return leader().has_value() && replica(0)->cluster_version() >= model::ClusterVersion(3);
    }));
    create(R"("name":"audit","database":21,"partition":"range",)" + fields);
    ASSERT_TRUE(run_until([this] { return add(0, 21, "k", 0).has_value(); }));
    ASSERT_EQ(add(0, 21, "k", 5), 5);
    wait(1);
  }
  void wait(int seconds) { scheduler_.run_until(scheduler_.now() + Duration::seconds(seconds)); }
  model::ShardRecord record(std::size_t through) {
    return machines_[through]->node->router()->map().directory().shards.back();
  }
  static std::size_t machine_of(model::NodeId node) { return node.value() - 1; }
  std::string recover(std::size_t through, const std::string& fields) {
    return post(through, "shard/recover",
                R"({"shards":[1000000002],"recover":true)" + fields + "}");
  }

  // The shard serves the survivor's data, regains its backups, and is independent of the old
  // primary.
  void expect_recovered(std::size_t survivor, std::size_t old_primary) {
    std::string answer;
    for (int i = 0; i < 10 && !answer.contains("1000000003"); ++i, wait(1)) {
      answer = recover(survivor, R"(,"force":true)");
    }
    ASSERT_THAT(answer, HasSubstr("1000000003"));
    ASSERT_TRUE(run_until([&] { return add(survivor, 21, "k", 0).has_value(); }));
    EXPECT_EQ(add(survivor, 21, "k", 1), 6);
    start(old_primary, one_of_five());
    ASSERT_TRUE(run_until([&] { return machines_[old_primary]->ready; }));
    ASSERT_TRUE(run_until([&] { return add(old_primary, 21, "k", 0).has_value(); }));
    EXPECT_EQ(add(old_primary, 21, "k", 1), 7);
    EXPECT_TRUE(run_until([&] {
      return !record(survivor).primary_config->backups.empty() &&
             machines_[old_primary]->node->store()->find(model::ShardId(1'000'000'002)) == nullptr;
    }));
  }
};

class AloneRecovery : public PrimaryBackupRecovery,
                      public ::testing::WithParamInterface<const char*> {};

TEST_P(AloneRecovery, GoesOnFromTheBackupThatWasLeftOut) {
  begin(GetParam());
  const std::size_t primary = machine_of(record(0).primary_config->primary);
  const std::size_t backup = machine_of(record(0).primary_config->backups.front());
  machines_[backup]->crash();
  ASSERT_TRUE(run_until([&] { return record(primary).primary_config->backups.empty(); }));
  ASSERT_EQ(add(primary, 21, "k", 100), 105);
  EXPECT_THAT(recover(primary, R"(,"force":true)"), HasSubstr("has a leader"));
  machines_[primary]->crash();
  start(backup, one_of_five());
  wait(4);
  EXPECT_THAT(recover(backup, ""), HasSubstr("or use --force"));
  expect_recovered(backup, primary);
}

INSTANTIATE_TEST_SUITE_P(
    PrimaryBackup, AloneRecovery,
    ::testing::Values(R"("replication":"primary-backup","mode":"availability")",
                      R"("replication":"primary-backup","mode":"performance")",
                      R"("replication":"chain","replicas":2)"));

TEST_F(PrimaryBackupRecovery, OfProtectionServesWhenItHasABackupAgain) {
  begin(R"("replication":"primary-backup","replicas":3,"sync":1)");
  const model::ShardRecord before = record(0);
  std::size_t survivor = 0;
  for (const model::ReplicaNode& replica_node : before.replica_nodes) {
    if (before.primary_config->names(replica_node.node)) {
      machines_[machine_of(replica_node.node)]->crash();
    } else {
      survivor = machine_of(replica_node.node);
    }
  }
  expect_recovered(survivor, machine_of(before.primary_config->primary));
}

}  // namespace
}  // namespace ostraka::node::testing
