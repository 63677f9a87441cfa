// A shard leader's check of the voters that the controller asks for. The controller plans from
// reports that may be outdated, while the leader knows the present state of its followers.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "model/membership.h"
#include "protocol/core/protocol.h"

namespace ostraka::cluster {

// Rejects a `target` under which the group could not commit, not even a change that repairs it, and
// a `target` that gives up a healthy replica for a damaged one. Errors: snapshot_required,
// no_quorum, busy.
[[nodiscard]] base::Status check_voters(model::ShardId shard, const model::Configuration& target,
                                        const model::Configuration& now,
                                        const protocol::ProtocolStatus& status);

}  // namespace ostraka::cluster
