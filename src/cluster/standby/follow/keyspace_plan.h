// Decides how a standby's directory must change to match the catalog of its primary.
//
// A keyspace gets the primary's name, database number, API, partitioning, replication kind and
// followed settings. Its placement is the standby's own. Threads: pure functions.
#pragma once

#include "base/result.h"
#include "cluster/directory/directory_access.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/standby/follow/follower.h"
#include "cluster/standby/progress.h"
#include "cluster/standby/source/messages.h"
#include "model/directory.h"

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::standby {

// The definition of a keyspace's copy in a standby with this many nodes.
[[nodiscard]] cluster::KeyspaceDefinition copy_definition(const FollowedKeyspace& source,
                                                          std::size_t members);

// One change of the directory, and the members of the progress record that are written with it.
struct KeyspaceStep {
  std::string command;
  std::vector<PartProgress> parts;
  std::vector<RetiredPart> retired;
  model::KeyspaceId source_next_keyspace;
  std::string description = {};  // for the log; may be empty
};

// How an operator lets the other keyspaces continue; to be appended to an error.
[[nodiscard]] std::string exclusion_advice(const std::string& keyspace);

// Nothing if the directory and the record match the catalog. Each step also empties
// Progress::discarded. Errors: already_exists (a local keyspace is in the way); stale_epoch (the
// cluster is no longer this standby); no_quorum (too few nodes are up).
//
// With `ends_drops`, the hidden parts are consistent and drained. One step then drops the retired
// parts and reveals the hidden parts, so that a promotion finds one or the other.
[[nodiscard]] base::Result<std::optional<KeyspaceStep>> next_keyspace_step(
    const FollowerDependencies& dependencies, cluster::ReadDirectory now, const Catalog& catalog,
    bool ends_drops);

}  // namespace ostraka::standby
