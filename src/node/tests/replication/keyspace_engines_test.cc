// Tests keyspaces that choose their own consensus engine.
#include "node/tests/fixtures/regions_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;

class KeyspaceEngines : public RegionsTest, public ::testing::WithParamInterface<std::string> {};

TEST_P(KeyspaceEngines, KeepsItsEngineThroughSplitMoveMergeAndRestart) {
  begin("abcd", 2);
  use_keyspace(R"("partition":"range","engine":")" + GetParam() + "\"");
  ASSERT_EQ(say(0, "MSET a 1 z 2"), "OK");
  EXPECT_THAT(say(0, "OSTRAKA.LAST"), HasSubstr("engine " + GetParam()));
  const std::string shard = std::to_string(directory().shards.front().id.value());
  order("shard/split", R"({"shard":)" + shard + R"(,"at":"m"})");
  ASSERT_TRUE(run_until([this] { return directory().shards.size() == 2; }));
  for (const model::ShardRecord& each : directory().shards) {
    EXPECT_EQ(model::chosen_engine_of(each.id), directory().keyspaces.front().engine);
  }
  const std::size_t holder = pieces(3).empty() ? 2 : 3;
  order("node/change", R"({"draining":true,"name":")" + machines_[holder]->name + "\"}");
  ASSERT_TRUE(run_until([&] { return pieces(holder).empty(); }, Duration::seconds(60)));
  order("shard/merge", R"({"shard":)" + shard + "}");
  ASSERT_TRUE(run_until([this] { return directory().shards.size() == 1; }, Duration::seconds(60)));
  for (std::size_t i = 0; i < 4; ++i) {
    lose_power(i);
    start(i, options_of(i));
  }
  const std::size_t client = connect(0);
  EXPECT_TRUE(run_until(
      [&] { return say(client, "SELECT 17") == "OK" && say(client, "MGET a z") == "1 2"; }));
}

INSTANTIATE_TEST_SUITE_P(Engines, KeyspaceEngines, ::testing::Values("multi-paxos", "zab"));

}  // namespace
}  // namespace ostraka::node::testing
