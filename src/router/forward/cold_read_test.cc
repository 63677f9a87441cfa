// The order of reads when one of them waits for the disk.
#include "router/forward/frames.h"
#include "router/router_world_test.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace ostraka::router::testing {
namespace {

constexpr model::NodeId kOtherNode{2};

class ColdReadTest : public RouterTest {
 protected:
  ColdReadTest() { shard_.answer_reads = false; }

  TestCall& read(Session& from, ConsistencyKind kind) {
    calls_.push_back(std::make_unique<TestCall>());
    TestCall& call = *calls_.back();
    call.command = base::Buffer::copy(touch());
    call.read_only = true;
    call.consistency.kind = kind;
    call.deadline = executor_.now() + Duration::seconds(5);
    from.submit(call);
    return call;
  }
  // The first read is answered last, and sees a newer state than the others did.
  void expect_repeated_together(ConsistencyKind kind) {
    Session& client = open();
    const std::vector<TestCall*> calls = {&read(client, kind), &read(client, kind),
                                          &read(client, kind)};
    run();
    const std::vector<replica::Read*> first_round = std::exchange(shard_.reads, {});
    ASSERT_EQ(first_round.size(), 3U);
    first_round[1]->complete(base::ByteView("old"));
    first_round[2]->complete(base::ByteView("old"));
    first_round[0]->complete(base::ByteView("new"));
    run();
    ASSERT_EQ(shard_.reads.size(), 2U);
    for (replica::Read* repeated : std::exchange(shard_.reads, {})) {
      repeated->complete(base::ByteView("new"));
    }
    run();
    for (const TestCall* call : calls) {
      EXPECT_EQ(call->text, "new");
    }
  }
};

TEST_F(ColdReadTest, OvertakingReadsAreRepeatedTogether) {
  register_node();
  expect_repeated_together(ConsistencyKind::linearizable);
}

TEST_F(ColdReadTest, OvertakingStaleReadsNeedNoLeader) {
  shard_.leader_id = {};
  expect_repeated_together(ConsistencyKind::stale);
}

// On two connections, the older reply could arrive after the newer and be taken as in order.
TEST_F(ColdReadTest, RepliesThatOvertakeAColdReadShareItsConnection) {
  register_node();
  std::string frame;
  begin_reads(frame);
  for (std::uint64_t id = 1; id <= 3; ++id) {
    add_read(frame, id, touch());
  }
  router_->on_frame(kOtherNode, peer::FrameType::forward_request, kShard, frame);
  const std::vector<replica::Read*> reads = std::exchange(shard_.reads, {});
  ASSERT_EQ(reads.size(), 3U);
  reads[0]->on_cold();
  for (const auto& [read, channel] :
       {std::pair(reads[1], peer::Channel::bulk), std::pair(reads[0], peer::Channel::bulk),
        std::pair(reads[2], peer::Channel::control)}) {
    transport_.frames.clear();
    read->complete(base::ByteView("value"));
    run();
    EXPECT_EQ(transport_.frames.size(), 1U);
    EXPECT_EQ(transport_.last_channel, channel);
  }
}

}  // namespace
}  // namespace ostraka::router::testing
