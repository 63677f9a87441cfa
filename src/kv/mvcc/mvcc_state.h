// A shard's hybrid clock, and how much of its past it keeps. Part of the replicated state, so a
// moment that was read stays closed whoever leads.
//
// docs/design/0018-the-past.md; format: docs/formats/state.md. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"
#include "port/engine.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {

class Past {
 public:
  using Moment = codec::Moment;

  // Numbers from commands: sums of two of them must not overflow.
  [[nodiscard]] static Moment bounded(Moment moment) {
    return std::clamp<Moment>(moment, 0, kMomentMax);
  }
  [[nodiscard]] static Moment moment_of(base::WallTime time) {
    return std::clamp<Moment>(time.as_milliseconds(), 0, kMomentMax / codec::kMomentsPerMs) *
           codec::kMomentsPerMs;
  }

  // An entry with this log time is applied.
  void advance(base::WallTime log_time) {
    log_ = moment_of(log_time);
    now_ = log_;
    if (lead_ != 0 || is_kept()) [[unlikely]] {
      advance_in_detail();
    }
  }
  // Of writes; never falls. Earlier moments are closed, but for what is staged.
  [[nodiscard]] Moment now() const { return now_; }
  // No write has an earlier moment from here on.
  void reach(Moment moment);
  // Whether the moment may be reached on the word of somebody else.
  [[nodiscard]] bool is_near(Moment moment) const;

  [[nodiscard]] bool is_kept() const { return since_ != 0; }
  // The earliest moment that can be read; 0: none.
  [[nodiscard]] Moment since() const { return since_; }
  [[nodiscard]] std::int64_t policy_ms() const { return policy_ms_; }
  // For how long behind this log time all from now on is kept for readers.
  [[nodiscard]] std::int64_t held_ms(base::WallTime log_time) const;
  void set_policy(std::int64_t ms);
  // What there still is from `from` on (0: now) stays for so long. A hold with an `owner` takes the
  // place of that one's last, so 0 ms end it.
  void hold(Moment from, std::int64_t ms, std::uint64_t owner = 0);
  // Keys have changed without leaving their former rows: nothing before now can be read.
  void begin_anew();
  // Takes over the clock and the promises of a neighbour whose keys come here.
  void absorb(const Past& other, base::WallTime log_time);

  // Errors: io_error, corruption, format_unknown.
  [[nodiscard]] base::Status load(port::Engine& engine, model::ShardId shard,
                                  base::WallTime log_time);
  // Empty when there is nothing to say.
  [[nodiscard]] std::string encode() const;
  void emit(port::WriteBatch& batch, model::ShardId shard);
  // For a shard that goes on with keys of this one.
  void copy_to(port::WriteBatch& batch, model::ShardId shard) const;
  [[nodiscard]] Past clock_alone() const;

 private:
  struct Hold {
    Moment from = 0;
    Moment until = 0;  // by log time
  };
  static constexpr Moment kMomentMax = Moment{1} << 61;

  void advance_in_detail();
  void add_hold(const Hold& added);
  void add_hold(std::uint64_t owner, const Hold& added);
  void set_since();

  Moment log_ = 0;
  Moment now_ = 0;
  // The last moment that was reached ahead of the log time; 0: none. It waits for the log time:
  // running along, it would make each step of that, too, and get ahead of all clocks.
  Moment lead_ = 0;
  Moment since_ = 0;
  std::int64_t policy_ms_ = 0;
  std::vector<Hold> holds_;  // both members rise
  std::map<std::uint64_t, Hold> owned_;
  bool is_dirty_ = false;
};

}  // namespace ostraka::kv
