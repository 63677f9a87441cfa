// One node's hold on the failover lock.
//
// Invariant: while is_held() is true, this node's key exists in the lock's cluster, so the standby
// has not taken the lock by a failover.
//
// The hold is counted from the moment at which a successful grant or renewal was sent, and ends
// before the lease does. It is never stored, so a restarted node starts without it. It is measured
// on the monotonic clock and on the wall clock, because the former may stall during a suspension.
//
// Threads: one reactor. Destruction leaves the lease to expire.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/standby/lock/lock_store.h"
#include "cluster/standby/pairing.h"
#include "port/task/task.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::standby {

// How long a lease counts as held. It allows each clock the drift that a leader's lease allows
// (protocol/core/reads/lease.h), and half a second for a step of the clock in the lock's cluster.
[[nodiscard]] constexpr base::Duration hold_time_of(base::Duration ttl) {
  constexpr std::int64_t kDriftPerMille = 10;
  return ttl * (1000 - kDriftPerMille) / (1000 + kDriftPerMille) -
         base::Duration::milliseconds(500);
}

class LockLease {
 public:
  LockLease(const HttpPorts& ports, const Options& options, const Pairing& pairing,
            std::string node_name);

  [[nodiscard]] bool serves(const Pairing& pairing) const { return store_.serves(pairing); }
  [[nodiscard]] base::Duration ttl() const { return store_.ttl(); }
  [[nodiscard]] bool is_held() const;
  // Acquires or renews the lock. One call at a time.
  // Errors: those of LockStore; stale_epoch (the state does not name this term);
  // identity_mismatch (the standby has taken over).
  port::Task<base::Status> renew();

 private:
  struct Moment {
    base::Instant monotonic;
    base::WallTime wall;
  };
  struct Lease {
    std::int64_t id = 0;
    Moment renewed_at;
  };

  [[nodiscard]] Moment now() const { return {executor_.now(), executor_.wall_now()}; }
  [[nodiscard]] base::Status check_state(const LockView& view) const;
  port::Task<base::Status> acquire();

  port::Executor& executor_;
  LockStore store_;
  const std::uint64_t term_;
  const std::string node_name_;
  std::optional<Lease> lease_;  // its key has been written
};

}  // namespace ostraka::standby
