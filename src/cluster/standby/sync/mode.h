// The states of synchronous mode, as changes of a Pairing, and how a node reports them.
//
//   off -> starting -> on -> off               without a failover lock
//   off -> starting -> on -> stopping -> off   with a lock
//
// The follower copies `sync`, `sync_epoch` and `lock` to the standby. Threads: values and pure
// functions.
#pragma once

#include "base/result.h"
#include "cluster/standby/pairing.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::standby {

inline constexpr std::uint64_t kLockTtlSecondsDefault = 10;
// A shorter lease would not outlast an election in the lock's cluster or in this cluster.
inline constexpr std::uint64_t kLockTtlSecondsMin = 5;
inline constexpr std::uint64_t kLockTtlSecondsMax = 300;

struct ModeOrder {
  bool is_synchronous = false;
  FailoverLock lock = {};  // a TTL of 0 stands for the default
  // Turns the mode off without the lock's cluster. Safe only if the standby cannot take over.
  bool is_forced = false;
};

struct SyncStatus {
  std::vector<std::string> awaited = {};  // while `starting`: names of nodes, or "the standby"
  bool is_failover_automatic = false;     // the lock lets the standby take over
  bool holds_lock = false;                // this node
  bool is_stalled = false;                // this node refuses writes until the standby confirms
  std::string error = {};                 // why the mode or the lock makes no progress
};

void start_sync(Pairing& pairing, FailoverLock lock);
// Also for a promotion: the promoted cluster has no standby to wait for.
void end_sync(Pairing& pairing);
// For the pairing with which a standby becomes the primary in a switchover. Its nodes have not
// acknowledged the mode yet. A primary must refuse a switchover while the mode is `stopping`.
void restart_sync(Pairing& pairing);
// Whether a primary may end or replace the pairing, as `detach` and a new `follow` do. Either would
// otherwise end synchronous mode without the operator's order. Errors: invalid_argument.
[[nodiscard]] base::Status check_may_unpair(const Pairing& pairing);

// The pairing of a primary after the order. Equal to `pairing` if the order changes nothing.
[[nodiscard]] Pairing apply_order(Pairing pairing, const ModeOrder& order);

}  // namespace ostraka::standby
