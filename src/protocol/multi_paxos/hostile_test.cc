// Tests that an authenticated but faulty peer cannot crash a node. Multi-Paxos is not Byzantine
// fault tolerant, so such a peer can still make replicas disagree.
#include "protocol/multi_paxos/testing/hostile.h"

#include "protocol/multi_paxos/testing/single_node_harness.h"
#include "protocol/testing/engine_checks.h"

#include <gtest/gtest.h>

#include <limits>

namespace ostraka::protocol::multi_paxos::testing {
namespace {

constexpr std::uint64_t kMost = std::numeric_limits<std::uint64_t>::max();

TEST(HostilePeer, BallotsBelongToTheirProposers) {
  SingleNodeHarness node;
  for (const MessageKind kind : {MessageKind::prepare, MessageKind::accept, MessageKind::heartbeat,
                                 MessageKind::timeout_now}) {
    Message message = SingleNodeHarness::make(2, kind, b(7, 3));
    message.index = model::LogIndex{1};
    node.receive(message);
    EXPECT_TRUE(node.out.message_refused);
  }
  EXPECT_EQ(node.ballot(), 0U);
}

TEST(HostilePeer, OrdinalsDoNotWrap) {
  SingleNodeHarness node;
  node.receive(SingleNodeHarness::make(2, MessageKind::heartbeat, kMost));
  EXPECT_TRUE(node.out.message_refused);
  node.receive(SingleNodeHarness::accept(2, b(1, 2), {{kMost, b(1, 2)}}));
  EXPECT_TRUE(node.out.message_refused);
  node.receive(SingleNodeHarness::accept(2, b(1, 2), {{kSlotsAheadMax + 2, b(1, 2)}}));
  EXPECT_TRUE(node.out.message_refused) << "no place for it";
  node.receive(SingleNodeHarness::accept(2, b(2, 2), {{1, b(1, 2)}}));
  EXPECT_TRUE(node.out.message_refused) << "of an older ballot and not chosen";
}

TEST(HostilePeer, FiresNoAssertion) { protocol::testing::expect_no_assertion(hostile(), 10'000); }

}  // namespace
}  // namespace ostraka::protocol::multi_paxos::testing
