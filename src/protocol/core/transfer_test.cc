// Tests of leadership transfer, from the request to its answer.
#include "protocol/core/transfer.h"

#include <gtest/gtest.h>

#include <vector>

namespace ostraka::protocol {
namespace {

constexpr model::NodeId kSelf{1};
constexpr model::NodeId kTarget{2};
constexpr model::NodeId kOther{3};
constexpr std::uint16_t kKind = 7;

base::Instant at(std::int64_t ms) { return base::Instant{} + base::Duration::milliseconds(ms); }

Transfer::Situation leading() {
  return {.leads = true,
          .leader = kSelf,
          .term = model::Term{4},
          .is_voter = true,
          .is_changing = false,
          .deadline = at(500)};
}

struct Asked {
  Transfer transfer{kSelf, kKind};
  Effects out;

  bool ask(const Transfer::Situation& now, model::NodeId to = kTarget) {
    return transfer.begin({.id = RequestId{9}, .to = to}, now, out);
  }
  std::vector<std::uint64_t> phases() const {
    std::vector<std::uint64_t> phases;
    phases.reserve(out.trace.size());
    for (const TraceRecord& record : out.trace) {
      phases.push_back(record.b);
    }
    return phases;
  }
};

TEST(Transfer, IsDoneWhenTheTargetLeadsALaterTerm) {
  Asked asked;
  ASSERT_TRUE(asked.ask(leading()));
  EXPECT_EQ(asked.transfer.to(), kTarget);
  EXPECT_FALSE(asked.transfer.is_timeout_now_sent());
  asked.transfer.note_timeout_now_sent(12, asked.out);
  EXPECT_TRUE(asked.transfer.is_timeout_now_sent());
  EXPECT_EQ(asked.transfer.round(), 12U);
  asked.transfer.note_leader(kSelf, model::Term{4}, asked.out);  // nothing has changed yet
  asked.transfer.note_leader({}, model::Term{5}, asked.out);     // no known leader
  EXPECT_TRUE(asked.out.done.empty());
  asked.transfer.note_leader(kTarget, model::Term{5}, asked.out);
  ASSERT_EQ(asked.out.done.size(), 1U);
  EXPECT_TRUE(asked.out.failed.empty());
  EXPECT_FALSE(asked.transfer.is_under_way());
  EXPECT_EQ(asked.phases(), (std::vector<std::uint64_t>{1, 2, 4}));
}

TEST(Transfer, FailsWhenAnotherNodeLeadsOrTimeIsOver) {
  Asked other;
  ASSERT_TRUE(other.ask(leading()));
  other.transfer.note_leader(kOther, model::Term{5}, other.out);
  ASSERT_EQ(other.out.failed.size(), 1U);
  EXPECT_EQ(other.out.failed[0].code, base::ErrorCode::transfer_failed);
  EXPECT_EQ(other.out.failed[0].leader_hint, kOther);

  Asked late;
  ASSERT_TRUE(late.ask(leading()));
  EXPECT_EQ(late.transfer.deadline(), at(500));
  late.transfer.expire(at(499), kSelf, late.out);
  EXPECT_TRUE(late.transfer.is_under_way());
  late.transfer.expire(at(500), kSelf, late.out);
  ASSERT_EQ(late.out.failed.size(), 1U);
  EXPECT_TRUE(late.out.failed[0].leader_hint.is_none());
  EXPECT_EQ(late.transfer.deadline(), base::Instant::never());
  EXPECT_EQ(late.phases(), (std::vector<std::uint64_t>{1, 3}));
}

TEST(Transfer, WhatCannotBeginIsAnsweredAtOnce) {
  const auto refusal = [](Transfer::Situation now, bool twice = false) {
    Asked asked;
    EXPECT_EQ(twice && asked.ask(leading()), twice);
    EXPECT_FALSE(asked.ask(now));
    EXPECT_EQ(asked.out.failed.size(), 1U);
    return asked.out.failed.at(0).code;
  };
  Transfer::Situation now = leading();
  now.leads = false;
  now.leader = kOther;
  EXPECT_EQ(refusal(now), base::ErrorCode::not_leader);
  now.leader = {};
  EXPECT_EQ(refusal(now), base::ErrorCode::no_leader);
  now = leading();
  now.is_voter = false;
  EXPECT_EQ(refusal(now), base::ErrorCode::invalid_argument);
  now = leading();
  now.is_changing = true;
  EXPECT_EQ(refusal(now), base::ErrorCode::membership_pending);
  EXPECT_EQ(refusal(leading(), /*twice=*/true), base::ErrorCode::busy);

  Asked itself;
  EXPECT_FALSE(itself.ask(leading(), kSelf));
  EXPECT_EQ(itself.out.done.size(), 1U);
}

}  // namespace
}  // namespace ostraka::protocol
