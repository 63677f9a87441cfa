// Reads and changes the replicated state of synchronous mode at the leader of the meta shard.
//
// Format: docs/formats/standby.md. Threads: one reactor. Callbacks run in a later turn.
#pragma once

#include "base/result.h"
#include "cluster/standby/pairing.h"
#include "cluster/standby/source/confirmation.h"
#include "codec/command/operation.h"
#include "model/directory.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/executor.h"
#include "routing/router/callback_client.h"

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
};

// Whether both belong to the same start of the mode.
[[nodiscard]] inline bool is_same_epoch(const Pairing& a, const Pairing& b) {
  return a.pair == b.pair && a.sync_epoch == b.sync_epoch;
}

// A linearizable read. Errors: those of the router; malformed, format_unknown.
void read_mode_record(port::Executor& executor, router::CallbackClient& client,
                      std::move_only_function<void(base::Result<ModeRecord>)> on_read);

// A node acknowledges the mode by storing this value at its key in model::kStandbyKeyspace. The
// value names the members that the node knows: once all agree, none of them still forwards the
// writes of a removed node, which has acknowledged nothing.
[[nodiscard]] std::string acknowledgement_key(model::NodeId node);
[[nodiscard]] std::string acknowledgement_of(const Pairing& pairing,
                                             std::span<const model::Member> members);

}  // namespace ostraka::standby
