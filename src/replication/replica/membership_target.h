// Pure functions that compute target configurations for Replica::change_membership from the current
// configuration.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "model/membership.h"

#include <memory>

namespace ostraka::replica {

using Target = std::shared_ptr<const model::Configuration>;

// The id for a new member. Ids are never reused, because messages from the previous owner of an id
// may still be in flight.
[[nodiscard]] model::NodeId next_node_id(const model::Configuration& now);

// Errors: already_exists (the id, name or address is taken), membership_pending (joint).
[[nodiscard]] base::Result<Target> with_learner(const model::Configuration& now,
                                                const model::Member& member);
// Promotes a learner. Errors: not_found, already_exists (already a voter), membership_pending.
[[nodiscard]] base::Result<Target> with_promoted(const model::Configuration& now,
                                                 model::NodeId node);
// Errors: not_found, invalid_argument (the last voter), membership_pending.
[[nodiscard]] base::Result<Target> without(const model::Configuration& now, model::NodeId node);

}  // namespace ostraka::replica
