// Tests the verdicts derived from replica checksums.
#include "cluster/consistency/check_verdict.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

namespace ostraka::cluster {
namespace {

// One character per replica: equal letters are equal checksums, '-' did not answer, and '2' has
// another checksum version. Returns the outcome and the first letters of each replica's verdict.
std::string judged(std::string_view voters, std::string_view learners = {}) {
  model::Configuration members;
  std::vector<CheckedReplica> replicas;
  for (const char data : std::string(voters) + std::string(learners)) {
    const model::NodeId id(static_cast<std::uint32_t>(replicas.size()) + 1);
    (replicas.size() < voters.size() ? members.voters : members.learners)
        .push_back({.id = id, .incarnation = {}, .name = {}, .peer_address = {}});
    replicas.push_back({.node = id, .name = "n" + std::to_string(id.value())});
    if (data != '-') {
      replicas.back().checksum = {
          .version = data == '2' ? kv::kChecksumVersion + 1 : kv::kChecksumVersion,
          .index = model::LogIndex(9),
          .sum = {.keys = static_cast<std::uint64_t>(data)}};
    }
  }
  const CheckVerdict verdict = compare_checksums(members, replicas);
  std::string text = outcome_name(verdict.outcome);
  for (const ReplicaVerdict each : verdict.replicas) {
    text += " " + std::string(verdict_name(each)).substr(0, 3);
  }
  return text;
}

TEST(CheckVerdict, OnlyAReplicaThatDiffersFromAMajorityHasDiverged) {
  EXPECT_EQ(judged("aaa"), "consistent agr agr agr");
  EXPECT_EQ(judged("baa"), "mismatch div agr agr");
  EXPECT_EQ(judged("aa-", "b"), "mismatch agr agr unc div");
  EXPECT_EQ(judged("aabca"), "mismatch agr agr div div agr");
}

TEST(CheckVerdict, WithoutAMajorityAMismatchIsOnlyReported) {
  EXPECT_EQ(judged("ab"), "mismatch dis dis");
  EXPECT_EQ(judged("abc"), "mismatch dis dis dis");
  EXPECT_EQ(judged("ab-"), "mismatch dis dis unc");
  EXPECT_EQ(judged("aab--"), "mismatch dis dis dis unc unc");
  // Learners do not make a majority, but they can contest one.
  EXPECT_EQ(judged("a", "b"), "mismatch dis dis");
  EXPECT_EQ(judged("aab", "bb"), "mismatch dis dis dis dis dis");
}

TEST(CheckVerdict, AMissingChecksumOrAnotherVersionIsNoMismatch) {
  EXPECT_EQ(judged("aa-"), "incomplete agr agr unc");
  EXPECT_EQ(judged("---"), "incomplete unc unc unc");
  EXPECT_EQ(judged("aa2"), "incomplete agr agr unc");
  EXPECT_EQ(judged("a22"), "incomplete unc agr agr");
}

TEST(CheckVerdict, AnAnswerWithoutAllHashesIsRejected) {
  const ReplicaChecksum sent{.index = model::LogIndex(4),
                             .sum = {.metadata = ~std::uint64_t{0}, .keys = 3, .frozen = true}};
  EXPECT_EQ(decode_checksum(encode_checksum(sent)).value(), sent);
  EXPECT_FALSE(decode_checksum(encode_checksum(std::nullopt)).value().has_value());
  EXPECT_FALSE(decode_checksum(R"({"done":true,"version":1,"index":4,"keys":3})").has_value());
}

}  // namespace
}  // namespace ostraka::cluster
