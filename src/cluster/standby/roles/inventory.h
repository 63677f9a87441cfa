// Keeps a keyspace that the standby cannot follow from stopping all replication.
//
// The primary stores its standby's Inventory, so that it can refuse such a keyspace even while the
// standby is unreachable. The standby's operator can exclude a keyspace that exists already.
//
// Threads: pure functions. The transitions need cluster version 6.
#pragma once

#include "base/result.h"
#include "cluster/standby/roles/transitions.h"

#include <optional>
#include <string>
#include <vector>

namespace ostraka::standby {

// The text of the reply to ControlKind::inventory.
[[nodiscard]] std::string inventory_text(const model::Directory& directory,
                                         const Progress& progress);
// Nothing if the standby is unreachable, or runs an older release.
[[nodiscard]] std::optional<Inventory> inventory_in(const base::Result<ControlReply>& reply);
// Has no effect unless the cluster is still the primary of this pair.
[[nodiscard]] Decide store_inventory(PairId pair, Inventory inventory);

// On a standby. An exclusion drops the keyspace's copy. Errors: invalid_argument.
[[nodiscard]] base::Status set_excluded(Draft& draft, const std::string& name, bool is_excluded);
// A store in one of the cluster's own keyspaces takes no tables while that cluster is the standby.
// `which` names the cluster. Errors: invalid_argument.
[[nodiscard]] base::Status check_stores_are_external(const model::Directory& directory,
                                                     const char* which);
// `what` needs every keyspace. Errors: invalid_argument.
[[nodiscard]] base::Status check_none_excluded(const std::vector<std::string>& excluded,
                                               const char* what);

}  // namespace ostraka::standby
