// Tests the description of the members that a node is waiting for.
#include "node/peers/peer_monitor.h"

#include "cluster/membership/members.h"

#include <gtest/gtest.h>

namespace ostraka::node {
namespace {

model::Configuration three() {
  return cluster::initial_configuration({{.name = "n1", .address = "a:1"},
                                         {.name = "n2", .address = "b:2"},
                                         {.name = "n3", .address = "c:3"}});
}

peer::PeerConnectionStatus peer_of(std::uint32_t id, bool connected, bool has_inbound_connection) {
  peer::PeerConnectionStatus peer;
  peer.id = model::NodeId(id);
  peer.connected = connected;
  peer.has_inbound_connection = has_inbound_connection;
  peer.failure = connected ? "" : "no answer";
  return peer;
}

TEST(Wait, NamesWhoIsMissingWithAddressAndReason) {
  const Wait wait = awaited_members(three(), model::NodeId(1),
                                    {peer_of(2, false, true), peer_of(3, false, false)});
  EXPECT_TRUE(wait.majority_missing);
  EXPECT_EQ(wait.text,
            "2 of 3 voters are needed and 1 can be reached; missing: n2 at b:2 (no answer), n3 at "
            "c:3 (no answer)");
}

TEST(Wait, DistinguishesAnElectionFromAMissingMajority) {
  const Wait wait = awaited_members(three(), model::NodeId(1),
                                    {peer_of(2, true, false), peer_of(3, false, false)});
  EXPECT_FALSE(wait.majority_missing);
  EXPECT_EQ(wait.text,
            "an election is under way: 2 of 3 voters are needed and 2 can be reached; missing: n3 "
            "at c:3 (no answer); no other member has a connection to this node");
}

TEST(Wait, OfTwoMajoritiesTheOneMissingMoreNodesIsReported) {
  model::Configuration joint = three();
  joint.voters_outgoing = joint.voters;
  joint.voters = {joint.voters.front()};
  const Wait wait = awaited_members(joint, model::NodeId(1), {});
  EXPECT_TRUE(wait.majority_missing);
  EXPECT_TRUE(wait.text.starts_with("2 of 3 voters")) << wait.text;
}

}  // namespace
}  // namespace ostraka::node
