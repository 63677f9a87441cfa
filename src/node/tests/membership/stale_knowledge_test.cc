// Tests that a node with stale information does not act as if it knew the current cluster state.
#include "node/tests/fixtures/leaderless_world_test.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

using ::testing::Each;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class StaleKnowledge : public LeaderlessWorldTest {
 protected:
  // Does not wait for the answer.
  void begin_create(Post& call, std::size_t node, const std::string& body) {
    Machine& machine = *machines_[node];
    machine.network->connect(
        machine.name + ":8", machine.executor->now() + Duration::seconds(1),
        [&call, body](base::Result<std::unique_ptr<port::Stream>> stream) {
          call.stream = std::move(stream).value();
          call.stream->start(call);
          call.stream->write(fmt::format(
              "POST /admin/keyspace/create HTTP/1.1\r\nHost: n\r\nContent-Length: {}\r\n\r\n{}",
              body.size(), body));
        });
  }
};

// A permanent rejection would let the SET write to the previous database.
TEST_F(StaleKnowledge, APartitionedNodeDoesNotDenyThatADatabaseExists) {
  begin(3);
  const std::size_t client = connect(2);
  ASSERT_THAT(say(client, "SELECT 40"), HasSubstr("out of range"));
  isolate(2);
  wait(Duration::seconds(7));
  ASSERT_THAT(post(0, "keyspace/create", R"({"name":"late","database":40,"replicas":1})"),
              HasSubstr(" 200 "));
  EXPECT_THAT(pipeline(client, {"SELECT 40", "SET k v"}), Each(StartsWith("-TRYAGAIN")));
  EXPECT_THAT(say(client, "SELECT 40"), HasSubstr("lost contact with the quorum"));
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

// Requests that conflict in the directory are retried. A retry after the client's timeout could
// undo a later command.
TEST_F(StaleKnowledge, NoAdminRequestTakesEffectAfterItsClientHasGivenUp) {
  begin(3);
  for (std::size_t i = 0; i < 3; ++i) {
    fabric_.set_latency(machines_[i]->name, machines_[(i + 1) % 3]->name,
                        Duration::milliseconds(150));
  }
  wait(Duration::seconds(10));
  std::size_t asked = 0;  // forwards the requests to the leader
  while (asked < 2 && replica(asked)->leads()) {
    ++asked;
  }
  std::array<Post, 24> calls;
  for (std::size_t i = 0; i < calls.size(); ++i) {
    begin_create(calls.at(i), asked,
                 fmt::format(R"({{"name":"k{0}","database":{0},"shards":1}})", 40 + i));
  }
  ASSERT_TRUE(run_until([&] { return std::ranges::all_of(calls, &Post::ended); }));
  ASSERT_FALSE(std::ranges::all_of(calls, [](const Post& call) {
    return call.answer.contains(" 200 ");
  })) << "the requests did not conflict for long enough";
  const auto created = [&] {
    const std::string answer = ask(asked, "GET", "keyspaces");
    return nlohmann::json::parse(answer.substr(answer.find('{'))).at("keyspaces").size();
  };
  const std::size_t at_last_answer = created();
  wait(Duration::seconds(30));
  EXPECT_EQ(created(), at_last_answer);
}

}  // namespace
}  // namespace ostraka::node::testing
