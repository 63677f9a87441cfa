// Tests of which nodes are accepted as members, and which are rejected permanently.
#include "replication/replica_store/internal/known_members.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::store {
namespace {

model::Member node(std::uint32_t id, std::uint64_t disk = 1) {
  return {.id = model::NodeId(id),
          .incarnation = model::Incarnation(disk),
          .name = "n" + std::to_string(id),
          .peer_address = "n" + std::to_string(id) + ":7"};
}

TEST(KnownMembers, WhoEnteredMeanwhileIsTakenAtItsWord) {
  KnownMembers known;
  known.set_known({node(1), node(2)}, model::NodeId(4));
  EXPECT_EQ(known.introduce(node(2)), MemberStanding::member);
  EXPECT_EQ(known.introduce(node(2, 9)), MemberStanding::other_incarnation);
  EXPECT_EQ(known.introduce(node(3)), MemberStanding::removed);
  EXPECT_EQ(known.introduce(node(5)), MemberStanding::member);
  EXPECT_EQ(known.all(), (std::vector{node(1), node(2), node(5)}));
  // A later committed configuration shows which nodes stayed.
  known.set_known({node(1), node(2)}, model::NodeId(6));
  EXPECT_EQ(known.all(), (std::vector{node(1), node(2)}));
  EXPECT_EQ(known.introduce(node(5)), MemberStanding::removed);
}

TEST(KnownMembers, AnIdentifierThatWasNeverAgreedOnMayBeAnothers) {
  KnownMembers known;
  known.set_known({node(1), node(2), node(4, 7)}, model::NodeId(4));
  EXPECT_EQ(known.introduce(node(4, 8)), MemberStanding::member);
  EXPECT_EQ(known.all(), (std::vector{node(1), node(2), node(4, 8)}));
}

TEST(KnownMembers, WhoKnowsNobodyJudgesNobody) {
  KnownMembers known;
  EXPECT_EQ(known.introduce(node(1)), MemberStanding::member);
  EXPECT_TRUE(known.all().empty());
}

TEST(KnownMembers, AreBounded) {
  KnownMembers known;
  known.set_known({node(1)}, model::NodeId(2));
  for (std::uint32_t id = 2; id < 1000; ++id) {
    EXPECT_EQ(known.introduce(node(id)), MemberStanding::member);
  }
  EXPECT_LT(known.all().size(), 100U);
}

}  // namespace
}  // namespace ostraka::store
