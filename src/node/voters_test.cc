// The leader of the home shard keeps three or five voters, and respects what operators order.
#include "cluster/membership/voter_plan.h"
#include "node/keyspaces_world_test.h"
#include "node/status_client_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>
#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

// One word per member, with identifiers from 1: V(oter) or L(earner), a zone letter, and flags:
// x lost, ? unready, + ready but not steady, ! must stay, - draining.
std::vector<cluster::VoterCandidate> candidates_from(const std::string& words) {
  std::vector<cluster::VoterCandidate> members;
  std::istringstream in(words);
  for (std::string word; in >> word;) {
    cluster::VoterCandidate& member = members.emplace_back();
    member.id = model::NodeId(static_cast<std::uint32_t>(members.size()));
    member.votes = word.starts_with('V');
    member.zone = word.find_first_of("abc") == 1 ? word.substr(1, 1) : "";
    member.must_stay = word.contains('!');
    member.is_draining = word.contains('-');
    for (const auto& [flag, health] : {std::pair{'x', cluster::MemberHealth::lost},
                                       {'?', cluster::MemberHealth::unready},
                                       {'+', cluster::MemberHealth::ready}}) {
      member.health = word.contains(flag) ? health : member.health;
    }
  }
  return members;
}

std::string planned_for(const std::string& words) {
  const cluster::VoterChange change = cluster::plan_voters(candidates_from(words));
  std::string text;
  for (const model::NodeId node : change.promoted) {
    text += "+" + std::to_string(node.value());
  }
  return change.demoted.is_none() ? text : text + "-" + std::to_string(change.demoted.value());
}

TEST(VoterPlan, CompletesThreeOrFiveVotersOnlyWithEnoughNodes) {
  EXPECT_EQ(planned_for("V L"), "");
  EXPECT_EQ(planned_for("V L L"), "+2+3");
  EXPECT_EQ(planned_for("V V L L"), "+3");
  EXPECT_EQ(planned_for("V V V L L"), "");
  EXPECT_EQ(planned_for("V V V V"), "");
  EXPECT_EQ(planned_for("V V V V L L"), "+5");
  EXPECT_EQ(planned_for("V V V V V V L"), "");
}

TEST(VoterPlan, PromotesOnlySteadyLearnersThatStay) {
  EXPECT_EQ(planned_for("V V L+ L? Lx L-"), "");
  EXPECT_EQ(planned_for("V V L+ L? Lx L- L"), "+7");
}

TEST(VoterPlan, ReplacesLostVotersWhileAMajorityIsReady) {
  EXPECT_EQ(planned_for("V V V? L"), "");
  EXPECT_EQ(planned_for("V V Vx!"), "");
  EXPECT_EQ(planned_for("V V Vx! L"), "+4-3");
  EXPECT_EQ(planned_for("V V? Vx L"), "");
  EXPECT_EQ(planned_for("Va Vb Vcx La Lc"), "+5-3");
}

TEST(VoterPlan, SpreadsOverZonesButKeepsPinnedVoters) {
  EXPECT_EQ(planned_for("Va La Lb Lb Lc"), "+3+5");
  EXPECT_EQ(planned_for("Va! Va Va Lb"), "+4-2");
  EXPECT_EQ(planned_for("Va! Va Vb La Lb"), "") << "no improvement";
  EXPECT_EQ(planned_for("Va! Va Vb L Lc"), "+5-2");
  EXPECT_EQ(planned_for("Va! Va! Vb Lc"), "");
  EXPECT_EQ(planned_for("Va! Va Vb? Lc"), "") << "not while a voter is away";
  EXPECT_EQ(planned_for("V V V Lb"), "");
}

TEST(VoterPlan, OnlyOneOfThreeVotersGetsASuccessor) {
  const auto successor = [](const std::string& words) {
    return cluster::successor_of_voter(candidates_from(words), model::NodeId(1)).value();
  };
  EXPECT_EQ(successor("Va Vb Vc Lb La+"), 5U);
  EXPECT_EQ(successor("V V V L?"), 0U);
  EXPECT_EQ(successor("V V V V L"), 0U);
  EXPECT_EQ(successor("L V V V L"), 0U);
}

TEST(VoterPlan, WarnsWhenOneFailureWouldStopTheCluster) {
  EXPECT_EQ(cluster::voter_warning(1, 1, 1), "");
  EXPECT_EQ(cluster::voter_warning(5, 3, 3), "");
  EXPECT_EQ(cluster::voter_warning(5, 5, 4), "");
  EXPECT_THAT(cluster::voter_warning(2, 2, 2), HasSubstr("add nodes"));
  EXPECT_THAT(cluster::voter_warning(4, 2, 2), HasSubstr("promote learners"));
  EXPECT_THAT(cluster::voter_warning(3, 3, 2), HasSubstr("only 2 of the 3 voters"));
}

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
