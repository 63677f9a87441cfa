// Tests showing and altering a keyspace while it serves.
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::node::testing {
namespace {

bool says(const std::string& answer, const std::string& part) {
  return answer.find(part) != std::string::npos;
}

TEST_F(KeyspacesTest, ReplicasFollowTheReplicationFactor) {
  start_cluster();
  create(R"("name":"orders","database":17,"partition":"range","split_at":["key2"])");
  fill(17, 20);
  for (std::size_t i : {3U, 4U}) {
    Options joining = NodeTest::joining("n1:7");
    joining.dead_after = member().dead_after;
    start(i, std::move(joining));
    ASSERT_TRUE(run_until([&] { return machines_[i]->ready; }));
  }
  const auto replicas = [this] {
    std::size_t count = 0;
    for (std::size_t i = 0; i < 5; ++i) {
      count += pieces(i).size();
    }
    return count;
  };
  ASSERT_TRUE(run_until([&] { return replicas() == 6; }));
  const auto alter = [this](const std::string& fields) {
    return post(0, "keyspace/alter", R"({"name":"orders",)" + fields + "}");
  };
  EXPECT_TRUE(says(alter(R"("replicas":2)"), "1, 3 or 5"));
  EXPECT_TRUE(says(alter(R"("database":19)"), "'database' of a keyspace cannot change"));
  EXPECT_TRUE(says(post(0, "keyspace/alter", R"({"name":"other","replicas":3})"), "'other'"));

  EXPECT_TRUE(says(alter(R"("replicas":5)"), R"("replicas":5)"));
  EXPECT_TRUE(run_until([&] { return replicas() == 10; }, Duration::seconds(60))) << replicas();
  expect_filled(4, 17, 20);
  EXPECT_TRUE(says(alter(R"("replicas":1)"), R"("replicas":1)"));
  EXPECT_TRUE(run_until([&] { return replicas() == 2; }, Duration::seconds(60))) << replicas();
  expect_filled(3, 17, 20);
}

TEST_F(KeyspacesTest, ADryRunComparesTheGuaranteesAndChangesNothing) {
  start_cluster();
  create(R"("name":"orders","database":17,"partition":"range")");
  const auto dry_run = [this](const std::string& fields) {
    return post(0, "keyspace/alter", R"({"dry_run":true,)" + fields + "}");
  };
  const auto show = [this](const std::string& name) {
    return post(0, "keyspace/show", R"({"name":")" + name + R"("})");
  };
  const std::string fewer = dry_run(R"("name":"orders","replicas":1,"maxmemory":1000000)");
  EXPECT_TRUE(says(fewer, "2 of 3 replicas have it on disk")) << fewer;
  EXPECT_TRUE(says(fewer, "the only replica has it on disk"));
  EXPECT_TRUE(says(fewer, R"("weakens":["a write is acknowledged with 1 replica instead of 2"])"));
  EXPECT_TRUE(says(fewer, R"("needs_confirmation":false)"));
  EXPECT_TRUE(says(show("orders"), R"("replicas":3)"));
  EXPECT_FALSE(says(show("orders"), "maxmemory"));

  EXPECT_TRUE(says(dry_run(R"("name":"0","history_ms":60000)"), R"("weakens":[])"));
  const std::string chain = dry_run(R"("name":"0","partition":"slots","replication":"chain")");
  EXPECT_TRUE(says(chain, "while replicas are down")) << chain;
  EXPECT_TRUE(says(chain, R"("needs_confirmation":false)"));
  EXPECT_TRUE(says(show("0"), R"("partition":"whole","history_ms":0)")) << show("0");

  EXPECT_TRUE(says(dry_run(R"("name":"orders","replicas":2)"), "1, 3 or 5"));
  EXPECT_TRUE(says(post(0, "keyspace/alter", R"({"name":"orders","replicas":1,"dry_run":1})"),
                   "'dry_run' must be true or false"));
  EXPECT_TRUE(says(post(0, "keyspace/create", R"({"name":"a","database":18,"dry_run":true})"),
                   "'dry_run' is no field"));
}

TEST_F(KeyspacesTest, WhatIsWrongWithAKeyspaceIsSaid) {
  start_cluster();
  create(R"("name":"orders","database":17,"partition":"range")");
  const auto show = [this] { return post(0, "keyspace/show", R"({"name":"orders"})"); };
  ASSERT_TRUE(run_until([&] { return says(show(), R"("troubles":[])"); })) << show();
  machines_[2]->crash();
  EXPECT_TRUE(run_until([&] { return says(show(), "a replica is missing: n3 does not answer"); }))
      << show();
  EXPECT_TRUE(says(post(0, "keyspace/alter", R"({"name":"orders","replicas":5})"),
                   "orders: 5 replicas are wanted, there are 3 nodes for them"));
  EXPECT_TRUE(says(post(0, "keyspace/show", R"({"name":"x"})"), "'x'"));
}

// The dead node's shards elect new leaders, so it appears to lead too few. The controller must not
// transfer any leadership to it.
TEST_F(KeyspacesTest, WhoHasJustDiedIsNotAskedToLead) {
  start_cluster();
  create(R"("name":"orders","database":18,"partition":"slots","shards":12)");
  run_until([] { return false; }, Duration::seconds(3));
  const std::size_t lost = *leader();
  const std::string asked =
      "node " + std::to_string(machines_[lost]->node->id().value()) + " leads (to spread";
  const auto count = [&] {
    std::size_t lines = 0;
    for (std::size_t i = 0; i < 3; ++i) {
      lines += i == lost ? 0 : machines_[i]->log.count(asked);
    }
    return lines;
  };
  const std::size_t before = count();
  machines_[lost]->crash();
  run_until([] { return false; }, Duration::seconds(8));
  EXPECT_EQ(count(), before);
}

}  // namespace
}  // namespace ostraka::node::testing
