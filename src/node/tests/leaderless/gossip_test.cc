// Tests how whole nodes use SWIM: which peers they ask, what operators see, and what waits for a
// stable period.
#include "node/tests/fixtures/leaderless_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::Each;
using ::testing::HasSubstr;

class LeaderlessGossip : public LeaderlessWorldTest {
 protected:
  model::NodeId id_of(std::size_t index) {
    return std::ranges::find(machines_[0]->node->store()->members(), machines_[index]->name,
                             &model::Member::name)
        ->id;
  }
  [[nodiscard]] bool comes_to_believe(std::size_t index, model::NodeId node, const char* state) {
    return run_until([&] { return service(index).gossip_of(node) == state; },
                     Duration::seconds(10));
  }
};

TEST_F(LeaderlessGossip, ALostNodeIsSuspectThenDeadAndAliveWhenItIsBack) {
  begin(3);
  const model::NodeId lost = id_of(2);
  lose_power(2);
  EXPECT_TRUE(comes_to_believe(0, lost, "suspect"));
  EXPECT_TRUE(comes_to_believe(0, lost, "dead"));
  EXPECT_THAT(post(0, "keyspace/show", R"({"name":"carts"})"), HasSubstr(R"("gossip":"dead")"));
  EXPECT_THAT(post(0, "keyspace/show", R"({"name":"carts"})"), HasSubstr("n3 does not answer"));
  EXPECT_EQ(service(0).status().members.at("alive"), 2U);
  EXPECT_EQ(service(0).status().members.at("dead"), 1U);
  start(2);
  EXPECT_TRUE(comes_to_believe(0, lost, "alive"));
}

TEST_F(LeaderlessGossip, TombstonesWaitWhileTheClocksAreFarApart) {
  follows_wrong_clocks_ = true;
  begin(3);
  ASSERT_THAT(pipeline(1, numbered("SET", 0, 20, " v")), Each("OK"));
  ASSERT_THAT(pipeline(1, numbered("DEL", 0, 20)), Each("1"));
  ASSERT_TRUE(converges());
  machines_[2]->clock.jump_wall(Duration::seconds(1860));
  wait(Duration::seconds(70));
  EXPECT_EQ(counted(&leaderless::Counters::collected), 0U);
  machines_[2]->clock.jump_wall(Duration::seconds(-120));
  wait(Duration::seconds(70));
  EXPECT_GT(counted(&leaderless::Counters::collected), 0U);
}

TEST_F(LeaderlessGossip, ANodeThatOnlyOthersReachIsAliveButNotAsked) {
  begin(3);
  fabric_.partition_one_way("n1", "n3");
  ASSERT_EQ(say(0, "SET key v"), "OK");
  EXPECT_TRUE(run_until([&] { return !service(0).is_live(id_of(2)); }, Duration::seconds(1)));
  EXPECT_FALSE(
      run_until([&] { return service(0).gossip_of(id_of(2)) != "alive"; }, Duration::seconds(10)));
  EXPECT_TRUE(service(1).is_live(id_of(2)));
}

TEST_F(LeaderlessGossip, OneSilentReplicaCostsNoTimeAndIsSoonSkippedByAll) {
  begin(5, R"(,"replicas":5,"read_quorum":2,"write_quorum":2)");
  isolate(4);
  const base::Instant cut = scheduler_.now();
  ASSERT_THAT(pipeline(0, numbered("INCR", 0, 20)), Each("1"));
  EXPECT_LT(scheduler_.now() - cut, Duration::milliseconds(50));
  // Also on nodes that sent it no request, and before its connections time out.
  wait(Duration::milliseconds(2'500));
  for (std::size_t i = 0; i < 4; ++i) {
    EXPECT_FALSE(service(i).is_live(id_of(4))) << i;
  }
}

TEST_F(LeaderlessGossip, TombstonesWaitForAMemberThatIsOnlyHeardOf) {
  begin(3);
  ASSERT_THAT(pipeline(1, numbered("SET", 0, 20, " v")), Each("OK"));
  ASSERT_THAT(pipeline(1, numbered("DEL", 0, 20)), Each("1"));
  ASSERT_TRUE(converges());
  wait(Duration::seconds(25));  // checked, and within their grace period
  fabric_.partition("n1", "n3");
  wait(Duration::seconds(45));
  EXPECT_EQ(service(0).gossip_of(id_of(2)), "alive");
  // Only n2 reaches all nodes, so it collects the tombstones for which it is the first owner.
  EXPECT_GT(counted(&leaderless::Counters::collected), 0U);
  EXPECT_GT(partitions_held(0), 0U);
}

}  // namespace
}  // namespace ostraka::node::testing
