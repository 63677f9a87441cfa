// Tests the computation of the cluster version that all members support.
#include "cluster/membership/version_upgrade.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

namespace ostraka::cluster {
namespace {

using model::ClusterVersion;

model::Member member(std::uint32_t id) {
  return {.id = model::NodeId(id), .incarnation = {}, .name = {}, .peer_address = {}};
}

peer::PeerConnectionStatus peer_of(std::uint32_t id, std::uint16_t knows, bool connected = true) {
  peer::PeerConnectionStatus peer;
  peer.id = model::NodeId(id);
  peer.connected = connected;
  peer.knows = ClusterVersion(knows);
  return peer;
}

class SupportedByAll : public ::testing::Test {
 protected:
  [[nodiscard]] ClusterVersion known(const std::vector<peer::PeerConnectionStatus>& peers) const {
    return supported_by_all(members, model::NodeId(1), ClusterVersion(3), peers);
  }
  model::Configuration members{
      .voters = {member(1), member(2)}, .voters_outgoing = {}, .learners = {member(3)}};
};

TEST_F(SupportedByAll, IsTheLowestOfVotersAndLearners) {
  EXPECT_EQ(known({peer_of(2, 3), peer_of(3, 3)}), ClusterVersion(3));
  EXPECT_EQ(known({peer_of(2, 4), peer_of(3, 9)}), ClusterVersion(3));
  EXPECT_EQ(known({peer_of(2, 3), peer_of(3, 1)}), ClusterVersion(1));
}

TEST_F(SupportedByAll, IsNothingWhileOneIsNotThere) {
  EXPECT_TRUE(known({peer_of(2, 3)}).is_none());
  EXPECT_TRUE(known({peer_of(2, 3), peer_of(3, 3, false)}).is_none());
}

TEST_F(SupportedByAll, DoesNotAskWhoIsNoMember) {
  members.learners.clear();
  EXPECT_EQ(known({peer_of(2, 3), peer_of(7, 1)}), ClusterVersion(3));
  members.voters_outgoing = {member(1), member(7)};
  EXPECT_EQ(known({peer_of(2, 3), peer_of(7, 1)}), ClusterVersion(1));
}

TEST_F(SupportedByAll, IsWhatAClusterOfOneKnows) {
  members = {.voters = {member(1)}, .voters_outgoing = {}, .learners = {}};
  EXPECT_EQ(known({}), ClusterVersion(3));
}

}  // namespace
}  // namespace ostraka::cluster
