// The rules by which a cluster changes its role, as functions of its stored state.
//
//   primary <-> demoting -> standby -> promoting -> primary
//                           standby -> primary                   (switchover)
//   primary, demoting -> fenced -> standby
//
// Each function checks that its step is allowed and edits a draft, which the agent commits by
// compare-and-set. A step that has already happened succeeds without an edit. The error
// identity_mismatch tells the paired cluster that repeating its request is useless.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "cluster/standby/progress.h"
#include "cluster/standby/roles/control_messages.h"
#include "cluster/standby/roles/role_state.h"
#include "model/directory.h"
#include "model/ids.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::standby {

struct Draft {
  const model::Directory& directory;
  const Progress& progress;
  RoleRecord record;
  std::function<void(Progress&)> update = {};   // of the progress record, in the same transaction
  std::vector<model::KeyspaceId> dropped = {};  // keyspaces, likewise
  std::string cleanup = {};                     // an encoded command that goes with `dropped`
  // The agent starts a new run afterwards. It always does when the role or the pair has changed.
  bool restarts = false;
};
using Decide = std::function<base::Status(Draft&)>;

// Errors: identity_mismatch.
[[nodiscard]] base::Status check_pair(const RoleRecord& record, PairId pair);

// --- Pairing ---

// The ID that the cluster proposes for its next pair; 0 if it has drawn none.
[[nodiscard]] std::uint64_t proposed_pair_id(const Progress& progress);
// On the future standby. `drawn` becomes the proposed ID, unless there is one.
[[nodiscard]] base::Status propose_pair(Draft& draft, std::uint64_t drawn);
// On the primary.
[[nodiscard]] base::Status accept_standby(Draft& draft, const ControlRequest& request,
                                          bool is_restoring);
// On the standby, with the primary's reply to `request`.
[[nodiscard]] base::Status follow_primary(Draft& draft, const ControlRequest& request,
                                          const ControlReply& reply,
                                          const std::vector<std::string>& addresses);
[[nodiscard]] base::Status detach(Draft& draft, bool is_forced);

// --- Switchover (switchover.h) ---

[[nodiscard]] base::Status begin_switchover(Draft& draft);
[[nodiscard]] base::Status demote(Draft& draft, const ControlRequest& request);
// On the standby: `timestamp` is closed in all its shards.
[[nodiscard]] base::Status take_over(Draft& draft, std::uint64_t attempt,
                                     codec::Timestamp timestamp);
// `final_change` is Run::final_change.
[[nodiscard]] base::Status accept_handover(Draft& draft, const ControlRequest& request,
                                           std::optional<codec::Timestamp> final_change);
[[nodiscard]] base::Status cancel_switchover(Draft& draft, std::uint64_t attempt);
[[nodiscard]] base::Status accept_cancel(Draft& draft, const ControlRequest& request);

// --- Promotion (promotion.h) ---

[[nodiscard]] base::Status begin_promotion(Draft& draft, bool is_forced);
// Requires a stopped follower. Drops the hidden parts, and records what the cluster has.
[[nodiscard]] base::Status settle_promotion(bool has_lost_writes, Draft& draft);
// The cluster becomes a stopped standby again.
[[nodiscard]] base::Status abandon_promotion(Draft& draft, const std::string& reason);
[[nodiscard]] base::Status finish_promotion(Draft& draft);
[[nodiscard]] base::Status accept_fence(Draft& draft, const ControlRequest& request);

}  // namespace ostraka::standby
