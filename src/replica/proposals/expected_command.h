// Whether a proposal should wait for a command that is known to be on its way.
//
// A push calls a waiter on another node, whose command to take the element arrives one round trip
// later. Where disks are slower than the network it would then wait for the push's write and need a
// second one; if the push waits for it instead, one write does for both. Where they are faster the
// push would only be late. So both times are measured. Threads: the shard's reactor.
#pragma once

#include "base/time.h"
#include "model/ids.h"

#include <algorithm>
#include <optional>

namespace ostraka::replica {

class ExpectedCommand {
 public:
  // Somebody was asked for a command.
  void expect(base::Instant now) { expected_since_ = now; }
  [[nodiscard]] bool is_expected() const { return expected_since_.has_value(); }
  // Any command ends the wait: where others come sooner, commits are shared anyway. One that comes
  // very late, or never and another one after it, counts little.
  void on_arrival(base::Instant now) {
    learn(arrival_, std::min(now - *expected_since_, commit_ * 2));
    expected_since_.reset();
    is_timing_ = true;
  }

  // Until when what is open should wait; none: it should not.
  [[nodiscard]] std::optional<base::Instant> wait_until() const {
    const bool is_worthwhile = is_expected() && arrival_ * 2 < commit_;
    return is_worthwhile ? std::optional(*expected_since_ + commit_) : std::nullopt;
  }

  // Commits are timed only around an expected command: others need not read the clock for it.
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
    // A disk that has stalled once is no slow disk.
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
