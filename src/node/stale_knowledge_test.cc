// A node that has missed some news must not act as if it knew the whole cluster.
#include "node/leaderless_world_test.h"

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

using StaleKnowledge = LeaderlessWorldTest;

// A refusal for good would let the SET write to the previous database.
TEST_F(StaleKnowledge, ANodeThatIsCutOffDoesNotDenyThatADatabaseExists) {
  begin(3);
  const std::size_t client = connect(2);
  ASSERT_THAT(say(client, "SELECT 40"), HasSubstr("out of range"));
  isolate(2);
  wait(Duration::seconds(7));
  ASSERT_THAT(post(0, "keyspace/create", R"({"name":"late","database":40,"replicas":1})"),
              HasSubstr(" 200 "));
  EXPECT_THAT(pipeline(client, {"SELECT 40", "SET k v"}), Each(StartsWith("-TRYAGAIN")));
  fabric_.heal_all();
  ASSERT_TRUE(run_until([&] {
    const std::string reply = say(client, "SELECT 40");
    EXPECT_THAT(reply, Not(HasSubstr("out of range")));
    return reply == "OK";
  }));
}

TEST_F(StaleKnowledge, ANewControllerFoundsNoShardOnAMajorityOfDeadNodes) {
  begin(4);
  const std::size_t former = *leader();
  machines_[3]->crash();
  wait(Duration::seconds(7));
  machines_[former]->crash();
  ASSERT_TRUE(run_until([&] { return leader().has_value(); }));
  const std::size_t controller = *leader();
  ASSERT_THAT(post(controller, "keyspace/create", R"({"name":"new","database":40,"shards":8})"),
              HasSubstr(" 200 "));
  wait(Duration::seconds(7));
  const std::size_t client = connect(controller);
  ASSERT_EQ(say(client, "SELECT 40"), "OK");
  EXPECT_THAT(pipeline(client, numbered("SET", 0, 50, " v")), Each("OK"));
}

}  // namespace
}  // namespace ostraka::node::testing
