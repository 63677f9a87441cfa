// The clock fence: this node's wall clock for uses that no quorum checks, namely shards with one
// voter and leaderless keyspaces. A clock that differs from a majority of the members' clocks by
// more than a bound is *fenced*: the node then uses the majority's time, advanced by its monotonic
// clock. See docs/design/0025.
//
// Probing starts when the time is first needed.
// Threads: one reactor. Bounds: at most eight members are probed, once a second.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/executor.h"
#include "replication/replica/listener.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace ostraka::replica {

enum class ClockTrust : std::uint8_t {
  unchecked,  // no majority has answered yet; the clock is used
  trusted,
  suspect,  // the clock stepped and no majority has answered since; the step is ignored
  fenced,
};

struct ClockFenceStatus {
  ClockTrust trust = ClockTrust::unchecked;
  std::int64_t correction_ms = 0;  // the time in use minus this node's clock

  [[nodiscard]] bool is_fenced() const { return trust >= ClockTrust::suspect; }
};

class ClockFence {
 public:
  struct Environment {
    model::NodeId self;
    port::Executor& executor;
    Peers& peers;
    const std::vector<model::Member>& members;  // empty while unknown
  };
  // A zero `offset_max` disables the fence.
  ClockFence(const Environment& environment, base::Duration offset_max);

  [[nodiscard]] base::WallTime wall();
  // Whether wall() differs from this node's clock.
  [[nodiscard]] bool is_wall_corrected();
  // A probe has just been sent, so wall() may change soon. Callers that can wait should.
  [[nodiscard]] bool is_check_pending() const;
  [[nodiscard]] ClockFenceStatus status() const;

  // Whether a clock reply with this ticket answers one of the fence's probes.
  [[nodiscard]] static bool is_own(std::uint64_t ticket);
  void on_clock(model::NodeId from, std::uint64_t ticket, base::WallTime wall);
  void stop();

 private:
  // A wall clock is represented by its *lead*: its milliseconds ahead of the local monotonic clock.
  struct Answer {
    std::int64_t lead = 0;
    std::int64_t error = 0;
    base::Instant requested_at;
  };

  // If neither field is set, the answers are inconclusive.
  struct Verdict {
    bool is_within = false;
    std::optional<Answer> middle = {};  // a majority is beyond the bound, at least this far
  };

  [[nodiscard]] std::int64_t own_lead() const;
  [[nodiscard]] Verdict verdict_on(std::int64_t lead, std::int64_t bound) const;
  [[nodiscard]] std::vector<model::NodeId> clock_peers() const;
  void watch(base::Instant now, std::int64_t lead);
  void judge();
  void tick();

  Environment env_;
  const std::int64_t offset_max_ms_;
  ClockTrust trust_ = ClockTrust::unchecked;
  std::int64_t lead_ = 0;  // of the time in use
  bool is_watching_ = false;
  bool is_stopped_ = false;
  base::Instant asking_since_;  // the first use, or the last step
  std::map<model::NodeId, Answer> answers_;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::replica
