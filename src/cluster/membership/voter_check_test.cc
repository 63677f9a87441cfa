#include "cluster/membership/voter_check.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <initializer_list>

namespace ostraka::cluster {
namespace {

class VoterCheck : public ::testing::Test {
 protected:
  using Nodes = std::initializer_list<std::uint32_t>;
  static constexpr std::uint32_t kDead = 5;
  static constexpr std::uint32_t kDamaged = 6;
  static constexpr std::uint32_t kLogOnly = 7;

  static model::Configuration voters(Nodes nodes) {
    model::Configuration members;
    for (const std::uint32_t node : nodes) {
      members.voters.emplace_back().id = model::NodeId(node);
      members.voters.back().is_log_only = node == kLogOnly;
    }
    return members;
  }
  static bool allows(Nodes now, Nodes target) {
    protocol::ProtocolStatus status;
    status.last_index = model::LogIndex(10);
    for (std::uint32_t node = 1; node <= kLogOnly; ++node) {
      status.peers.push_back({.id = model::NodeId(node),
                              .match = status.last_index,
                              .recently_active = node != kDead,
                              .unfit = node == kDamaged || node == kLogOnly});
    }
    return check_voters(model::ShardId(2), voters(target), voters(now), status).has_value();
  }
};

TEST_F(VoterCheck, ADamagedLearnerReplacesOnlyADeadVoter) {
  EXPECT_FALSE(allows({1}, {kDamaged}));
  EXPECT_FALSE(allows({1, 2, 3}, {1, 2, kDamaged}));
  EXPECT_TRUE(allows({1, 2, kDead}, {1, 2, kDamaged}));
  EXPECT_TRUE(allows({1}, {1, 2, kDamaged}));
}

TEST_F(VoterCheck, ALogOnlyLearnerReplacesAFullVoter) {
  EXPECT_TRUE(allows({1, 2, 3}, {1, 2, kLogOnly}));
  EXPECT_FALSE(allows({1}, {kLogOnly}));
}

TEST_F(VoterCheck, AShardDoesNotShrinkToItsDamagedVoter) {
  EXPECT_FALSE(allows({1, 2, kDamaged}, {kDamaged}));
  EXPECT_TRUE(allows({1, 2, kDamaged}, {1}));
}

TEST_F(VoterCheck, ADamagedVoterDoesNotBlockOtherChanges) {
  EXPECT_TRUE(allows({1, 2, kDamaged}, {1, 3, kDamaged}));
  EXPECT_TRUE(allows({1, 2, 3, 4, kDamaged}, {1, 2, kDamaged}));
  EXPECT_TRUE(allows({kDamaged}, {kDamaged}));  // adds or removes a learner
}

TEST_F(VoterCheck, AMajorityMustAnswer) { EXPECT_FALSE(allows({1, 2, kDead}, {1, kDead})); }

}  // namespace
}  // namespace ostraka::cluster
