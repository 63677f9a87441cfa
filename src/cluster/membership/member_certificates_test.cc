#include "cluster/membership/member_certificates.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <string>

namespace ostraka::cluster {
namespace {

model::Configuration membership_of(std::initializer_list<std::uint32_t> ids) {
  model::Configuration configuration;
  for (const std::uint32_t id : ids) {
    configuration.voters.push_back({.id = model::NodeId(id),
                                    .incarnation = model::Incarnation(7),
                                    .name = "n" + std::to_string(id),
                                    .peer_address = {}});
  }
  configuration.next_id = model::NodeId(4);
  return configuration;
}

codec::MemberCertificate seen_with(std::uint32_t id, const std::string& fingerprint) {
  return {.node = model::NodeId(id), .name = "n" + std::to_string(id), .fingerprint = fingerprint};
}

bool may_join_with(const Certificates& known, const model::Configuration& committed,
                   const std::string& fingerprint) {
  return revocation_error(known, committed, {}, {.own = "a", .peer = fingerprint}).empty();
}

TEST(MemberCertificates, ARemovalRevokesEveryCertificateOfTheMemberAtOnce) {
  const Certificates known{seen_with(1, "a"), seen_with(3, "old"), seen_with(3, "new")};
  EXPECT_TRUE(may_join_with(known, membership_of({1, 2, 3}), "new"));
  EXPECT_FALSE(may_join_with(known, membership_of({1, 2}), "new"));
  EXPECT_FALSE(may_join_with(known, membership_of({1, 2}), "old"));
  EXPECT_TRUE(may_join_with(known, membership_of({1, 2}), "other"));
  // Nor can it pose as a member.
  EXPECT_NE(revocation_error(known, membership_of({1, 2}), model::NodeId(1), {"b", "new"}), "");
}

TEST(MemberCertificates, ASharedCertificateStaysValid) {
  Certificates known{seen_with(2, "shared"), seen_with(3, "shared")};
  EXPECT_TRUE(may_join_with(known, membership_of({1, 2}), "shared"));
  EXPECT_TRUE(update_certificates(known, {}, membership_of({1, 2})));
  EXPECT_EQ(known, Certificates{seen_with(2, "shared")});
  EXPECT_FALSE(may_join_with(known, membership_of({1}), "shared"));
}

TEST(MemberCertificates, MembersThatWereNeverSeenWithASharedCertificateAreAdmitted) {
  const Certificates known{seen_with(1, "a"), seen_with(3, "shared")};
  const model::Configuration committed = membership_of({1, 2});
  EXPECT_EQ(revocation_error(known, committed, model::NodeId(2), {"a", "shared"}), "");
  EXPECT_EQ(revocation_error(known, committed, model::NodeId(1), {"shared", "shared"}), "");
}

TEST(MemberCertificates, ALaggingNodeDoesNotTakeANewMemberForARemovedOne) {
  EXPECT_TRUE(may_join_with({seen_with(4, "d")}, membership_of({1, 2, 3}), "d"));
}

// Nodes 1 and 2, and a node with this identifier that has taken the place of n3.
model::Configuration with_replacement(std::uint32_t id) {
  model::Configuration configuration = membership_of({1, 2});
  configuration.learners.push_back({.id = model::NodeId(id),
                                    .incarnation = model::Incarnation(id),
                                    .name = "n3",
                                    .peer_address = {}});
  return configuration;
}

codec::MemberCertificate replacement_with(std::uint32_t id, const std::string& fingerprint) {
  return {.node = model::NodeId(id), .name = "n3", .fingerprint = fingerprint};
}

TEST(MemberCertificates, AReplacementKeepsTheCertificateEvenIfItLosesItsDiskBeforeItConnects) {
  Certificates known{seen_with(3, "c")};
  for (const std::uint32_t id : {4U, 5U}) {
    EXPECT_FALSE(update_certificates(known, {}, with_replacement(id)));
    EXPECT_TRUE(may_join_with(known, with_replacement(id), "c"));
  }
  const Certificates connected{replacement_with(5, "c")};
  EXPECT_TRUE(update_certificates(known, connected, with_replacement(5)));
  EXPECT_EQ(known, connected);
}

// A node's file `access` may be newer than the checkpoint from which it restarts.
TEST(MemberCertificates, ANodeThatLagsAcceptsAReplacement) {
  Certificates known{seen_with(3, "c")};
  static_cast<void>(update_certificates(known, {}, with_replacement(4)));
  EXPECT_EQ(revocation_error(known, membership_of({1, 2, 3}), model::NodeId(4), {"a", "c"}), "");
}

TEST(MemberCertificates, AReplacementWithAnotherCertificateRevokesTheOldOne) {
  Certificates known{seen_with(3, "c")};
  EXPECT_TRUE(
      update_certificates(known, Certificates{replacement_with(4, "d")}, with_replacement(4)));
  EXPECT_FALSE(may_join_with(known, with_replacement(4), "c"));
  EXPECT_FALSE(may_join_with(known, with_replacement(5), "c"));
  EXPECT_TRUE(may_join_with(known, with_replacement(5), "d"));
}

TEST(MemberCertificates, ARemovalIsNotUndoneByANewMemberWithTheSameName) {
  Certificates known{seen_with(3, "c")};
  model::Configuration announced = with_replacement(4);
  announced.learners.front().incarnation = {};  // as after `member add`
  EXPECT_FALSE(may_join_with(known, announced, "c"));
  EXPECT_FALSE(has_unmarked_revocation(known, "n3", membership_of({1, 2, 3})));
  EXPECT_TRUE(has_unmarked_revocation(known, "n3", membership_of({1, 2})));
  EXPECT_FALSE(has_unmarked_revocation(known, "n4", membership_of({1, 2})));
  EXPECT_TRUE(update_certificates(known, {}, membership_of({1, 2})));
  EXPECT_FALSE(has_unmarked_revocation(known, "n3", membership_of({1, 2})));
  EXPECT_FALSE(may_join_with(known, with_replacement(4), "c"));
}

TEST(MemberCertificates, RenewalsAreBounded) {
  Certificates known;
  for (int i = 0; i < 20; ++i) {
    const Certificates connected{seen_with(1, std::to_string(i))};
    EXPECT_TRUE(update_certificates(known, connected, membership_of({1})));
    EXPECT_FALSE(update_certificates(known, connected, membership_of({1})));
  }
  EXPECT_EQ(known.size(), kCertificatesPerMemberMax);
  EXPECT_EQ(known.back().fingerprint, "19");
}

}  // namespace
}  // namespace ostraka::cluster
