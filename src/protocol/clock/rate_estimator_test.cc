// Tests of clock drift detection under network delays and clock jumps.
#include "protocol/clock/rate_estimator.h"

#include "base/prng.h"

#include <gtest/gtest.h>

namespace ostraka::protocol::clock {
namespace {

using base::Duration;
using base::Instant;

constexpr std::int64_t kAllowed = 20;  // per mille

// A peer whose clock runs at its own rate, behind a network with delays.
struct Peer {
  std::int64_t rate_per_mille = 1000;
  Duration delay_min;
  Duration delay_max;
  base::Prng prng{7};
  Instant now = Instant::from_nanoseconds(1'000'000'000);
  Duration ahead = Duration();  // its clock minus true time

  Duration delay() {
    return Duration::nanoseconds(
        prng.between(delay_min.as_nanoseconds(), delay_max.as_nanoseconds()));
  }
  void pass(Duration time) {
    now = now + time;
    ahead = ahead + time / 1000 * (rate_per_mille - 1000);
  }
  RateVerdict ask(RateEstimator& estimator) {
    NtpTimestamps readings;
    readings.asked = now;
    pass(delay());
    readings.was_asked = readings.answers = now + ahead;
    pass(delay());
    readings.has_answer = now;
    return estimator.add(*sample_of(readings), now, kAllowed);
  }
  // Samples every 50 ms.
  RateVerdict ask_for(RateEstimator& estimator, Duration time) {
    RateVerdict verdict = RateVerdict::unknown;
    for (const Instant end = now + time; now < end; pass(Duration::milliseconds(50))) {
      verdict = ask(estimator);
    }
    return verdict;
  }
};

Peer near(std::int64_t rate) {
  return {.rate_per_mille = rate,
          .delay_min = Duration::microseconds(50),
          .delay_max = Duration::microseconds(200)};
}

TEST(RateEstimator, TwoHeartbeatsSufficeInALowLatencyNetwork) {
  for (const std::int64_t rate : {995, 1000, 1005}) {
    RateEstimator estimator;
    Peer peer = near(rate);
    EXPECT_EQ(peer.ask(estimator), RateVerdict::unknown);
    peer.pass(Duration::milliseconds(50));
    EXPECT_EQ(peer.ask(estimator), RateVerdict::within) << rate;
  }
  for (const std::int64_t rate : {950, 1050}) {
    RateEstimator estimator;
    Peer peer = near(rate);
    peer.ask(estimator);
    peer.pass(Duration::milliseconds(50));
    EXPECT_EQ(peer.ask(estimator), RateVerdict::beyond) << rate;
    EXPECT_NEAR(static_cast<double>(estimator.parts_per_million()),
                static_cast<double>(rate - 1000) * 1000, 10'000);
  }
}

// Under any delays, a correct clock is never reported and a drifting clock is detected.
TEST(RateEstimator, DelaysOnlyMakeItSlower) {
  for (const std::int64_t rate : {1008, 1050}) {
    RateEstimator estimator;
    Peer peer{.rate_per_mille = rate,
              .delay_min = Duration::milliseconds(20),
              .delay_max = Duration::milliseconds(90)};
    const RateVerdict right = rate == 1050 ? RateVerdict::beyond : RateVerdict::within;
    for (int i = 0; i < 40; ++i) {
      const RateVerdict verdict = peer.ask_for(estimator, Duration::milliseconds(500));
      EXPECT_TRUE(verdict == right || verdict == RateVerdict::unknown);
    }
    EXPECT_EQ(estimator.verdict(), right);
  }
}

TEST(RateEstimator, FiftyRoundTripsSufficeBetweenContinents) {
  RateEstimator estimator;
  Peer peer{.rate_per_mille = 1000,
            .delay_min = Duration::milliseconds(150),
            .delay_max = Duration::milliseconds(150)};
  EXPECT_EQ(peer.ask_for(estimator, Duration::seconds(14)), RateVerdict::unknown);
  EXPECT_EQ(peer.ask_for(estimator, Duration::seconds(2)), RateVerdict::within);
}

TEST(RateEstimator, FollowsARateThatChanges) {
  RateEstimator estimator;
  Peer peer = near(1000);
  EXPECT_EQ(peer.ask_for(estimator, Duration::seconds(20)), RateVerdict::within);
  peer.rate_per_mille = 1060;
  EXPECT_EQ(peer.ask_for(estimator, Duration::milliseconds(101)), RateVerdict::beyond);
  EXPECT_EQ(peer.ask_for(estimator, Duration::seconds(20)), RateVerdict::beyond);
  peer.rate_per_mille = 1000;
  EXPECT_EQ(peer.ask_for(estimator, Duration::milliseconds(151)), RateVerdict::within);
}

// One of the two machines was suspended or restarted.
TEST(RateEstimator, AJumpIsNoRate) {
  RateEstimator estimator;
  Peer peer = near(1000);
  peer.ask_for(estimator, Duration::seconds(5));
  peer.ahead = peer.ahead + Duration::seconds(3);
  EXPECT_EQ(peer.ask(estimator), RateVerdict::jumped);
  EXPECT_EQ(estimator.verdict(), RateVerdict::unknown);
  peer.pass(Duration::milliseconds(50));
  EXPECT_EQ(peer.ask(estimator), RateVerdict::within);
}

}  // namespace
}  // namespace ostraka::protocol::clock
