// Decides whether a proposal should wait for a command that is known to be on its way.
//
// A push wakes a blocked client on another node, whose pop arrives one round trip later. If the
// disk is slower than the network, the pop would wait for the push's write and then need a second
// write; if the push waits instead, one write serves both. If the disk is faster, waiting only
// delays the push. Both latencies are therefore measured.
// Threads: the shard's reactor.
#pragma once

#include "base/time.h"
#include "model/ids.h"

#include <algorithm>
#include <optional>

namespace ostraka::replica {

class ExpectedCommand {
 public:
  // Another node was asked to send a command.
  void expect(base::Instant now) { expected_since_ = now; }
  [[nodiscard]] bool is_expected() const { return expected_since_.has_value(); }
  // Any command ends the wait: if others arrive sooner, commits are shared anyway. The sample is
  // capped, because the expected command may arrive very late or never.
  void on_arrival(base::Instant now) {
    learn(arrival_, std::min(now - *expected_since_, commit_ * 2));
    expected_since_.reset();
    is_timing_ = true;
  }

  // The time until which the open entries should wait, if waiting is worthwhile.
  [[nodiscard]] std::optional<base::Instant> wait_until() const {
    const bool is_worthwhile = is_expected() && arrival_ * 2 < commit_;
    return is_worthwhile ? std::optional(*expected_since_ + commit_) : std::nullopt;
  }

  // Commits are timed only around an expected command, so other commits need not read the clock.
  [[nodiscard]] bool wants_timing() const {
    return (is_expected() || is_timing_) && timed_.is_none();
  }
  void on_proposed(model::LogIndex index, base::Instant now) {
    timed_ = index;
    proposed_at_ = now;
    is_timing_ = false;
  }
  [[nodiscard]] bool is_timed_within(model::LogIndex applied) const {
    return !timed_.is_none() && timed_ <= applied;
  }
  void on_applied(base::Instant now) {
    // Capped, so that a single stall does not make the disk look slow.
    learn(commit_, std::min(now - proposed_at_, commit_ * 2 + kStep));
    timed_ = {};
  }

 private:
  static constexpr base::Duration kStep = base::Duration::microseconds(100);

  static void learn(base::Duration& mean, base::Duration sample) {
    constexpr int kSamples = 8;
    mean = mean + (sample - mean) / kSamples;
  }

  base::Duration arrival_;
  base::Duration commit_;
  std::optional<base::Instant> expected_since_;
  model::LogIndex timed_;
  base::Instant proposed_at_;
  bool is_timing_ = false;
};

}  // namespace ostraka::replica
