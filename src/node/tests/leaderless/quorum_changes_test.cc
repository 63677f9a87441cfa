// Tests changing the quorums of a leaderless keyspace while it serves.
#include "node/tests/fixtures/leaderless_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

using ::testing::Each;
using ::testing::HasSubstr;

class QuorumChanges : public LeaderlessWorldTest {
 protected:
  std::string alter(const std::string& fields) {
    return post(0, "keyspace/alter", R"({"name":"carts",)" + fields + "}");
  }
  std::string shown() { return post(0, "keyspace/show", R"({"name":"carts"})"); }
  [[nodiscard]] bool comes_into_force() {
    return run_until(
        [this] {
          const std::string view = shown();
          return view.contains("promises") && !view.contains("replication_change");
        },
        Duration::seconds(60));
  }
};

TEST_F(QuorumChanges, TheReadQuorumFallsOnlyAfterEveryOwnerHasTheOlderWrites) {
  begin(3);
  isolate(2);
  ASSERT_TRUE(run_until([this] { return shown().contains("n3 does not answer"); }));
  ASSERT_THAT(pipeline(0, numbered("SET", 0, 50, " v")), Each("OK"));
  const std::string answer = alter(R"("read_quorum":1,"write_quorum":3)");
  EXPECT_THAT(answer, HasSubstr(R"("replication_in_force":false)"));
  EXPECT_THAT(answer, HasSubstr(R"("total":3,"in_force":{"read_quorum":2,"write_quorum":2})"));
  EXPECT_THAT(shown(), HasSubstr("2 of 3 replicas have it on disk"));
  EXPECT_THAT(say(0, "SET more v"), HasSubstr("NOQUORUM")) << "the write quorum rises first";

  fabric_.heal_all();
  // The node that missed the writes never answers from its own replica alone before it has them.
  const auto reads_and_is_done = [this] {
    for (const std::string& reply : pipeline(2, numbered("GET", 0, 50))) {
      EXPECT_TRUE(reply == "v" || reply.contains("NOQUORUM")) << reply;
    }
    const std::string view = shown();
    return view.contains("promises") && !view.contains("replication_change");
  };
  EXPECT_TRUE(run_until(reads_and_is_done));
}

TEST_F(QuorumChanges, OneReplicaHasEveryWriteOnceTheCommandHasReturned) {
  begin(3);
  lose_power(2);
  ASSERT_THAT(pipeline(0, numbered("SET", 0, 300, " v")), Each("OK"));
  ASSERT_TRUE(
      run_until([this] { return alter(R"("read_quorum":1,"write_quorum":3)").contains(" 200 "); }));
  // The change survives the loss of every node's memory.
  lose_power(0);
  lose_power(1);
  for (std::size_t i = 0; i < 3; ++i) {
    Options slow_repair = member();
    slow_repair.leaderless.repair_bytes_per_second = 20'000;
    start(i, std::move(slow_repair));
  }
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  ASSERT_TRUE(comes_into_force());
  wait(Duration::milliseconds(100));  // the last epoch reaches every node
  const std::size_t client = client_of(2);
  isolate(2);
  EXPECT_THAT(pipeline(client, numbered("GET", 0, 300)), Each("v"));
}

TEST_F(QuorumChanges, ALowerWriteQuorumRestoresTheServiceWhileAnOwnerIsDown) {
  begin(3, R"(,"write_quorum":3)");
  lose_power(2);
  ASSERT_TRUE(run_until([this] { return shown().contains("n3 does not answer"); }));
  ASSERT_THAT(say(0, "SET k v"), HasSubstr("NOQUORUM"));
  EXPECT_THAT(alter(R"("write_quorum":2)"), HasSubstr("with 2 replicas instead of 3"));
  EXPECT_THAT(alter(R"("write_quorum":2,"confirm":true)"),
              HasSubstr(R"("replication_in_force":true)"));
  EXPECT_EQ(say(0, "SET k v"), "OK");
}

TEST_F(QuorumChanges, QuorumsAndOwnersChangeTogether) {
  begin(3);
  ASSERT_THAT(pipeline(0, numbered("SET", 0, 50, " v")), Each("OK"));
  EXPECT_THAT(alter(R"("replicas":4,"write_quorum":4)"), HasSubstr("exceed the 3 nodes"));
  join(3);
  ASSERT_TRUE(run_until([this] {
    return alter(R"("replicas":4,"read_quorum":1,"write_quorum":4)").contains(" 200 ");
  }));
  ASSERT_TRUE(comes_into_force());
  ASSERT_THAT(pipeline(0, numbered("SET", 50, 100, " v")), Each("OK"));
  const std::size_t client = client_of(3);
  isolate(3);
  EXPECT_THAT(pipeline(client, numbered("GET", 0, 100)), Each("v"));
}

}  // namespace
}  // namespace ostraka::node::testing
