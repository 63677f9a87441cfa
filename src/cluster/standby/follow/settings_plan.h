// Merges the primary's users, size limits and parameters into a standby's directory.
//
// The standby remembers a digest of each item that it has copied. An item that still has
// such a digest follows the primary. Any other item was set on the standby, and stays. The digests
// of the primary count too: after a change of roles, they identify the originals of its copies.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "cluster/directory/directory_access.h"
#include "cluster/standby/progress.h"
#include "cluster/standby/source/messages.h"
#include "model/cluster_version.h"

#include <cstdint>
#include <vector>

namespace ostraka::standby {

// A standby copies the parameters that CONFIG SET has stored, and tags its change IDs.
inline constexpr model::ClusterVersion kClusterVersionStandbyParameters{7};

// Adds to `change`, and updates `copied`. Requires Catalog::settings, and a part for each keyspace
// of the catalog. Errors: those of codec::access_of().
[[nodiscard]] base::Status plan_settings(const model::Directory& directory,
                                         const Progress& progress, const Catalog& catalog,
                                         std::vector<std::uint64_t>& copied,
                                         cluster::DirectoryChange& change);

// Gives the standby a new tag for its change IDs (routing/changes/id_tag.h) if it has the
// primary's. Requires kClusterVersionStandbyParameters. Returns whether it has changed `own`.
[[nodiscard]] bool plan_id_tag(const ClientSettings& primary, PairId pair,
                               model::SettingsRecord& own);

}  // namespace ostraka::standby
