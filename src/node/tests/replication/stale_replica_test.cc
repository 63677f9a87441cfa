// Tests where a node routes commands when its own replica of the shard is stale.
#include "node/tests/fixtures/redis_world_test.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <utility>

namespace ostraka::node::testing {
namespace {

using StaleReplica = RedisWorldTest;

// Like a removed learner, which receives no messages and never campaigns.
TEST_F(StaleReplica, ThatStillNamesAFormerLeaderMisleadsNoClient) {
  constexpr std::size_t kNew = 3;
  Options joining;
  joining.join = "n1:7";
  start(kNew, std::move(joining));
  model::ShardId shard;
  const auto copy = [&](std::size_t i) { return machines_[i]->node->store()->find(shard); };
  ASSERT_TRUE(run_until([&] {
    shard = pieces(kNew).empty() ? model::ShardId() : pieces(kNew).front();
    return !shard.is_none() && !copy(kNew)->leader().is_none();
  }));
  const auto run_deaf_until = [this](const auto& is_done) {
    return run_until([&] {
      machines_[kNew]->node->store()->set_suspended(true);
      return is_done();
    });
  };
  const model::NodeId former = copy(kNew)->leader();
  const std::uint32_t next = former.value() % 3;
  copy(former.value() - 1)->transfer_leadership(model::NodeId(next + 1), [](const base::Status&) {
  });
  ASSERT_TRUE(run_deaf_until([&] { return copy(next)->leads(); }));
  const std::size_t client = connect(kNew);
  send(client, {"SELECT 17", "MSET a 1 b 1 c 1 d 1"});
  ASSERT_TRUE(run_deaf_until([&] { return clients_[client].answers().size() == 2; }));
  EXPECT_EQ(clients_[client].answers(), Lines(2, "OK"));
  EXPECT_EQ(copy(kNew)->leader(), former);
  EXPECT_TRUE(copy(next)->leads());
}

}  // namespace
}  // namespace ostraka::node::testing
