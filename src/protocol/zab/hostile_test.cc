// Tests that an authenticated but faulty peer cannot crash a node. ZAB is not Byzantine fault
// tolerant, so such a peer can still make replicas disagree.
#include "protocol/zab/testing/hostile.h"

#include "protocol/testing/engine_checks.h"
#include "protocol/zab/testing/single_node_harness.h"

#include <gtest/gtest.h>

#include <limits>
#include <memory>

namespace ostraka::protocol::zab::testing {
namespace {

constexpr std::uint64_t kMost = std::numeric_limits<std::uint64_t>::max();

TEST(HostilePeer, CannotBringEpochsToTheirEnd) {
  SingleNodeHarness node;
  for (const MessageKind kind : {MessageKind::notification, MessageKind::new_epoch,
                                 MessageKind::ping, MessageKind::propose, MessageKind::hand_over}) {
    Message message = SingleNodeHarness::make(2, kind, kMost);
    message.flags = kFlagEstablished;
    message.hint_index = model::LogIndex{2};
    node.receive(message);
    EXPECT_TRUE(node.out.message_refused);
  }
  EXPECT_EQ(node.epoch(), 0U);
  node.lead();  // in an epoch that is later, not earlier
  EXPECT_EQ(node.role(), Role::leader);
}

TEST(HostilePeer, MessagesOfNoKindAreRefused) {
  SingleNodeHarness node;
  for (const std::uint8_t kind : {std::uint8_t{0}, std::uint8_t{16}, std::uint8_t{255}}) {
    Message message = SingleNodeHarness::make(2, MessageKind::ping, 7);
    message.kind = kind;
    node.receive(message);
    EXPECT_TRUE(node.out.message_refused);
    EXPECT_EQ(node.epoch(), 0U) << "what is not understood is not believed";
  }
}

TEST(HostilePeer, IndicesDoNotWrap) {
  SingleNodeHarness node;
  node.accept(1);
  node.receive(SingleNodeHarness::entries(MessageKind::new_leader, 1, kMost - 2, 1, {1, 1, 1, 1}));
  EXPECT_TRUE(node.out.message_refused);
  EXPECT_FALSE(node.out.append.present);
}

// Otherwise the entry that this leader sent could be committed while the log is being replaced.
TEST(HostilePeer, NoSnapshotContradictsWhatItsLeaderSent) {
  SingleNodeHarness node;
  node.adopt(2, {1, 1, 2});
  SnapshotReceived other{.from = model::NodeId{2},
                         .leader_term = model::Term{2},
                         .meta = {model::LogIndex{2}, model::Term{2},
                                  std::make_shared<const model::Configuration>(
                                      protocol::testing::make_configuration({1, 2, 3}, {}))}};
  node.step(other);
  EXPECT_TRUE(node.out.discard_snapshot);
  EXPECT_TRUE(node.out.message_refused);
  EXPECT_FALSE(node.out.install_snapshot.has_value());
}

// An acknowledgement of entries that were never sent is ignored entirely.
TEST(HostilePeer, AcknowledgesNothingThatWasNotSent) {
  SingleNodeHarness node;
  node.discover();
  node.durable();
  Message ack = node.ack(2, MessageKind::ack_new_leader, 0);
  ack.hint_index = model::LogIndex{5};
  node.receive(ack);
  EXPECT_TRUE(node.out.message_refused);
  Message pong = node.ack(2, MessageKind::pong, 0);
  node.receive(pong).step(Applied{});
  EXPECT_EQ(node.role(), Role::candidate) << "nor that it has adopted the epoch";
}

TEST(HostilePeer, FiresNoAssertion) { protocol::testing::expect_no_assertion(hostile(), 30'000); }

}  // namespace
}  // namespace ostraka::protocol::zab::testing
