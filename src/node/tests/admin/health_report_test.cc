// Tests /ready, the metrics and `keyspace show` while nodes or links are down.
#include "node/tests/fixtures/leaderless_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class LearnerHealth : public LeaderlessWorldTest,
                      public ::testing::WithParamInterface<const char*> {};

// The former leader stays up and connected, so no broken connection alerts the learner.
TEST_P(LearnerHealth, IsNotReadyWhileTheVotersHaveNoQuorum) {
  const auto with_engine = [] {
    Options options = member();
    options.engine = GetParam();
    return options;
  };
  for (std::size_t i = 0; i < 3; ++i) {
    start(i, with_engine());
  }
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  join(3);
  ASSERT_THAT(get(3, "/ready"), HasSubstr(" 200 "));
  const std::size_t leading = *leader();
  machines_[(leading + 1) % 3]->crash();
  machines_[(leading + 2) % 3]->crash();
  wait(Duration::seconds(3));
  EXPECT_THAT(get(3, "/ready"), HasSubstr(" 503 "));
  EXPECT_TRUE(get(3, "/metrics").contains("\nostraka_leader_known 0"));
  start((leading + 1) % 3, with_engine());
  EXPECT_TRUE(run_until([this] { return get(3, "/ready").contains(" 200 "); }));
}

INSTANTIATE_TEST_SUITE_P(Engines, LearnerHealth, ::testing::Values("raft", "multi-paxos", "zab"));

class KeyspaceShow : public LeaderlessWorldTest {
 protected:
  std::string shown(std::size_t index, const std::string& name = "carts") {
    return post(index, "keyspace/show", R"({"name":")" + name + R"("})");
  }
  // A primary and its backup on the two voters that do not lead databases 0 to 15.
  std::string shown_with_link_cut(const std::string& mode) {
    start_cluster();
    create(R"("name":"audit","database":21,"replication":"primary-backup","partition":"range",)"
           R"("mode":")" +
           mode + "\"");
    EXPECT_TRUE(run_until([this] { return add(0, 21, "k", 1).has_value(); }));
    std::size_t third = 0;
    while (third < 2 && !pieces(third).empty()) {
      ++third;
    }
    EXPECT_THAT(post(0, "leader/transfer", R"({"to":")" + machines_[third]->name + "\"}"),
                HasSubstr(" 200 "));
    wait(Duration::seconds(3));
    EXPECT_THAT(shown(third, "audit"), HasSubstr(R"("troubles":[])"));
    fabric_.partition(machines_[(third + 1) % 3]->name, machines_[(third + 2) % 3]->name);
    wait(Duration::seconds(8));
    return shown(third, "audit");
  }
};

TEST_F(KeyspaceShow, SaysThatFallbackReplicasMayAnswerARead) {
  begin(3);
  EXPECT_THAT(shown(0), HasSubstr("a fallback replica served"));
}

TEST_F(KeyspaceShow, CountsOnlyTheReplicasThatTheNodesCanHold) {
  begin(3, R"(,"replicas":5,"read_quorum":3,"write_quorum":3)");
  const std::string text = shown(0);
  EXPECT_THAT(text, HasSubstr("3 of 3 replicas have it on disk. The keyspace should have 5"));
  EXPECT_THAT(text, HasSubstr("(3 + 3 > 3)"));
  EXPECT_THAT(text, Not(::testing::ContainsRegex("of 5 (copies|replicas)")));
}

TEST_F(KeyspaceShow, AnswersIsWhatTheNodeThatWasAskedSees) {
  begin(3);
  const std::size_t leading = leader().value();
  const std::size_t asked = (leading + 1) % 3;
  fabric_.partition(machines_[asked]->name, machines_[(leading + 2) % 3]->name);
  wait(Duration::seconds(7));
  EXPECT_THAT(shown(asked), HasSubstr(R"("answers":false)"));
  EXPECT_THAT(shown(asked), HasSubstr("check the link"));
  EXPECT_THAT(shown(leading), Not(HasSubstr(R"("answers":false)")));
}

TEST_F(KeyspaceShow, ReportsTheOutageWhenAProtectedPrimaryIsPartitionedFromItsBackup) {
  const std::string text = shown_with_link_cut("protection");
  EXPECT_THAT(text, HasSubstr("no service"));
  EXPECT_THAT(text, Not(HasSubstr("is behind")));
  EXPECT_THAT(text, HasSubstr("check the link"));
}

TEST_F(KeyspaceShow, ReportsTheLinkWhenAPrimaryGoesOnAlone) {
  const std::string text = shown_with_link_cut("availability");
  EXPECT_THAT(text, HasSubstr("alone"));
  EXPECT_THAT(text, HasSubstr("check the link"));
}

}  // namespace
}  // namespace ostraka::node::testing
