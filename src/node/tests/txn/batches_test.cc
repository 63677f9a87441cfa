// Tests that concurrent commands on the same shards are batched into one transaction.
#include "node/tests/fixtures/redis_world_test.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

using ::testing::ElementsAre;

class CommitBatcher : public RedisWorldTest {
 protected:
  // Sends each request from its own client on the first node. Returns the last reply of each.
  Lines at_once(const std::vector<Lines>& requests) {
    const std::size_t first = clients_.size();
    for (std::size_t i = 0; i < requests.size(); ++i) {
      say(connect(0), "SELECT 17");
    }
    for (std::size_t i = 0; i < requests.size(); ++i) {
      send(first + i, requests[i]);
    }
    Lines replies;
    for (std::size_t i = 0; i < requests.size(); ++i) {
      replies.push_back(answers(first + i, requests[i].size()).back());
    }
    return replies;
  }
};

TEST_F(CommitBatcher, ManyCommandsTakeFewSteps) {
  constexpr std::size_t kCommands = 24;
  // Otherwise the connection's session would combine them before they could be batched.
  post(0, "keyspace/alter", R"({"name":"o","pipeline_order":"per-key"})");
  scheduler_.run_until(scheduler_.now() + Duration::seconds(1));
  Lines commands;
  for (std::size_t i = 0; i < kCommands; ++i) {
    commands.push_back(fmt::format("MSET a{0} {0} b{0} {0}", i));
  }
  const std::uint64_t before = router_status().counters.writes;
  EXPECT_THAT(pipeline(0, commands), ::testing::Each("OK"));
  // Without batching, each would be prepared, committed and resolved separately.
  EXPECT_LT(router_status().counters.writes - before, kCommands);
  EXPECT_EQ(router_status().counters.transactions, kCommands);
  EXPECT_EQ(say(1, "MGET a0 b0 a23 b23"), "0 0 23 23");
}

TEST_F(CommitBatcher, EachHasItsOwnAnswersInOneOrder) {
  say(0, "RPUSH blist x");
  const Lines both{"MULTI", "INCR a", "INCR b", "EXEC"};
  const Lines replies = at_once({both,
                                 {"MULTI", "INCR a1", "INCR blist", "GET b1", "EXEC"},
                                 both,
                                 {"DEL a2 b2 blost"},
                                 both});
  EXPECT_THAT((Lines{replies[0], replies[2], replies[4]}),
              ::testing::UnorderedElementsAre("1 1", "2 2", "3 3"));
  EXPECT_THAT(replies[1], ::testing::StartsWith("1 -WRONGTYPE"));
  EXPECT_EQ(replies[3], "0");
}

TEST_F(CommitBatcher, AFailedReadSetCheckStopsNoOtherTransaction) {
  say(0, "SET b 1");
  EXPECT_THAT(at_once({{"MSET a1 1 b1 1"}, {"MSETNX a 2 b 2"}, {"MSET a2 1 b2 1"}}),
              ElementsAre("OK", "0", "OK"));
  EXPECT_EQ(say(1, "MGET a b a1 b1 a2 b2"), "1 1 1 1 1");
}

}  // namespace
}  // namespace ostraka::node::testing
