// Tests the choice of the meta shard's voters.
#include "cluster/membership/voter_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <sstream>
#include <string>
#include <vector>

namespace ostraka::cluster {
namespace {

using ::testing::HasSubstr;

// One word per member, with identifiers from 1: V(oter) or L(earner), a zone letter, and flags:
// x lost, ? unready, + ready but not steady, ! must stay, - draining.
std::vector<VoterCandidate> candidates_from(const std::string& words) {
  std::vector<VoterCandidate> members;
  std::istringstream in(words);
  for (std::string word; in >> word;) {
    VoterCandidate& member = members.emplace_back();
    member.id = model::NodeId(static_cast<std::uint32_t>(members.size()));
    member.votes = word.starts_with('V');
    member.zone = word.find_first_of("abc") == 1 ? word.substr(1, 1) : "";
    member.must_stay = word.contains('!');
    member.is_draining = word.contains('-');
    for (const auto& [flag, health] : {std::pair{'x', MemberHealth::lost},
                                       {'?', MemberHealth::unready},
                                       {'+', MemberHealth::ready}}) {
      member.health = word.contains(flag) ? health : member.health;
    }
  }
  return members;
}

std::string planned_for(const std::string& words) {
  const VoterChange change = plan_voters(candidates_from(words));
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
    return successor_of_voter(candidates_from(words), model::NodeId(1)).value();
  };
  EXPECT_EQ(successor("Va Vb Vc Lb La+"), 5U);
  EXPECT_EQ(successor("V V V L?"), 0U);
  EXPECT_EQ(successor("V V V V L"), 0U);
  EXPECT_EQ(successor("L V V V L"), 0U);
}

TEST(VoterPlan, WarnsWhenOneFailureWouldStopTheCluster) {
  EXPECT_EQ(voter_warning(1, 1, 1), "");
  EXPECT_EQ(voter_warning(5, 3, 3), "");
  EXPECT_EQ(voter_warning(5, 5, 4), "");
  EXPECT_THAT(voter_warning(2, 2, 2), HasSubstr("add nodes"));
  EXPECT_THAT(voter_warning(4, 2, 2), HasSubstr("promote learners"));
  EXPECT_THAT(voter_warning(3, 3, 2), HasSubstr("only 2 of the 3 voters"));
}

}  // namespace
}  // namespace ostraka::cluster
