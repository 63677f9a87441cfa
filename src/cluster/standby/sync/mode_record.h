// Reads and changes the replicated state of synchronous mode at the leader of the meta shard.
//
// Format: docs/formats/standby.md. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/directory/directory_access.h"
#include "cluster/standby/pairing.h"
#include "cluster/standby/source/confirmation.h"
#include "cluster/standby/sync/timestamp_query.h"
#include "codec/command/operation.h"
#include "model/directory.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/task/task.h"

#include <functional>
#include <span>
#include <string>

namespace ostraka::standby {

// For the requests of synchronous mode to its own cluster, which are all repeated.
inline constexpr base::Duration kModeRequestTimeout = base::Duration::seconds(1);

struct ModeRecord {
  model::ClusterRole role = model::ClusterRole::primary;
  Pairing pairing = {};
  Confirmation confirmation = {};  // of this pair and term

  [[nodiscard]] bool is_primary() const {
    return role == model::ClusterRole::primary || role == model::ClusterRole::demoting;
  }
  [[nodiscard]] bool awaits_standby() const {
    return is_primary() && pairing.sync != SyncMode::off;
  }
  [[nodiscard]] bool needs_lock() const { return awaits_standby() && !pairing.lock.urls.empty(); }
  // A fenced cluster never holds the lock again, so this stops a node whose directory still shows
  // the role `primary`. Without it, that node would serve outdated reads.
  [[nodiscard]] bool serves_only_with_lock() const {
    return needs_lock() || (role == model::ClusterRole::fenced && !pairing.lock.urls.empty());
  }
};

// Whether both belong to the same start of the mode.
[[nodiscard]] inline bool is_same_epoch(const Pairing& a, const Pairing& b) {
  return a.pair == b.pair && a.sync_epoch == b.sync_epoch;
}

// A linearizable read. Errors: those of the router; malformed, format_unknown.
port::Task<base::Result<ModeRecord>> read_mode_record(const LocalCluster* cluster);

// Errors: invalid_argument.
[[nodiscard]] base::Status check_is_paired_primary(model::ClusterRole role, const Pairing& pairing);
// Changes the pairing of a primary by one compare-and-set.
// Errors: those of check_is_paired_primary() and of DirectoryAccess.
port::Task<base::Status> edit_primary_pairing(cluster::DirectoryAccess& directory,
                                              std::function<void(Pairing&)> edit);

// A node acknowledges the mode by storing this value at its key in model::kStandbyKeyspace. The
// value names the members that the node knows: once all agree, none of them still forwards the
// writes of a removed node, which has acknowledged nothing.
[[nodiscard]] std::string acknowledgement_key(model::NodeId node);
[[nodiscard]] std::string acknowledgement_of(const Pairing& pairing,
                                             std::span<const model::Member> members);

}  // namespace ostraka::standby
