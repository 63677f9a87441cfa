// What the operator is told: for whom a node waits, and no line too often.
#include "node/internal/peer_watch.h"

#include "cluster/membership/members.h"
#include "cluster/rate_limited_log.h"

#include <gtest/gtest.h>

#include <vector>

namespace ostraka::node {
namespace {

model::Configuration three() {
  return cluster::initial_configuration({{.name = "n1", .address = "a:1"},
                                         {.name = "n2", .address = "b:2"},
                                         {.name = "n3", .address = "c:3"}});
}

peer::PeerConnectionStatus peer_of(std::uint32_t id, bool connected, bool hears) {
  peer::PeerConnectionStatus peer;
  peer.id = model::NodeId(id);
  peer.connected = connected;
  peer.hears = hears;
  peer.failure = connected ? "" : "no answer";
  return peer;
}

TEST(Wait, NamesWhoIsMissingWithAddressAndReason) {
  const Wait wait = whom_it_waits_for(three(), model::NodeId(1),
                                      {peer_of(2, false, true), peer_of(3, false, false)});
  EXPECT_TRUE(wait.majority_missing);
  EXPECT_EQ(wait.text,
            "2 of 3 voters are needed and 1 can be reached; missing: n2 at b:2 (no answer), n3 at "
            "c:3 (no answer)");
}

TEST(Wait, TellsAnElectionFromAMissingMajority) {
  const Wait wait = whom_it_waits_for(three(), model::NodeId(1),
                                      {peer_of(2, true, false), peer_of(3, false, false)});
  EXPECT_FALSE(wait.majority_missing);
  EXPECT_EQ(wait.text,
            "an election is under way: 2 of 3 voters are needed and 2 can be reached; missing: n3 "
            "at c:3 (no answer); no other member has a connection to this node");
}

TEST(Wait, OfTwoMajoritiesTheOneThatLacksMoreIsTold) {
  model::Configuration joint = three();
  joint.voters_outgoing = joint.voters;
  joint.voters = {joint.voters.front()};
  const Wait wait = whom_it_waits_for(joint, model::NodeId(1), {});
  EXPECT_TRUE(wait.majority_missing);
  EXPECT_TRUE(wait.text.starts_with("2 of 3 voters")) << wait.text;
}

TEST(RepeatGuard, ALineOfALoopComesOnceAndThenRarely) {
  cluster::RepeatGuard guard;
  std::vector<std::string> written;
  base::Instant now;
  for (int i = 0; i < 20 * 3600; ++i) {  // twenty a second for an hour
    now = now + base::Duration::milliseconds(50);
    if (auto line = guard.admit(now, "again")) {
      written.push_back(std::move(*line));
    }
  }
  ASSERT_GE(written.size(), 3U);
  EXPECT_LE(written.size(), 12U);
  EXPECT_EQ(written[0], "again");
  EXPECT_EQ(written[1], "again (and 199 times before)");
  EXPECT_EQ(guard.admit(now, "something else"), "something else");
}

TEST(RepeatGuard, AfterAPauseALineIsNewAgain) {
  cluster::RepeatGuard guard;
  EXPECT_EQ(guard.admit(base::Instant(), "x"), "x");
  EXPECT_EQ(guard.admit(base::Instant() + base::Duration::seconds(60), "x"), "x");
}

}  // namespace
}  // namespace ostraka::node
