// Tests when checkpoints are written to a store, and when they are deleted.
#include "cluster/shared_storage/checkpoint.h"
#include "node/tests/stores/stores_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <vector>

namespace ostraka::node::testing {
namespace {

class StoreCheckpoints : public StoresWorld {
 protected:
  std::vector<cluster::Checkpoint> checkpoints() {
    std::vector<cluster::Checkpoint> found;
    for (const auto& [key, data] : old_->objects()) {
      if (key.contains("/checkpoints/")) {
        found.push_back(cluster::decode_checkpoint(data).value());
      }
    }
    std::ranges::sort(found, {}, &cluster::Checkpoint::index);
    return found;
  }
  replica::Replica& shard() { return *machines_[0]->node->store()->find(pieces(0).front()); }
  std::int64_t age_ms() {
    const std::string text = status();
    return nlohmann::json::parse(text.substr(text.find('{'))).value("checkpoint_age_ms", -1);
  }
};

TEST_F(StoreCheckpoints, AFlushIsFollowedByTheStateBeforeItsEntries) {
  collect_every_ = Duration::seconds(600);
  boot_cluster(1);
  create_shared(0);
  const std::vector<cluster::Checkpoint> found = checkpoints();
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].index + 2, shard().applied());
  EXPECT_EQ(found[0].term, shard().state_machine().applied_term());
  EXPECT_EQ(found[0].sequence, 0U);
  EXPECT_EQ(found[0].tables.size(), tables_in(*old_).size());
  EXPECT_EQ(found[0].keyspace.name, "shared");
}

TEST_F(StoreCheckpoints, AnIdleShardKeepsOneThatFollowsItsSettings) {
  boot_cluster(1);
  create_shared(0);
  wait(100);
  ASSERT_EQ(checkpoints().size(), 1U);
  const cluster::Checkpoint idle = checkpoints()[0];
  EXPECT_EQ(idle.index, shard().applied());
  EXPECT_EQ(age_ms(), 0);
  wait(30);
  EXPECT_EQ(checkpoints().at(0).taken, idle.taken);
  order("keyspace/alter", R"({"name":"shared","split_ops":77})");
  wait(10);
  ASSERT_EQ(checkpoints().size(), 1U);
  EXPECT_EQ(checkpoints()[0].keyspace.split_ops, 77U);
  order("keyspace/drop", R"({"name":"shared"})");
  wait(5);
  EXPECT_TRUE(checkpoints().empty());
}

TEST_F(StoreCheckpoints, StatusShowsTheAgeDuringAnOutage) {
  boot_cluster(1);
  EXPECT_EQ(age_ms(), -1);
  create_shared(0);
  set_outage(true);
  ASSERT_EQ(add(0, kShared, "key0", 1), 2);
  wait(40);
  EXPECT_GE(age_ms(), 39'000);
  set_outage(false);
  wait(10);
  EXPECT_LE(age_ms(), 10'000);
}

}  // namespace
}  // namespace ostraka::node::testing
