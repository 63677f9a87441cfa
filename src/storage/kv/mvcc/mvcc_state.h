// A shard's hybrid logical clock and its MVCC retention window.
//
// The clock is the log time in microseconds, or a later timestamp that the shard has reached. It
// never goes back. A timestamp below the clock is closed: no new write can get it, although an
// existing write intent may still commit at it. The clock is replicated state, so a timestamp that
// was read stays closed across leader changes, restarts, splits and merges. Unsafe recovery keeps
// the clock but drops the history.
//
// Old versions are retained for the keyspace's policy and for readers, whose holds expire by log
// time. Design: docs/design/0018; format: docs/formats/state.md. Threads: the shard's reactor.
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

  // Clamps a value from a command so that the sum of two timestamps cannot overflow.
  [[nodiscard]] static Timestamp bounded(Timestamp timestamp) {
    return std::clamp<Timestamp>(timestamp, 0, kTimestampMax);
  }
  [[nodiscard]] static Timestamp timestamp_of(base::WallTime time) {
    return std::clamp<Timestamp>(time.as_milliseconds(), 0,
                                 kTimestampMax / codec::kTimestampsPerMs) *
           codec::kTimestampsPerMs;
  }

  // Called when an entry with this log time is applied.
  void advance(base::WallTime log_time) {
    log_ = timestamp_of(log_time);
    now_ = log_;
    if (lead_ != 0 || is_retained()) [[unlikely]] {
      advance_slow_path();
    }
  }
  // The timestamp for writes; monotonic. Earlier timestamps are closed, except for write intents.
  [[nodiscard]] Timestamp now() const { return now_; }
  // Advances the clock, so that no later write gets an earlier timestamp.
  void reach(Timestamp timestamp);
  // Whether a timestamp from another shard or node is close enough to be passed to reach().
  [[nodiscard]] bool is_within_skew(Timestamp timestamp) const;

  [[nodiscard]] bool is_retained() const { return since_ != 0; }
  // The earliest readable timestamp; 0 if no history is retained.
  [[nodiscard]] Timestamp since() const { return since_; }
  [[nodiscard]] std::int64_t retention_ms() const { return retention_ms_; }
  // How long after this log time readers' holds will still retain history.
  [[nodiscard]] std::int64_t held_ms(base::WallTime log_time) const;
  // The remaining ms of each hold that has an owner.
  [[nodiscard]] std::map<std::uint64_t, std::int64_t> leases() const;
  void set_retention(std::int64_t ms);
  // Retains the existing history from `from` on (0: now) for `ms`. A hold with an `owner` replaces
  // that owner's previous hold, so `ms` = 0 releases it.
  void hold(Timestamp from, std::int64_t ms, std::uint64_t owner = 0);
  // Keys changed without writing old versions, so earlier timestamps become unreadable.
  void reset_history();
  // The same, if the keys have had their present values since `timestamp`.
  void reset_history_to(Timestamp timestamp);
  // Merges the clock and the retention of an absorbed neighbour.
  void absorb(const MvccState& other, base::WallTime log_time);

  // Errors: io_error, corruption, format_unknown.
  [[nodiscard]] base::Status load(port::Engine& engine, model::ShardId shard,
                                  base::WallTime log_time);
  // Empty if there is nothing to store.
  [[nodiscard]] std::string encode() const;
  void emit(port::WriteBatch& batch, model::ShardId shard);
  // Stores this state for a shard that inherits keys from this shard.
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
  // The last timestamp reached ahead of the log time; 0: none. The clock stays there until the log
  // time catches up. If it advanced in parallel, it would add every jump of the log time to its
  // lead and run ahead of all clocks.
  Timestamp lead_ = 0;
  Timestamp since_ = 0;
  std::int64_t retention_ms_ = 0;
  std::vector<RetentionHold> holds_;  // sorted by both `from` and `until`
  std::map<std::uint64_t, RetentionHold> owned_;
  bool is_dirty_ = false;
};

}  // namespace ostraka::kv
