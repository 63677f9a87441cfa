// Tests that the meta shard's leader maintains three or five voters and respects operators' orders.
#include "node/tests/fixtures/keyspaces_world_test.h"
#include "node/tests/fixtures/status_client_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class ManagedVoters : public KeyspacesTest {
 protected:
  // Three voters, led by n1, and `learners` more nodes.
  void begin(std::size_t learners, model::ClusterVersion version = model::kClusterVersionNewest) {
    for (std::size_t i = 0; i < 3 + learners; ++i) {
      Options options = i < 3 ? member() : joining("n1:7");
      options.dead_after = member().dead_after;
      options.version_known = version;
      start(i, std::move(options));
      ASSERT_TRUE(run_until([&] { return machines_[i]->ready; }));
    }
    wait(3);
    order("leader/transfer", R"({"to":"n1"})");
    ASSERT_TRUE(run_until([this] { return leader() == 0U; }));
  }
  void wait(int seconds) { scheduler_.run_until(scheduler_.now() + Duration::seconds(seconds)); }
  void order(const std::string& path, const std::string& body) {
    ASSERT_THAT(post(0, path, body), HasSubstr(" 200 "));
  }
  void put_in_zones(const std::string& zones) {
    for (std::size_t i = 0; i < zones.size(); ++i) {
      order("node/change",
            R"({"name":")" + machines_[i]->name + R"(","labels":{"zone":")" + zones[i] + "\"}}");
    }
  }
  std::string voters(std::size_t asked = 0) {
    std::string names;
    for (const model::Member& voter : replica(asked)->protocol().configuration().voters) {
      names += voter.name;
    }
    return names;
  }
};

TEST_F(ManagedVoters, ARemovedVoterIsReplacedInTheSameChange) {
  begin(2);
  order("member/remove", R"({"name":"n2"})");
  EXPECT_EQ(voters(), "n1n3n4");
  machines_[1]->crash();
  machines_[2]->crash();
  EXPECT_EQ(value_of(0, "k"), 0);
  order("member/promote", R"({"name":"n4"})");  // as a script written for older releases does
  EXPECT_TRUE(run_until([this] { return voters() == "n1n4n5"; })) << voters();
}

TEST_F(ManagedVoters, TheLeaderCanBeRemovedAndReplaced) {
  begin(1);
  order("member/remove", R"({"name":"n1"})");
  machines_[0]->crash();
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  EXPECT_EQ(voters(*leader()), "n2n3n4");
}

TEST_F(ManagedVoters, ALostVoterIsReplacedAndReturnsAsALearner) {
  begin(1);
  wait(30);
  machines_[2]->crash();
  wait(5);
  EXPECT_EQ(voters(), "n1n2n3");
  EXPECT_THAT(status_of(*machines_[0], scheduler_), HasSubstr("only 2 of the 3 voters"));
  ASSERT_TRUE(run_until([this] { return voters() == "n1n2n4"; }));
  start(2, member());
  wait(30);
  EXPECT_EQ(voters(2), "n1n2n4");
  EXPECT_THAT(status_of(*machines_[0], scheduler_), Not(HasSubstr("warnings")));
}

TEST_F(ManagedVoters, AreSpreadOverZonesUnlessAnOperatorPromotedThem) {
  begin(2);
  order("member/promote", R"({"name":"n2"})");
  put_in_zones("aaabc");
  wait(90);
  EXPECT_EQ(voters(), "n1n2n4");
}

TEST_F(ManagedVoters, AnOlderClusterOnlyWarns) {
  begin(1, model::ClusterVersion(3));
  order("member/remove", R"({"name":"n2"})");
  wait(30);
  EXPECT_EQ(voters(), "n1n3");
  EXPECT_THAT(status_of(*machines_[0], scheduler_), HasSubstr("have only 2 voters"));
}

}  // namespace
}  // namespace ostraka::node::testing
