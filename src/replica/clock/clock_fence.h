// The wall clock of this node for what no quorum judges: shards with one voter, and leaderless
// keyspaces. A clock that differs from those of a majority of the members by more than a bound is
// *fenced*: the time is then theirs, moved on by the monotonic clock.
// docs/design/0025-clock-fence.md.
//
// Nobody is asked before the time is first wanted. Threads: one reactor. Bounds: eight members are
// asked, once a second.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/executor.h"
#include "replica/listener.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace ostraka::replica {

enum class ClockTrust : std::uint8_t {
  unchecked,  // no majority has answered yet; it is followed
  trusted,
  suspect,  // it has made a step, and no majority has answered since; the time runs on as before
  fenced,
};

struct ClockFenceStatus {
  ClockTrust trust = ClockTrust::unchecked;
  std::int64_t correction_ms = 0;  // the time that is used, minus this node's clock

  [[nodiscard]] bool is_fenced() const { return trust >= ClockTrust::suspect; }
};

class ClockFence {
 public:
  struct Environment {
    model::NodeId self;
    port::Executor& executor;
    Peers& peers;
    const std::vector<model::Member>& members;  // empty while they are not known
  };
  // `offset_max` zero: the clock is always followed.
  ClockFence(const Environment& environment, base::Duration offset_max);

  [[nodiscard]] base::WallTime wall();
  // Whether wall() is not this node's clock.
  [[nodiscard]] bool is_wall_corrected();
  // The others have just been asked, and wall() may be another time in a moment. Who can wait does.
  [[nodiscard]] bool is_check_pending() const;
  [[nodiscard]] ClockFenceStatus status() const;

  // Whether an answer with a wall clock is to a question of this one.
  [[nodiscard]] static bool is_own(std::uint64_t ticket);
  void on_clock(model::NodeId from, std::uint64_t ticket, base::WallTime wall);
  void stop();

 private:
  // A wall clock is known by its *lead*: how many milliseconds it is ahead of the monotonic one
  // here.
  struct Answer {
    std::int64_t lead = 0;
    std::int64_t error = 0;
    base::Instant requested_at;
  };

  // Neither: the answers do not tell.
  struct Verdict {
    bool is_within = false;
    std::optional<Answer> middle = {};  // a majority is beyond the bound, up to this one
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
  std::int64_t lead_ = 0;  // of the time that is used
  bool is_watching_ = false;
  bool is_stopped_ = false;
  base::Instant asking_since_;  // the first use, or the last step
  std::map<model::NodeId, Answer> answers_;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::replica
