// Tests of the pure parts: log time, membership targets, frames and the ring queue.
#include "base/prng.h"
#include "replication/replica/clock/log_clock.h"
#include "replication/replica/clock/protocol_clock.h"
#include "replication/replica/clock/suspend_detector.h"
#include "replication/replica/driver/ring_queue.h"
#include "replication/replica/membership_target.h"
#include "replication/replica/reads/read_index_frame.h"

#include <gtest/gtest.h>

#include <array>
#include <string>

namespace ostraka::replica {
namespace {

constexpr base::Duration kStep = base::Duration::milliseconds(500);
constexpr std::int64_t kHour = 3'600'000;

base::Instant at(std::int64_t ms) {
  return base::Instant::from_nanoseconds(0) + base::Duration::milliseconds(ms);
}
base::WallTime wall(std::int64_t ms) { return base::WallTime::from_milliseconds(ms); }

TEST(LogClock, FollowsTheWallClockNearTheAnchor) {
  LogClock clock(kStep);
  clock.confirm({wall(10'000), wall(10'000)}, at(0));
  EXPECT_EQ(clock.next({at(100), wall(10'105)}), wall(10'105));
  EXPECT_FALSE(clock.wants_quorum({at(100), wall(10'105)}));
}

// A new leader may hear the quorum's clocks before it applies the former leader's last entries.
TEST(LogClock, AnEntryFromBeforeAnOutageDoesNotUndoAConfirmation) {
  LogClock clock(kStep);
  clock.recover(wall(5'000), at(0));
  clock.confirm({wall(kHour), wall(kHour)}, at(800));
  clock.observe(wall(6'000), at(801));
  const ClockSample sample{at(810), wall(kHour + 10)};
  ASSERT_TRUE(clock.is_ready(sample));
  EXPECT_EQ(clock.next(sample), sample.wall);
}

TEST(LogClock, ALateEntryDoesNotLetAFastLeaderStepTwice) {
  LogClock clock(kStep);
  clock.observe(wall(10'500), at(0));  // the former leader's clock was ahead
  clock.begin_leadership();
  clock.confirm({wall(10'020), wall(10'020)}, at(20));
  clock.observe(wall(10'510), at(21));
  EXPECT_EQ(clock.next({at(30), wall(kHour)}), wall(10'530));
}

// The machine was suspended for `ms` of wall time.
TEST(SuspendDetector, FindsThatTheMonotonicClockStoodStill) {
  SuspendDetector watch(base::Duration::milliseconds(250));
  std::int64_t ms = 0;
  for (; ms < 10'000; ms += 70) {  // it runs slow by one per cent at most
    const ClockSample sample{at(ms - (ms / 110)), wall(ms)};
    ASSERT_FALSE(watch.shows_gap(sample)) << ms;
    watch.note(sample);
  }
  EXPECT_LT(watch.steady_from(), at(0) + base::Duration::nanoseconds(1));
  const std::int64_t now = ms - (ms / 110);
  const ClockSample woken{at(now), wall(ms + 8)};
  ASSERT_TRUE(watch.shows_gap(woken));
  watch.note_gap(woken);
  EXPECT_FALSE(watch.shows_gap(woken));
  EXPECT_EQ(watch.steady_from(), at(now + 250));
}

TEST(SuspendDetector, AWallClockThatIsPutBackIsNoGap) {
  SuspendDetector watch(base::Duration::milliseconds(250));
  watch.note({at(0), wall(kHour)});
  EXPECT_FALSE(watch.shows_gap({at(100), wall(100)}));
}

// The log time runs a twentieth slower than the monotonic clock until the wall clocks catch up.
TEST(LogClock, AClockThatWasPutBackIsApproachedWithoutAJump) {
  LogClock clock(kStep);
  clock.confirm({wall(10'000), wall(10'000)}, at(0));
  EXPECT_EQ(clock.next({at(200), wall(10'200)}), wall(10'200));
  std::int64_t last = 10'200;
  // The wall clocks are set back ten seconds. The log time is read more than once per millisecond.
  clock.confirm({wall(200), wall(200)}, at(200));
  for (std::int64_t us = 200'000; us <= 240'000'000; us += 700) {
    const base::Instant now = base::Instant::from_nanoseconds(us * 1000);
    const std::int64_t by_wall = us / 1000;
    const std::int64_t time = clock.next({now, wall(by_wall)}).as_milliseconds();
    ASSERT_GE(time, last);
    ASSERT_LE(time, last + 2);
    ASSERT_GE(time, by_wall);
    last = time;
  }
  EXPECT_LE(last, 240'001);  // caught up after 200 seconds
}

TEST(LogClock, AKeyLivesATwentiethLongerAtMostWhileTheClockIsBehind) {
  LogClock clock(kStep);
  clock.recover(wall(kHour), at(0));
  clock.confirm({wall(5'000), wall(5'000)}, at(0));
  const std::int64_t set = clock.next({at(0), wall(5'000)}).as_milliseconds();
  EXPECT_EQ(set, kHour);
  EXPECT_LT(clock.next({at(500), wall(5'500)}).as_milliseconds(), set + 500);
  EXPECT_GE(clock.next({at(527), wall(5'527)}).as_milliseconds(), set + 500);
  EXPECT_EQ(clock.ahead_of_wall({at(527), wall(5'527)}).as_milliseconds(), kHour - 5'000 - 27);
}

// Only the leader's clock is wrong, so it follows the others' clocks half a second behind.
TEST(LogClock, ALeaderThatIsBehindFollowsTheMajority) {
  LogClock clock(kStep);
  clock.observe(wall(20'000), at(0));
  clock.begin_leadership();
  EXPECT_TRUE(clock.wants_quorum({at(0), wall(0)}));
  EXPECT_TRUE(clock.is_ready({at(0), wall(0)}));
  for (int second = 0; second <= 100; ++second) {
    const std::int64_t right = 20'000 + (second * 1'000);
    const std::int64_t ms = std::int64_t{second} * 1'000;
    clock.confirm({wall(right), wall(right)}, at(ms));
    const base::WallTime time = clock.next({at(ms), wall(ms)});
    ASSERT_GE(time, wall(right - 500));
    ASSERT_LE(time, wall(right));
  }
}

// All clocks were set back an hour, and a follower later takes over. Its anchor is ahead of every
// clock, and must not pull the log time forward.
TEST(LogClock, AFollowerOfALogTimeThatIsAheadTakesOverWithoutAStep) {
  LogClock leader(kStep);
  LogClock follower(kStep);
  leader.recover(wall(kHour), at(0));
  leader.confirm({wall(0), wall(0)}, at(0));
  std::int64_t last = 0;
  for (int ms = 0; ms <= 600'000; ms += 100) {
    const base::WallTime time = leader.next({at(ms), wall(ms)});
    follower.observe(time, at(ms + 1));
    last = time.as_milliseconds();
  }
  follower.begin_leadership();
  const std::int64_t taken = follower.next({at(600'100), wall(600'100)}).as_milliseconds();
  EXPECT_GE(taken, last);
  EXPECT_LE(taken, last + 100);
  // A clock that is a minute ahead of the others' is still bounded.
  EXPECT_FALSE(follower.is_ready({at(600'100), wall(last + 60'000)}));
}

// With the third clock missing, neither of the two can be trusted, so the projection stays.
TEST(LogClock, AnUndecidedMajorityLeavesTheAnchorWhereItIs) {
  LogClock clock(kStep);
  clock.observe(wall(20'000), at(0));
  clock.confirm({wall(5'000), wall(21'000)}, at(1'000));
  EXPECT_EQ(clock.next({at(2'000), wall(22'000)}), wall(22'000));
  clock.confirm({wall(5'000), wall(6'000)}, at(3'000));
  EXPECT_EQ(clock.next({at(4'000), wall(99'000)}).as_milliseconds(), 22'000 + 2'000 * 95 / 100);
}

// The former leader's clock and this leader's are an hour ahead; the third has not answered.
TEST(LogClock, LogTimeDoesNotGoBeyondAPreviousLeadersTimeThatWasAhead) {
  LogClock clock(kStep);
  clock.observe(wall(10'500), at(0));
  clock.begin_leadership();
  clock.confirm({wall(10'000), wall(kHour)}, at(0));
  EXPECT_EQ(clock.next({at(0), wall(kHour)}), wall(10'500));
}

TEST(LogClock, AJumpOfOneHourMovesItByTheBoundOnly) {
  LogClock clock(kStep);
  clock.confirm({wall(10'000), wall(10'000)}, at(0));
  EXPECT_EQ(clock.next({at(1'000), wall(11'000 + kHour)}), wall(11'500));
  // The bound does not creep, however many entries are stamped.
  for (int i = 1; i <= 100; ++i) {
    EXPECT_EQ(clock.next({at(1'000 + i), wall(11'000 + i + kHour)}), wall(11'500 + i));
  }
  EXPECT_TRUE(clock.wants_quorum({at(2'000), wall(12'000 + kHour)}));
}

TEST(LogClock, AfterARestartAQuorumMustAgreeFirst) {
  LogClock clock(kStep);
  clock.recover(wall(10'000), at(0));
  EXPECT_EQ(clock.next({at(0), wall(99'000)}), wall(10'000));
  EXPECT_FALSE(clock.is_ready({at(0), wall(99'000)}));
  clock.confirm({wall(98'900), wall(98'900)}, at(5));
  EXPECT_TRUE(clock.is_ready({at(5), wall(99'000)}));
  EXPECT_EQ(clock.next({at(5), wall(99'000)}), wall(99'000));
}

TEST(LogClock, ANewLeaderThatFollowedNeedsNoQuorum) {
  LogClock clock(kStep);
  clock.observe(wall(10'000), at(0));
  clock.begin_leadership();
  EXPECT_TRUE(clock.is_ready({at(1'000), wall(11'050)}));
  // A leader whose own clock is far ahead must wait for a quorum.
  EXPECT_FALSE(clock.is_ready({at(1'000), wall(16'000)}));
}

TEST(LogClock, MajorityTimeIgnoresAMinorityThatIsAhead) {
  std::array<base::WallTime, 3> three{wall(3'600'000), wall(1'000), wall(1'010)};
  EXPECT_EQ(majority_time(three), wall(1'010));
  std::array<base::WallTime, 4> four{wall(9'000), wall(8'000), wall(1'010), wall(1'000)};
  EXPECT_EQ(majority_time(four), wall(1'010));
  std::array<base::WallTime, 1> one{wall(7)};
  EXPECT_EQ(majority_time(one), wall(7));
}

model::Member member(std::uint32_t id) {
  return {model::NodeId(id), {}, "n" + std::to_string(id), "n" + std::to_string(id) + ":1"};
}

TEST(MembershipTarget, LearnerThenVoterThenGone) {
  model::Configuration now;
  now.voters = {member(1), member(3)};
  const Target learner = *with_learner(now, member(2));
  ASSERT_EQ(learner->learners.size(), 1U);
  const Target voter = *with_promoted(*learner, model::NodeId(2));
  ASSERT_EQ(voter->voters.size(), 3U);
  EXPECT_EQ(voter->voters[1].id, model::NodeId(2));
  EXPECT_TRUE(voter->learners.empty());
  const Target gone = *without(*voter, model::NodeId(1));
  const Target highest_gone = *without(*voter, model::NodeId(3));
  EXPECT_EQ(next_node_id(*voter), model::NodeId(4));
  EXPECT_EQ(next_node_id(*highest_gone), model::NodeId(4)) << "an identifier is given once";
  EXPECT_EQ(gone->voters.size(), 2U);
}

TEST(MembershipTarget, RefusesWhatMakesNoSense) {
  model::Configuration now;
  now.voters = {member(1)};
  EXPECT_EQ(with_learner(now, member(1)).error().code, base::ErrorCode::already_exists);
  model::Member same_address = member(2);
  same_address.peer_address = member(1).peer_address;
  EXPECT_EQ(with_learner(now, same_address).error().code, base::ErrorCode::already_exists);
  EXPECT_EQ(with_promoted(now, model::NodeId(2)).error().code, base::ErrorCode::not_found);
  EXPECT_EQ(with_promoted(now, model::NodeId(1)).error().code, base::ErrorCode::already_exists);
  EXPECT_EQ(without(now, model::NodeId(2)).error().code, base::ErrorCode::not_found);
  EXPECT_EQ(without(now, model::NodeId(1)).error().code, base::ErrorCode::invalid_argument);
  now.voters_outgoing = {member(2)};
  EXPECT_EQ(without(now, model::NodeId(1)).error().code, base::ErrorCode::membership_pending);
}

TEST(ReadIndexFrame, RoundTripsAndRefusesDamage) {
  ReadIndexReply reply;
  reply.kind = ReadIndexKind::clock;
  reply.ticket = 77;
  reply.ok = true;
  reply.index = model::LogIndex(12);
  reply.wall = wall(-5);
  std::string bytes;
  encode(reply, bytes);
  const auto decoded = decode_read_index_reply(bytes);
  ASSERT_TRUE(decoded.has_value());
  EXPECT_EQ(decoded->ticket, 77U);
  EXPECT_EQ(decoded->index, model::LogIndex(12));
  EXPECT_EQ(decoded->wall, wall(-5));
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(decode_read_index_reply(std::string_view(bytes).substr(0, size)).has_value());
  }
  bytes[0] = 9;
  EXPECT_EQ(decode_read_index_reply(bytes).error().code, base::ErrorCode::format_unknown);
  std::string request;
  encode(ReadIndexRequest{}, request);
  EXPECT_TRUE(decode_read_index_request(request).has_value());
  EXPECT_FALSE(decode_read_index_request(request + "x").has_value());
}

TEST(ReadIndexFrame, AQuiesceRequestSaysWhereEverybodyStands) {
  ReadIndexRequest offer;
  offer.kind = ReadIndexKind::quiesce;
  offer.ticket = 5;
  offer.term = model::Term(7);
  offer.last = model::LogIndex(9);
  std::string bytes;
  encode(offer, bytes);
  const auto decoded = decode_read_index_request(bytes);
  ASSERT_TRUE(decoded.has_value());
  EXPECT_EQ(decoded->ticket, 5U);
  EXPECT_EQ(decoded->term, model::Term(7));
  EXPECT_EQ(decoded->last, model::LogIndex(9));
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(decode_read_index_request(std::string_view(bytes).substr(0, size)).has_value());
  }
}

// Over any quiesced periods, the clock never goes back and never runs ahead, and a period longer
// than a lease ends the lease.
TEST(ProtocolClock, CountsOfAQuiescenceALeaseAtMost) {
  constexpr base::Duration kLease = base::Duration::milliseconds(250);
  base::Prng prng(3);
  ProtocolClock clock(kLease);
  base::Instant now = base::Instant::from_nanoseconds(1'000'000'000);
  base::Instant before = clock.at(now);
  for (int i = 0; i < 1000; ++i) {
    const base::Duration step = base::Duration::milliseconds(prng.between(0, 600));
    const bool quiesce_count = prng.chance(1, 2);
    if (quiesce_count) {
      clock.enter_quiescence(now);
      EXPECT_LE(clock.at(now + step / 2), before + step / 2);
    }
    now = now + step;
    if (quiesce_count) {
      EXPECT_EQ(clock.wake(now), step >= kLease);
    }
    const base::Duration counted = quiesce_count ? std::min(step, kLease) : step;
    EXPECT_EQ(clock.at(now), before + counted);
    before = clock.at(now);
    EXPECT_EQ(clock.when(before + kLease), now + kLease);
  }
  EXPECT_EQ(clock.when(base::Instant::never()), base::Instant::never());
}

TEST(RingQueue, KeepsOrderOverGrowth) {
  RingQueue<int> queue;
  int next = 0;
  int expected = 0;
  for (int round = 0; round < 100; ++round) {
    for (int i = 0; i < round % 7 + 1; ++i) {
      queue.push(next++);
    }
    for (int i = 0; i < round % 5 && !queue.empty(); ++i) {
      EXPECT_EQ(queue.front(), expected++);
      queue.pop();
    }
  }
  for (std::size_t i = 0; i < queue.size(); ++i) {
    EXPECT_EQ(queue[i], expected + static_cast<int>(i));
  }
}

}  // namespace
}  // namespace ostraka::replica
