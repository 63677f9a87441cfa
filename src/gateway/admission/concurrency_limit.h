// Finds how many commands a keyspace may have in flight without building a queue in front of other
// keyspaces, wherever that queue is: in an event loop, a link or a disk of any node.
//
// As in TCP Vegas, queueing delay is latency above the lowest latency seen. Each round takes the
// minimum over commands that started in it, so lock waits and cold reads do not count. As in BBR,
// a periodic drain empties the queue, or a latency that includes it would stay the lowest seen.
// Design: docs/design/0062. Threads: values.
#pragma once

#include "base/time.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <limits>
#include <optional>

namespace ostraka::gateway {

// Reads and writes have their own lowest latency.
enum class CommandEffect : std::uint8_t { read, write };

class ConcurrencyLimit {
 public:
  static constexpr std::uint32_t kNone = std::numeric_limits<std::uint32_t>::max();
  // A keyspace with fewer commands in flight gets no limit: it suffers from queues, and causes
  // none.
  static constexpr std::uint32_t kEngagedFrom = 8;

  [[nodiscard]] std::uint32_t value() const {
    return is_draining_ ? std::max(demand_ / 8, 1U) : limit_;
  }
  // The commands in flight during the last round; 0 for a light keyspace.
  [[nodiscard]] std::uint32_t demand() const { return demand_; }

  void learn_baseline(CommandEffect effect, base::Instant now, base::Duration took) {
    if (Latency& latency = latencies_[static_cast<std::size_t>(effect)];
        took < latency.baseline && (now >= baseline_fixed_until_ || is_draining_)) {
      latency.baseline = took;
    }
  }
  // A client had to wait for this limit.
  void note_reached() { was_reached_ = true; }
  // Returns true if the round is complete. `in_flight` includes this command.
  [[nodiscard]] bool add_sample(CommandEffect effect, base::Instant now, base::Duration took,
                                std::uint32_t in_flight);
  // `tolerance` scales the accepted queueing delay. Only the heaviest keyspaces are slowed.
  void end_round(base::Instant now, double tolerance, bool is_among_heaviest);
  // Call periodically, at the same time for all keyspaces.
  void drain_if_due(base::Instant now);
  // How long the keyspace may be at its limit without a completion, before on_stall().
  [[nodiscard]] base::Duration stall_time() const;
  // Nothing has completed for a long time. Commands that wait for a leader or a lock use no
  // capacity, and must not keep out those that could run.
  void on_stall();
  // No other keyspace competes.
  void release(base::Instant now);

 private:
  static constexpr base::Duration kUnknown =
      base::Duration::nanoseconds(std::numeric_limits<std::int64_t>::max());

  struct Latency {
    base::Duration baseline = kUnknown;
    base::Duration round_min = kUnknown;
    std::uint32_t samples = 0;
  };

  // The round's latency as a multiple of the accepted latency.
  [[nodiscard]] double pressure(double tolerance) const;
  [[nodiscard]] base::Duration highest_baseline() const;
  void shrink(base::Instant now, double pressure);
  void begin_round(base::Instant now);

  std::uint32_t limit_ = kNone;
  std::uint32_t demand_ = 0;
  std::array<Latency, 2> latencies_ = {};
  base::Instant baseline_fixed_until_;
  std::optional<std::uint32_t> limit_before_decreases_;
  bool is_draining_ = false;
  base::Instant drained_at_;
  base::Instant round_began_;
  std::uint32_t round_peak_ = 0;
  bool was_reached_ = false;
};

}  // namespace ostraka::gateway
