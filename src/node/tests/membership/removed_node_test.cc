// Tests that a removed node rejects all clients, and that operators are warned when a removal may
// lose writes.
#include "node/tests/fixtures/leaderless_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::Each;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class RemovedNode : public LeaderlessWorldTest {
 protected:
  static constexpr const char* kOneReplica = R"(,"read_quorum":1,"write_quorum":1)";

  void drain(const std::string& name) {
    ASSERT_THAT(post(0, "node/change", R"({"name":")" + name + R"(","draining":true})"),
                HasSubstr(" 200 "));
    ASSERT_TRUE(run_until([&] {
      wait(Duration::milliseconds(200));
      return ask(0, "GET", "nodes").contains(R"("name":")" + name + R"(","copies":0)");
    }));
  }
  void remove_member(const std::string& name) {
    ASSERT_THAT(post(0, "member/remove", R"({"name":")" + name + R"("})"), HasSubstr(" 200 "));
  }
  void expect_refusals(std::size_t machine) {
    for (const char* command : {"SET k v", "GET k", "SELECT 23", "READONLY", "SUBSCRIBE c"}) {
      EXPECT_THAT(say(connect(machine), command), StartsWith("-TRYAGAIN this node was removed"));
    }
  }
};

TEST_F(RemovedNode, RefusesEveryCommandAndClosesItsConnections) {
  begin(4, kOneReplica);
  const std::size_t subscriber = connect(3);
  ASSERT_EQ(say(subscriber, "SUBSCRIBE news"), "subscribe news 1");
  drain("n4");
  remove_member("n4");
  wait(Duration::seconds(5));
  EXPECT_TRUE(clients_[3].is_closed());
  EXPECT_TRUE(clients_[subscriber].is_closed());
  expect_refusals(3);
  EXPECT_THAT(get(3, "/ready"), HasSubstr(" 503 "));
  bool has_stopped = false;
  machines_[3]->node->stop([&has_stopped] { has_stopped = true; });
  EXPECT_TRUE(run_until([&has_stopped] { return has_stopped; }));
}

// They can still reach each other, and would form a write quorum of the default keyspace.
TEST_F(RemovedNode, TwoRemovedNodesAcknowledgeNoWrite) {
  begin(5);
  for (const char* name : {"n4", "n5"}) {
    drain(name);
    remove_member(name);
  }
  wait(Duration::seconds(30));
  expect_refusals(3);
  expect_refusals(4);
}

TEST_F(RemovedNode, LearnsOfItsRemovalWhenAPartitionHeals) {
  begin(4, kOneReplica);
  isolate(3);
  wait(Duration::seconds(7));
  remove_member("n4");
  fabric_.heal_all();
  wait(Duration::seconds(10));
  expect_refusals(3);
}

// It may have been removed without knowing, and could then never hand off a hint.
TEST_F(RemovedNode, ADrainedNodeIsNoFallbackReplicaForItsOwnClients) {
  begin(4, kOneReplica);
  drain("n4");
  EXPECT_THAT(pipeline(3, numbered("SET", 0, 10, " v")), Each("OK"));
  isolate(3);
  wait(Duration::seconds(7));
  EXPECT_THAT(pipeline(3, numbered("SET", 0, 10, " lost")), Each(StartsWith("-NOQUORUM")));
}

TEST_F(RemovedNode, TheNodeListNamesKeyspacesWhoseWritesOnlyASilentNodeMayHave) {
  begin(4, kOneReplica);
  EXPECT_THAT(ask(0, "GET", "nodes"), Not(HasSubstr("may_hold_only_copy")));
  isolate(3);
  wait(Duration::seconds(20));
  const std::string nodes = ask(0, "GET", "nodes");
  EXPECT_THAT(nodes, HasSubstr(R"("name":"n4","copies":0)"));
  const std::size_t at = nodes.find(R"("may_hold_only_copy":["carts"])");
  ASSERT_NE(at, std::string::npos) << nodes;
  EXPECT_GT(at, nodes.find(R"("name":"n4")"));
}

}  // namespace
}  // namespace ostraka::node::testing
