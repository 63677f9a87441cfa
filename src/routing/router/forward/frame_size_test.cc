// Tests commands and replies that exceed the frame size that the other node accepts.
#include "routing/router/forward/frames.h"
#include "routing/router/router_world_test.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::router::testing {
namespace {

constexpr model::NodeId kFar{2};
constexpr std::size_t kTaken = 1U << 20;  // the other node's frame limit

class FrameSizeTest : public RouterTest {
 protected:
  void SetUp() override { transport_.frame_bytes = kTaken; }
  void follow_far() {
    shard_.leader_id = kFar;
    router_->on_leadership(kShard, false, kFar);
    run();
  }
  // Delivers a reply from the leader.
  void hear(const ReplyRecord& record) {
    std::string frame;
    encode_reply(frame, record);
    ASSERT_TRUE(router_->on_frame(kFar, peer::FrameType::forward_reply, kShard, frame));
    run();
  }
  [[nodiscard]] ForwardRequest last_request() const {
    ForwardRequest request;
    EXPECT_TRUE(decode_request(transport_.frames.back().second, request).has_value());
    return request;
  }
  // The replies sent to node 2. The views point into the transport's frames.
  [[nodiscard]] std::vector<ReplyRecord> told() const {
    std::vector<ReplyRecord> records;
    for (const auto& [type, frame] : transport_.frames) {
      base::Reader in(frame);
      ReplyRecord record;
      while (next_reply(in, record).value_or(false)) {
        records.push_back(record);
      }
    }
    return records;
  }
};

TEST_F(FrameSizeTest, ACommandThatTheLeaderDoesNotTakeIsRefusedAndKeepsNobodyWaiting) {
  follow_far();
  const model::SessionId session = last_request().header.session;
  hear({.session = session});
  Session& client = open();
  TestCall& before = submit(client, "before");
  TestCall& large = submit(client, std::string(kTaken, 'w'));
  TestCall& after = submit(client, "after");
  run();
  EXPECT_EQ(large.completions, 1);
  EXPECT_EQ(large.code, ErrorCode::too_large);
  for (const std::uint64_t serial : {1U, 2U, 3U}) {
    hear({.session = session, .number = serial, .results = "ok"});
  }
  EXPECT_EQ(before.text, "ok");
  EXPECT_EQ(after.text, "ok");
}

TEST_F(FrameSizeTest, AReadThatTheLeaderDoesNotTakeIsRefusedAndKeepsNobodyWaiting) {
  follow_far();
  transport_.frames.clear();
  TestCall& before = submit(open(), "before", true);
  TestCall& large = submit(open(), std::string(kTaken, 'r'), true);
  TestCall& after = submit(open(), "after", true);
  run();
  EXPECT_EQ(large.code, ErrorCode::too_large);
  EXPECT_EQ(before.completions + after.completions, 0);
  std::size_t sent = 0;
  for (const auto& [type, frame] : transport_.frames) {
    ForwardRequest request;
    ASSERT_TRUE(decode_request(frame, request).has_value());
    sent += request.reads.size();
  }
  EXPECT_EQ(sent, 2U);
}

TEST_F(FrameSizeTest, AnAnswerThatTheAskerDoesNotTakeIsReplacedByWhatIsCertain) {
  router_->on_leadership(kShard, true, kSelf);
  run();
  shard_.answer_reads = false;
  std::string frame;
  begin_reads(frame);
  add_read(frame, 5, "r");
  ASSERT_TRUE(router_->on_frame(kFar, peer::FrameType::forward_request, kShard, frame));
  frame.clear();
  encode_register(frame, model::SessionId(9));
  ASSERT_TRUE(router_->on_frame(kFar, peer::FrameType::forward_request, kShard, frame));
  ASSERT_EQ(shard_.reads.size(), 1U);
  transport_.frames.clear();
  const std::string large(kTaken, 'a');
  shard_.reads[0]->complete(base::ByteView(large));
  run();
  router_->on_result(kShard, model::SessionId(9), model::Serial(1), base::ByteView(large));
  run();
  const std::vector<ReplyRecord> records = told();
  ASSERT_EQ(records.size(), 2U);
  EXPECT_EQ(error_from(records[0].error).code, ErrorCode::too_large);
  EXPECT_EQ(error_from(records[1].error).code, ErrorCode::unknown_outcome) << "it was done";
  // Half that size is sent unchanged.
  transport_.frames.clear();
  const base::ByteView half = base::ByteView(large).substr(kTaken / 2);
  router_->on_result(kShard, model::SessionId(9), model::Serial(2), half);
  run();
  ASSERT_EQ(told().size(), 1U);
  EXPECT_EQ(told()[0].results, half);
}

}  // namespace
}  // namespace ostraka::router::testing
