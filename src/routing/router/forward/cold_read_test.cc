// The order of reads when one of them waits for the disk.
#include "routing/router/forward/frames.h"
#include "routing/router/router_world_test.h"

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
  std::vector<std::uint64_t> take_forwarded_ids() {
    run();
    std::vector<std::uint64_t> ids;
    for (const auto& [type, body] : std::exchange(transport_.frames, {})) {
      ForwardRequest request;
      EXPECT_TRUE(decode_request(body, request).has_value());
      for (const ForwardedRead& each : request.reads) {
        ids.push_back(each.id);
      }
    }
    return ids;
  }
  void reply(const std::vector<std::uint64_t>& ids) {
    std::string frame;
    for (const std::uint64_t id : ids) {
      encode_reply(frame, {.kind = ReplyKind::read_result, .number = id, .results = "value"});
    }
    router_->on_frame(kOtherNode, peer::FrameType::forward_reply, kShard, frame);
  }
  // Another node sends three reads that must keep their order.
  std::vector<replica::Read*> forward_chain() {
    register_node();
    std::string frame;
    begin_reads(frame);
    for (const std::uint64_t id : {1UL, 2 | kReadFollowsPrevious, 3 | kReadFollowsPrevious}) {
      add_read(frame, id, touch());
    }
    router_->on_frame(kOtherNode, peer::FrameType::forward_request, kShard, frame);
    return std::exchange(shard_.reads, {});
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
      EXPECT_TRUE(repeated->is_repeated);
      repeated->complete(base::ByteView("new"));
    }
    run();
    for (const TestCall* call : calls) {
      EXPECT_EQ(call->text, "new");
    }
    read(client, kind);  // reuses the slot of a repeated read
    run();
    ASSERT_EQ(shard_.reads.size(), 1U);
    EXPECT_FALSE(shard_.reads[0]->is_repeated);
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

// Without the hint, reads that are cold again would advance by one read per round trip.
TEST_F(ColdReadTest, RepeatedReadsAskTheLeaderToKeepTheirOrder) {
  shard_.leader_id = kOtherNode;
  Session& client = open();
  std::vector<TestCall*> calls;
  calls.reserve(3);
  for (int i = 0; i < 3; ++i) {
    calls.push_back(&read(client, ConsistencyKind::linearizable));
  }
  const std::vector<std::uint64_t> first = take_forwarded_ids();
  ASSERT_EQ(first.size(), 3U);
  reply({first[2], first[1], first[0]});

  const std::vector<std::uint64_t> repeated = take_forwarded_ids();
  ASSERT_EQ(repeated.size(), 2U);
  EXPECT_EQ(repeated[0] & kReadFollowsPrevious, 0U);
  EXPECT_NE(repeated[1] & kReadFollowsPrevious, 0U);
  reply(repeated);
  for (const TestCall* call : calls) {
    EXPECT_EQ(call->text, "value");
  }
}

TEST_F(ColdReadTest, TheLeaderRepeatsAReadThatOvertakesItsPredecessor) {
  const std::vector<replica::Read*> reads = forward_chain();
  reads[2]->complete(base::ByteView("old"));
  reads[1]->complete(base::ByteView("old"));
  reads[0]->complete(base::ByteView("first"));
  run();
  ASSERT_EQ(shard_.reads.size(), 2U);
  EXPECT_TRUE(shard_.reads[0]->is_repeated);
  shard_.reads[0]->complete(base::ByteView("second"));
  shard_.reads[1]->complete(base::ByteView("third"));
  run();

  std::vector<std::string> answers;
  for (const auto& [type, body] : transport_.frames) {
    base::Reader in(body);
    for (ReplyRecord record; next_reply(in, record).value();) {
      answers.emplace_back(record.results);
    }
  }
  EXPECT_EQ(answers, (std::vector<std::string>{"first", "second", "third"}));

  shard_.reads.clear();
  std::string frame;
  begin_reads(frame);
  add_read(frame, 4, touch());  // reuses the slot of a repeated read
  router_->on_frame(kOtherNode, peer::FrameType::forward_request, kShard, frame);
  ASSERT_EQ(shard_.reads.size(), 1U);
  EXPECT_FALSE(shard_.reads[0]->is_repeated);
}

TEST_F(ColdReadTest, ADisconnectEndsTheRepeatedReads) {
  const std::vector<replica::Read*> reads = forward_chain();
  reads[1]->complete(base::ByteView("old"));
  reads[0]->complete(base::ByteView("first"));
  router_->on_disconnected(kOtherNode);
  run();
  EXPECT_TRUE(shard_.reads.empty());
}

}  // namespace
}  // namespace ostraka::router::testing
