// Compares a keyspace's guarantees before and after a planned change, for a dry run and for the
// confirmation of a change that weakens them.
//
// Threads: pure functions. Both require `plan.before`.
#pragma once

#include "cluster/admin/api/keyspace_changes.h"

namespace ostraka::admin {

// The reply to a dry run: the plan's view with "dry_run", "before", "after", "weakens" and
// "needs_confirmation".
[[nodiscard]] nlohmann::ordered_json preview_of(const KeyspacePlan& plan);

// Error: invalid_argument, if the plan needs a confirmation that the request lacks.
[[nodiscard]] base::Status check_confirmed(const KeyspaceRequest& request,
                                           const KeyspacePlan& plan);

}  // namespace ostraka::admin
