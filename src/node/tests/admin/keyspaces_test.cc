// Tests sharded keyspaces on whole nodes: creation, writes through every node, spreading, moves,
// re-replication and dropping.
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

// Entries of a newer version may appear in a shard's log only after the entry that raises it.
TEST_F(KeyspacesTest, ShardsFollowTheClusterVersion) {
  const auto all_are_at = [this](model::ClusterVersion version, std::size_t replicas) {
    for (std::size_t i = 0; i < 3; ++i) {
      for (const model::ShardId shard : pieces(i)) {
        replicas -= machines_[i]->node->store()->find(shard)->cluster_version() == version ? 1 : 0;
      }
    }
    return replicas == 0;
  };
  start_cluster();
  create(std::string(kSessions) + R"(,"shards":3)");
  ASSERT_TRUE(run_until([&] { return all_are_at(model::kClusterVersionNewest, 9); }));
  const model::ClusterVersion later(model::kClusterVersionNewest.value() + 1);
  for (std::size_t i = 0; i < 3; ++i) {
    machines_[i]->crash();
  }
  for (std::size_t i = 0; i < 3; ++i) {
    Options options = member();
    options.version_known = later;
    options.raise_version_after = Duration();
    start(i, std::move(options));
  }
  EXPECT_TRUE(run_until([&] { return all_are_at(later, 9); }));
  // Created after the upgrade.
  create(R"("name":"more","database":19,"partition":"slots","shards":1)");
  EXPECT_TRUE(run_until([&] { return all_are_at(later, 12); }));
}

TEST_F(KeyspacesTest, ShardsAreSpreadAndServedThroughEveryNode) {
  start_cluster();
  create(kSessions);
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(pieces(i).size(), 6U);
    EXPECT_EQ(led(i), 2U) << "n" << i + 1;
  }
  fill(18, 30);
  for (std::size_t i = 0; i < 3; ++i) {
    expect_filled(i, 18, 30);
  }
  const std::string listed = ask(2, "GET", "keyspaces");
  EXPECT_NE(listed.find(R"("name":"sessions","database":18,"partition":"slots")"),
            std::string::npos)
      << listed;
  EXPECT_NE(ask(0, "GET", "shards").find("slots 0-2729"), std::string::npos);
}

TEST_F(KeyspacesTest, ShardsThatQuiesceWakeWhenTheyAreUsedOrTheirLeaderIsLost) {
  start_cluster();
  create(kSessions);
  fill(18, 12);
  const auto quiesced = [this](std::size_t index) {
    const std::vector<model::ShardId> shards = pieces(index);
    return std::ranges::all_of(shards, [&](model::ShardId shard) {
      return machines_[index]->node->store()->find(shard)->quiesced();
    });
  };
  ASSERT_TRUE(
      run_until([&] { return quiesced(0) && quiesced(1) && quiesced(2); }, Duration::seconds(60)));
  expect_filled(1, 18, 12);
  ASSERT_TRUE(
      run_until([&] { return quiesced(0) && quiesced(1) && quiesced(2); }, Duration::seconds(60)));
  machines_[2]->crash();
  EXPECT_TRUE(run_until([this] { return led(0) + led(1) == 6; }, Duration::seconds(10)));
  expect_filled(0, 18, 12);
}

// Otherwise thousands of new shards would keep the nodes busy for nothing.
TEST_F(KeyspacesTest, ShardsThatNobodyHasUsedYetQuiesceAtOnce) {
  start_cluster();
  create(std::string(kSessions) + R"(,"shards":70)");  // more than one batch
  const auto all_quiesced = [this] {
    for (std::size_t i = 0; i < 3; ++i) {
      const std::vector<model::ShardId> shards = pieces(i);
      const auto quiesce_count = [&](model::ShardId shard) {
        return machines_[i]->node->store()->find(shard)->quiesced();
      };
      if (shards.size() != 70 || !std::ranges::all_of(shards, quiesce_count)) {
        return false;
      }
    }
    return true;
  };
  EXPECT_TRUE(run_until(all_quiesced, Duration::seconds(3)));
  fill(18, 30);
}

TEST_F(KeyspacesTest, ARestartFindsItsShardsAgain) {
  start_cluster();
  create(kSessions);
  fill(18, 20);
  for (const auto& machine : machines_) {
    if (machine->node != nullptr) {
      machine->crash();
    }
  }
  for (std::size_t i = 0; i < 3; ++i) {
    start(i, member());
    EXPECT_EQ(pieces(i).size(), 6U);
  }
  ASSERT_TRUE(run_until([this] { return add(0, 18, "key0", 0) == 1; }));
  expect_filled(1, 18, 20);
}

TEST_F(KeyspacesTest, AJoiningNodeTakesItsShareAndALostNodeIsReReplicated) {
  start_cluster();
  create(std::string(kSessions) + R"(,"shards":12)");
  fill(18, 40);
  Options joining = NodeTest::joining("n1:7");
  joining.dead_after = member().dead_after;
  start(3, std::move(joining));
  EXPECT_TRUE(
      run_until([this] { return pieces(3).size() == 9 && led(3) == 3; }, Duration::seconds(120)))
      << pieces(3).size() << " copies, leads " << led(3);
  // Snapshots, not logs from the first entry: the log of a split shard has commands on keys that
  // another local replica now owns.
  EXPECT_TRUE(
      run_until([this] { return machines_[3]->node->store()->status().snapshots_installed >= 9; },
                Duration::seconds(60)));
  expect_filled(3, 18, 40);

  machines_[1]->crash();
  EXPECT_TRUE(run_until(
      [this] { return pieces(0).size() == 12 && pieces(2).size() == 12 && pieces(3).size() == 12; },
      Duration::seconds(120)));
  expect_filled(3, 18, 40);
}

TEST_F(KeyspacesTest, AShardIsSplitWhileItIsWritten) {
  start_cluster();
  create(R"("name":"orders","database":17,"partition":"range")");
  fill(17, 30);
  ASSERT_EQ(pieces(0).size(), 1U);
  const std::string answer = post(0, "shard/split", R"({"shard":2,"at":"key2"})");
  ASSERT_NE(answer.find(" 200 "), std::string::npos) << answer;
  for (int i = 30; i < 60; ++i) {
    const std::string key = "key" + std::to_string(i);
    ASSERT_EQ(add(static_cast<std::size_t>(i) % 3, 17, key, i + 1), i + 1)
        << key << ": " << base::name_of(last_error_);
  }
  EXPECT_TRUE(run_until(
      [this] { return pieces(0).size() == 2 && pieces(1).size() == 2 && pieces(2).size() == 2; }));
  expect_filled(1, 17, 60);
  EXPECT_NE(ask(2, "GET", "shards").find("[key2, end)"), std::string::npos);
  // Both shards are intact after all nodes restart.
  for (std::size_t i = 0; i < 3; ++i) {
    machines_[i]->crash();
  }
  for (std::size_t i = 0; i < 3; ++i) {
    start(i, member());
  }
  ASSERT_TRUE(run_until([this] { return add(0, 17, "key0", 0) == 1; }));
  expect_filled(2, 17, 60);
  EXPECT_NE(post(0, "shard/split", R"({"shard":2,"at":"key2"})").find(" 400 "), std::string::npos);
}

// Before the first checkpoint, a child's replica has only a log. The parent's replay recreates its
// state, even if the parent cannot reach its leader.
TEST_F(KeyspacesTest, AfterARestartWhatWasSplitOffComesWithItsParent) {
  start_cluster();
  create(R"("name":"orders","database":17,"partition":"range")");
  fill(17, 5);
  const std::size_t meta_shard = *leader();
  const std::size_t leads = (meta_shard + 1) % 3;
  const std::size_t restarted = (meta_shard + 2) % 3;
  const auto parent = [this](std::size_t i) {
    return machines_[i]->node->store()->find(model::ShardId(2));
  };
  ASSERT_TRUE(run_until([&] {
    for (std::size_t i = 0; i < 3; ++i) {
      if (parent(i)->leads() && i != leads) {
        parent(i)->transfer_leadership(machines_[leads]->node->id(), [](const base::Status&) {});
      }
    }
    return parent(leads)->leads();
  }));
  EXPECT_NE(post(0, "shard/split", R"({"shard":2,"at":"key2"})").find(" 200 "), std::string::npos);
  ASSERT_TRUE(run_until([&] { return pieces(restarted).size() == 2; }));
  ASSERT_EQ(add(meta_shard, 17, "key4", 10), 15);
  machines_[restarted]->crash();
  fabric_.partition(machines_[restarted]->name, machines_[leads]->name);
  start(restarted, member());
  run_until([] { return false; }, Duration::seconds(3));
  fabric_.heal_all();
  EXPECT_TRUE(run_until([&] { return pieces(restarted).size() == 2; }));
  run_until([] { return false; }, Duration::seconds(1));
  EXPECT_FALSE(machines_[restarted]->fatal.has_value()) << machines_[restarted]->fatal->to_string();
  EXPECT_EQ(add(restarted, 17, "key4", 0), 15);
}

TEST_F(KeyspacesTest, ADroppedKeyspaceLeavesNothing) {
  start_cluster();
  create(kSessions);
  fill(18, 5);
  EXPECT_NE(post(0, "keyspace/drop", R"({"name":"other"})").find(" 404 "), std::string::npos);
  EXPECT_NE(post(0, "keyspace/drop", R"({"name":"sessions"})").find(" 200 "), std::string::npos);
  EXPECT_TRUE(run_until([this] {
    return pieces(0).empty() && pieces(1).empty() && pieces(2).empty() &&
           machines_[0]->node->store()->stored_keyspace_shards().empty();
  }));
  EXPECT_FALSE(machines_[0]->node->router()->database(18).has_value());
  // The database number is free again, and no data of the old keyspace reappears.
  create(kSessions);
  EXPECT_EQ(add(0, 18, "key0", 0), 0);
}

TEST_F(KeyspacesTest, TheDataIsScannedThoughReplicasAreDeletedMeanwhile) {
  start_cluster();
  create(kSessions);
  fill(18, 20);
  machines_[0]->crash();  // the next pass finds all of them
  start(0, member());
  const auto scrub = [this] { return machines_[0]->node->store()->status().scrub; };
  ASSERT_TRUE(run_until([&] { return scrub().pass_bytes > 0; }));
  ASSERT_EQ(scrub().passes, 0U);
  EXPECT_NE(post(0, "keyspace/drop", R"({"name":"sessions"})").find(" 200 "), std::string::npos);
  EXPECT_TRUE(run_until([&] { return scrub().passes == 1; }));
}

TEST_F(KeyspacesTest, WhatIsWrongIsRefused) {
  start_cluster();
  create(kSessions);
  const auto refused = [this](const std::string& fields) {
    return post(0, "keyspace/create", "{" + fields + "}");
  };
  EXPECT_NE(refused(kSessions).find("already_exists"), std::string::npos);
  EXPECT_NE(refused(R"("name":"a","database":3,"partition":"slots")").find(" 400 "),
            std::string::npos);
}

}  // namespace
}  // namespace ostraka::node::testing
