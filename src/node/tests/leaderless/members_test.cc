// Tests that nodes join and leave the ring of a leaderless keyspace without data loss.
#include "node/tests/fixtures/leaderless_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::Each;
using ::testing::HasSubstr;

class LeaderlessMembers : public LeaderlessWorldTest {
 protected:
  // Waits until the ring has this many owners and no node is joining or leaving.
  [[nodiscard]] bool settles_with(std::size_t owners) {
    return run_until([&] {
      wait(Duration::milliseconds(200));
      const std::string shown = post(1, "keyspace/show", R"({"name":"carts"})");
      std::size_t found = 0;
      for (std::size_t at = 0; (at = shown.find(R"("owner")", at)) != std::string::npos; ++at) {
        ++found;
      }
      return found == owners && shown.contains(R"("changing":false)");
    });
  }
};

TEST_F(LeaderlessMembers, SoleReplicasMoveToAJoiningNodeAndLeaveADrainedNode) {
  begin(3, R"(,"replicas":1)");
  ASSERT_THAT(pipeline(0, numbered("INCR", 0, 100)), Each("1"));
  start(3, joining("n1:7", "n4:7"));
  int rounds = 1;
  const auto count_on = [&] {
    EXPECT_THAT(pipeline(1, numbered("INCR", 0, 100)), Each(std::to_string(++rounds)));
    wait(Duration::milliseconds(50));
  };
  ASSERT_TRUE(run_until([&] {
    count_on();
    return machines_[3]->ready && partitions_held(3) > 0 &&
           !service(3).status().keyspaces.at(0).is_changing;
  }));
  ASSERT_TRUE(settles_with(4));
  EXPECT_THAT(post(1, "member/remove", R"({"name":"n3"})"), HasSubstr("leaderless keyspace carts"));
  ASSERT_THAT(post(1, "node/change", R"({"name":"n3","draining":true})"), HasSubstr(" 200 "));
  ASSERT_TRUE(run_until([&] {
    count_on();
    return ask(1, "GET", "nodes").contains(R"("name":"n3","copies":0)");
  }));
  EXPECT_EQ(partitions_held(2), 0U);
  lose_power(2);
  count_on();
}

TEST_F(LeaderlessMembers, ANodeDeclaredDeadIsReReplicatedAndBringsItsOwnWritesBack) {
  begin(4);
  ASSERT_THAT(pipeline(0, numbered("INCR", 0, 50)), Each("1"));
  ASSERT_TRUE(converges());
  isolate(2);
  wait(Duration::seconds(7));
  ASSERT_EQ(say(2, "OSTRAKA.CONSISTENCY one"), "OK");
  ASSERT_THAT(pipeline(2, numbered("INCR", 0, 50)), Each(::testing::AnyOf("1", "2")));
  ASSERT_TRUE(settles_with(3));
  ASSERT_EQ(say(0, "OSTRAKA.CONSISTENCY all"), "OK");
  EXPECT_THAT(pipeline(0, numbered("INCR", 0, 50)), Each("2"));
  fabric_.heal_all();
  ASSERT_TRUE(settles_with(4));
  ASSERT_TRUE(converges());
  EXPECT_THAT(pipeline(0, numbered("GET", 0, 50)), Each("3"));
}

TEST_F(LeaderlessMembers, TheReplicationFactorChanges) {
  begin(3, R"(,"replicas":1)");
  ASSERT_THAT(pipeline(0, numbered("SET", 0, 50, " v")), Each("OK"));
  ASSERT_THAT(post(1, "keyspace/alter", R"({"name":"carts","replicas":3})"), HasSubstr(" 200 "));
  wait(Duration::seconds(1));
  ASSERT_TRUE(settles_with(3));
  wait(Duration::seconds(1));
  lose_power(0);
  lose_power(1);
  EXPECT_THAT(pipeline(2, numbered("GET", 0, 50)), Each("v"));
}

TEST_F(LeaderlessMembers, QuorumsThatTheNodesCannotGiveAreRefusedAtOnce) {
  begin(3);
  EXPECT_THAT(post(1, "keyspace/create",
                   R"({"name":"b","database":24,"replication":"leaderless","replicas":5,)"
                   R"("write_quorum":4})"),
              HasSubstr("there are 3 nodes"));
}

}  // namespace
}  // namespace ostraka::node::testing
