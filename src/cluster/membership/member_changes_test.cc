// Tests the preconditions of membership changes.
#include "cluster/membership/member_changes.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <set>
#include <string>

namespace ostraka::cluster {
namespace {

model::Configuration voters(const std::set<std::uint32_t>& ids) {
  model::Configuration configuration;
  for (const std::uint32_t id : ids) {
    configuration.voters.push_back({.id = model::NodeId(id),
                                    .incarnation = {},
                                    .name = "n" + std::to_string(id),
                                    .peer_address = {}});
  }
  return configuration;
}

TEST(MemberChanges, AMajorityMustAnswerAfterwards) {
  const auto objection = [](const std::set<std::uint32_t>& now,
                            const std::set<std::uint32_t>& target,
                            const std::set<std::uint32_t>& silent) {
    std::set<model::NodeId> ids;
    for (const std::uint32_t id : silent) {
      ids.insert(model::NodeId(id));
    }
    return rejection_reason(voters(now), voters(target), ids);
  };
  EXPECT_EQ(objection({1, 2, 3}, {1, 2}, {3}), "");
  EXPECT_NE(objection({1, 2, 3}, {1, 3}, {3}), "");
  EXPECT_EQ(objection({1, 2, 3, 4, 5}, {1, 2, 3, 4}, {4}), "");
  EXPECT_NE(objection({1, 2, 3, 4, 5}, {1, 2, 3, 4}, {3, 4}), "");
  EXPECT_NE(objection({1, 2, 3}, {1, 2, 3, 4}, {4}), "") << "never one that is down";
  EXPECT_EQ(objection({1, 2}, {1}, {2}), "");
}

TEST(MemberChanges, WhoIsToVoteMustHaveCaughtUp) {
  const model::Member learner{
      .id = model::NodeId(4), .incarnation = {}, .name = "n4", .peer_address = {}};
  protocol::ProtocolStatus leading;
  leading.peers.push_back({.id = model::NodeId(4), .match = model::LogIndex(90)});
  EXPECT_EQ(lag_of(learner, model::LogIndex(90), leading), "");
  EXPECT_NE(lag_of(learner, model::LogIndex(100), leading).find("10 log entries behind"),
            std::string::npos);
  leading.peers.front().needs_snapshot = true;
  EXPECT_NE(lag_of(learner, model::LogIndex(90), leading), "");
}

}  // namespace
}  // namespace ostraka::cluster
