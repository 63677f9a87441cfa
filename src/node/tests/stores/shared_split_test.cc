// Tests the split of a shard in shared storage, whose child opens only after a checkpoint.
#include "node/tests/stores/stores_world_test.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

using SharedSplitTest = StoresWorld;

// Until the parent has reloaded, its bounds leave room for a new, empty replica of the child. That
// replica would wait for a snapshot forever, because the shard has no other replica.
TEST_F(SharedSplitTest, TheOnlyReplicaOfAChildSurvivesAFailedCheckpoint) {
  for (std::size_t i = 0; i < 3; ++i) {
    machines_[i]->job_latency = [](unsigned lane) {
      return lane == engine_memory::Options().lane ? Duration::milliseconds(100) : Duration();
    };
    Options options = member();
    options.store.housekeeping_interval = Duration::seconds(9);  // delays the reload
    boot(i, std::move(options));
  }
  ASSERT_TRUE(run_until([this] {
    return leader().has_value() && replica(0)->cluster_version() == model::kClusterVersionNewest;
  }));
  wait(1);
  create_shared(3600, R"(,"replicas":1,"split_at":["key3","key6"])");
  const std::size_t controller = *leader();
  Machine& victim = *machines_[(controller + 1) % 3];
  store::Store& store = *victim.node->store();
  ASSERT_EQ(store.stored_keyspace_shards().size(), 1U);
  const model::ShardId parent = store.stored_keyspace_shards().front();
  const auto bounds = [&] { return *store.find(parent)->state_machine().bounds(); };
  const std::string at = bounds().lower + "a";
  const auto epoch = store.status().engine.epoch;

  order("shard/split", R"({"shard":)" + std::to_string(parent.value()) + R"(,"at":")" + at + "\"}");
  ASSERT_TRUE(run_until([&] { return bounds().upper == at; }));
  victim.disk->set_capacity(0);
  ASSERT_TRUE(run_until([&] { return store.status().engine.write_stalled; }));
  victim.disk->set_capacity(sim_ports::SimDisk::kUnlimited);
  ASSERT_TRUE(run_until([&] { return store.status().engine.epoch > epoch; }));
  wait(1);
  ASSERT_EQ(bounds().upper, at);
  // A changed directory makes each node look for missing replicas.
  ASSERT_THAT(post(controller, "keyspace/alter", R"({"name":"shared","spread":["zone"]})"),
              ::testing::HasSubstr(" 200 "));
  wait(10);
  expect_all(kShared, 1, 2);
}

}  // namespace
}  // namespace ostraka::node::testing
