// Tests of the read-index protocol against a fake engine.
#include "protocol/core/reads/read_index.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace ostraka::protocol {
namespace {

struct FakeReadHost final : ReadIndexHost {
  [[nodiscard]] model::LogIndex commit_index() const override { return commit; }
  [[nodiscard]] bool knows_commit_index() const override { return knows_commit; }
  [[nodiscard]] bool has_read_lease() const override { return leased; }
  [[nodiscard]] std::uint64_t confirmed_round() const override { return confirmed; }
  [[nodiscard]] std::uint64_t start_read_round() override { return ++round; }
  [[nodiscard]] model::LogIndex match_of(model::NodeId) const override { return match; }
  Message& compose_read_request(model::NodeId) override { return requests.emplace_back(); }
  Message& compose_read_reply(model::NodeId) override { return replies.emplace_back(); }
  void complete_read(RequestId id, model::LogIndex index) override {
    completed.emplace_back(id.value(), index.value());
  }
  void fail(RequestId, base::ErrorCode code) override { failed.push_back(code); }
  void arm_deadline(base::Instant) override {}

  model::LogIndex commit{5};
  model::LogIndex match{3};
  bool knows_commit = true;
  bool leased = false;
  std::uint64_t round = 0;
  std::uint64_t confirmed = 0;
  std::vector<Message> requests;
  std::vector<Message> replies;
  std::vector<std::pair<std::uint64_t, std::uint64_t>> completed;  // request, index
  std::vector<base::ErrorCode> failed;
};

class ReadIndexTest : public testing::Test {
 protected:
  using Completed = decltype(FakeReadHost::completed);
  static constexpr base::Instant kDue = base::Instant::from_nanoseconds(1'000);
  static constexpr model::NodeId kOther{2};

  void add(std::uint64_t id) { reads_.add({.id = RequestId(id), .deadline = kDue}); }

  FakeReadHost host_;
  ReadIndex reads_{host_};
};

TEST_F(ReadIndexTest, ALeaseAnswersWithoutARound) {
  host_.leased = true;
  add(1);
  EXPECT_EQ(host_.completed, (Completed{{1, 5}}));
  EXPECT_EQ(host_.round, 0U);
}

TEST_F(ReadIndexTest, ARoundDoesNotServeReadsThatArrivedAfterItBegan) {
  add(1);
  host_.commit = model::LogIndex(7);
  add(2);
  add(3);
  EXPECT_TRUE(host_.completed.empty());
  host_.confirmed = 1;
  reads_.advance();
  EXPECT_EQ(host_.completed, (Completed{{1, 5}}));
  host_.confirmed = 2;
  reads_.advance();
  EXPECT_EQ(host_.completed, (Completed{{1, 5}, {2, 7}, {3, 7}}));
  EXPECT_EQ(host_.round, 2U);
}

TEST_F(ReadIndexTest, ANewLeaderStartsNoRoundUntilItKnowsTheCommitIndex) {
  host_.knows_commit = false;
  add(1);
  EXPECT_EQ(host_.round, 0U);
  host_.knows_commit = true;
  reads_.advance();
  EXPECT_EQ(host_.round, 1U);
}

TEST_F(ReadIndexTest, AReplyCommitsNoMoreThanTheFollowerMatches) {
  host_.leased = true;
  reads_.add({.origin = kOther, .context = 9, .deadline = kDue});
  ASSERT_EQ(host_.replies.size(), 1U);
  EXPECT_EQ(host_.replies[0].context, 9U);
  EXPECT_EQ(host_.replies[0].index, host_.commit);
  EXPECT_EQ(host_.replies[0].commit, host_.match);
}

TEST_F(ReadIndexTest, LosingLeadershipRefusesLocalAndRemoteReads) {
  add(1);
  reads_.add({.origin = kOther, .context = 9, .deadline = kDue});
  reads_.fail_pending();
  EXPECT_EQ(host_.failed, std::vector{base::ErrorCode::no_leader});
  ASSERT_EQ(host_.replies.size(), 1U);
  EXPECT_TRUE(host_.replies[0].reject);
}

TEST_F(ReadIndexTest, AFullQueueRefusesWithBusy) {
  for (std::size_t id = 1; id <= kPendingReadsMax + 1; ++id) {
    add(id);
  }
  EXPECT_EQ(host_.failed, std::vector{base::ErrorCode::busy});
}

TEST_F(ReadIndexTest, AForwardedReadCompletesOnlyOnce) {
  reads_.forward(RequestId(1), kOther, kDue);
  ASSERT_EQ(host_.requests.size(), 1U);
  Message reply = host_.requests[0];
  reply.index = model::LogIndex(8);
  EXPECT_TRUE(reads_.on_reply(reply));
  EXPECT_FALSE(reads_.on_reply(reply));
  EXPECT_EQ(host_.completed, (Completed{{1, 8}}));
}

TEST_F(ReadIndexTest, AForwardedReadFailsWithoutALeaderOrWhenRefused) {
  reads_.forward(RequestId(1), {}, kDue);
  reads_.forward(RequestId(2), kOther, kDue);
  ASSERT_EQ(host_.requests.size(), 1U);
  Message reply = host_.requests[0];
  reply.reject = true;
  EXPECT_FALSE(reads_.on_reply(reply));
  EXPECT_EQ(host_.failed, std::vector(2, base::ErrorCode::no_leader));
}

TEST_F(ReadIndexTest, ReadsOfBothSidesExpire) {
  add(1);
  reads_.forward(RequestId(2), kOther, kDue);
  reads_.expire(base::Instant());
  EXPECT_TRUE(host_.failed.empty());
  reads_.expire(kDue);
  EXPECT_EQ(host_.failed, (std::vector{base::ErrorCode::no_quorum, base::ErrorCode::no_leader}));
}

}  // namespace
}  // namespace ostraka::protocol
