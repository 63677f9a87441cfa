// The state that all parts of a replica read. These are plain values rather than methods of Driver
// because every read and every step tests them.
//
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "protocol/core/effects.h"

#include <algorithm>
#include <optional>

namespace ostraka::replica {

// Only the driver changes it.
struct ReplicaState {
  bool stopped = false;              // by stop()
  std::optional<base::Error> error;  // by fail()
  protocol::RoleChange role{protocol::Role::follower, {}, {}};

  [[nodiscard]] bool is_running() const { return !stopped && !error.has_value(); }
  [[nodiscard]] bool leads() const { return role.role == protocol::Role::leader; }
  [[nodiscard]] model::NodeId leader() const { return role.leader; }
};

// The latest reading of the monotonic clock. Work inside a step uses it instead of the clock.
class StepTime {
 public:
  void start(base::Instant now) { now_ = now; }
  // Never goes back, or a lease would last longer than it was granted for.
  void advance(base::Instant now) { now_ = std::max(now_, now); }
  [[nodiscard]] base::Instant now() const { return now_; }

 private:
  base::Instant now_;
};

}  // namespace ostraka::replica
