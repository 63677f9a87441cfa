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

class MvccState {
 public:
  using Timestamp = codec::Timestamp;

  // Numbers from commands: sums of two of them must not overflow.
  [[nodiscard]] static Timestamp bounded(Timestamp timestamp) {
    return std::clamp<Timestamp>(timestamp, 0, kTimestampMax);
  }
  [[nodiscard]] static Timestamp timestamp_of(base::WallTime time) {
    return std::clamp<Timestamp>(time.as_milliseconds(), 0,
                                 kTimestampMax / codec::kTimestampsPerMs) *
           codec::kTimestampsPerMs;
  }

  // An entry with this log time is applied.
  void advance(base::WallTime log_time) {
    log_ = timestamp_of(log_time);
    now_ = log_;
    if (lead_ != 0 || is_retained()) [[unlikely]] {
      advance_slow_path();
    }
  }
  // Of writes; never falls. Earlier moments are closed, but for what is staged.
  [[nodiscard]] Timestamp now() const { return now_; }
  // No write has an earlier moment from here on.
  void reach(Timestamp timestamp);
  // Whether the moment may be reached on the word of somebody else.
  [[nodiscard]] bool is_within_skew(Timestamp timestamp) const;

  [[nodiscard]] bool is_retained() const { return since_ != 0; }
  // The earliest moment that can be read; 0: none.
  [[nodiscard]] Timestamp since() const { return since_; }
  [[nodiscard]] std::int64_t retention_ms() const { return retention_ms_; }
  // For how long behind this log time all from now on is kept for readers.
  [[nodiscard]] std::int64_t held_ms(base::WallTime log_time) const;
  void set_retention(std::int64_t ms);
  // What there still is from `from` on (0: now) stays for so long. A hold with an `owner` takes the
  // place of that one's last, so 0 ms end it.
  void hold(Timestamp from, std::int64_t ms, std::uint64_t owner = 0);
  // Keys have changed without leaving their former rows: nothing before now can be read.
  void reset_history();
  // Takes over the clock and the promises of a neighbour whose keys come here.
  void absorb(const MvccState& other, base::WallTime log_time);

  // Errors: io_error, corruption, format_unknown.
  [[nodiscard]] base::Status load(port::Engine& engine, model::ShardId shard,
                                  base::WallTime log_time);
  // Empty when there is nothing to say.
  [[nodiscard]] std::string encode() const;
  void emit(port::WriteBatch& batch, model::ShardId shard);
  // For a shard that goes on with keys of this one.
  void copy_to(port::WriteBatch& batch, model::ShardId shard) const;
  [[nodiscard]] MvccState without_retention() const;

 private:
  struct RetentionHold {
    Timestamp from = 0;
    Timestamp until = 0;  // by log time
  };
  static constexpr Timestamp kTimestampMax = Timestamp{1} << 61;

  void advance_slow_path();
  void add_hold(const RetentionHold& added);
  void add_hold(std::uint64_t owner, const RetentionHold& added);
  void set_since();

  Timestamp log_ = 0;
  Timestamp now_ = 0;
  // The last moment that was reached ahead of the log time; 0: none. It waits for the log time:
  // running along, it would make each step of that, too, and get ahead of all clocks.
  Timestamp lead_ = 0;
  Timestamp since_ = 0;
  std::int64_t retention_ms_ = 0;
  std::vector<RetentionHold> holds_;  // both members rise
  std::map<std::uint64_t, RetentionHold> owned_;
  bool is_dirty_ = false;
};

}  // namespace ostraka::kv
