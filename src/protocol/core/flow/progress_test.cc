// Tests of a follower's progress and flow control.
#include "protocol/core/flow/progress.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace ostraka::protocol {
namespace {

class ProgressTest : public testing::Test {
 protected:
  ProgressTest() { progress_.begin_replicate(now_, settings_); }

  void send(std::uint64_t last) { progress_.on_sent(model::LogIndex(last), 10, now_, settings_); }
  void acknowledge(std::uint64_t durable, std::uint64_t in_memory) {
    progress_.on_acknowledged(model::LogIndex(durable), model::LogIndex(in_memory), now_,
                              settings_);
  }

  Settings settings_;
  base::Instant now_;
  Progress progress_;
};

TEST_F(ProgressTest, OnlyDurableEntriesFreeTheWindow) {
  send(4);
  EXPECT_EQ(progress_.next.value(), 5U);
  acknowledge(0, 4);
  EXPECT_FALSE(progress_.awaits_answer());
  EXPECT_FALSE(progress_.in_flight.empty());
  acknowledge(4, 4);
  EXPECT_TRUE(progress_.in_flight.empty());
}

TEST_F(ProgressTest, AnOvertakenAnswerTakesNothingBack) {
  send(6);
  acknowledge(4, 5);
  acknowledge(2, 3);
  EXPECT_EQ(progress_.match.value(), 4U);
  EXPECT_EQ(progress_.received.value(), 5U);
  EXPECT_TRUE(progress_.is_stale_rejection(model::LogIndex(5)));
  EXPECT_FALSE(progress_.is_stale_rejection(model::LogIndex(6)));
}

TEST_F(ProgressTest, AProbeStartsAfterTheMatchAndDoesNotAdvance) {
  send(6);
  acknowledge(4, 4);
  progress_.begin_probe(model::LogIndex(2), now_);
  send(6);
  EXPECT_EQ(progress_.next.value(), 5U);
  EXPECT_EQ(progress_.probe_last.value(), 6U);
  EXPECT_TRUE(progress_.in_flight.empty());
  EXPECT_FALSE(progress_.is_stale_rejection(model::LogIndex(4)));
}

TEST_F(ProgressTest, AFollowerIsOverdueOnlyAfterTheTimeoutAndALaterHeartbeat) {
  const base::Instant late = now_ + settings_.election_timeout_max * 2;
  EXPECT_FALSE(progress_.is_overdue(1, late));
  send(1);
  EXPECT_FALSE(progress_.is_overdue(1, now_));
  EXPECT_TRUE(progress_.is_overdue(1, late));
  progress_.on_asked(1, now_, settings_);
  EXPECT_GT(progress_.wait_timeout, initial_probe_timeout(settings_));
  EXPECT_FALSE(progress_.is_overdue(1, late));
  EXPECT_TRUE(progress_.is_overdue(2, late));
  progress_.begin_snapshot();
  EXPECT_FALSE(progress_.is_overdue(2, late));
}

TEST_F(ProgressTest, APausedProbeWaitsForALaterHeartbeat) {
  progress_.begin_probe(model::LogIndex(1), now_);
  progress_.pause_probe(3);
  const base::Instant later = now_ + base::Duration::milliseconds(1);
  EXPECT_FALSE(progress_.is_overdue(3, later));
  EXPECT_TRUE(progress_.is_overdue(4, later));
}

TEST_F(ProgressTest, CountsOnlyEntriesThatWereSentBeforeAsResent) {
  send(1);
  Message message;
  for (std::uint64_t index = 1; index <= 2; ++index) {
    EntryMeta& entry = message.entries.emplace_back();
    entry.index = model::LogIndex(index);
    entry.payload_bytes = 7;
  }
  EXPECT_EQ(progress_.resent_bytes(message), 7U);
}

}  // namespace
}  // namespace ostraka::protocol
