// What all members of a cluster understand: formats of the log, the state and the frames that
// differ from the first release are written and sent only from the cluster version on that brought
// them. docs/design/0008-cluster-version.md.
#pragma once

#include "base/strong_id.h"

#include <cstdint>

namespace ostraka::model {

using ClusterVersion = base::StrongOrdinal<struct ClusterVersionTag, std::uint16_t>;

// A cluster is at this one until an entry of its log raises it.
inline constexpr ClusterVersion kClusterVersionFirst{1};
// The first one in which operations on hashes, sets and other collections are proposed and read.
inline constexpr ClusterVersion kClusterVersionCollections{3};
// Shards that lost their majority go on from what is left, and reads are spread as keyspaces say.
inline constexpr ClusterVersion kClusterVersionRecovery{3};
// The first one in which shards are merged.
inline constexpr ClusterVersion kClusterVersionMerges{3};
// The first one in which the directory keeps what operators order by hand.
inline constexpr ClusterVersion kClusterVersionManualPlacement{3};
// The first one with transactions over shards.
inline constexpr ClusterVersion kClusterVersionTransactions{3};
// The first one in which shards keep their past: snapshots, reads at a time, backups.
inline constexpr ClusterVersion kClusterVersionMvcc{3};
// The first one in which databases 0 to 15 are cut.
inline constexpr ClusterVersion kClusterVersionResharding{3};
// The first one in which keyspaces are replicated other than by consensus.
inline constexpr ClusterVersion kClusterVersionReplication{3};
// Replicas compare checksums.
inline constexpr ClusterVersion kClusterVersionVerification{4};
// The controller maintains the voters of the home shard.
inline constexpr ClusterVersion kClusterVersionManagedVoters{4};
// The directory stores the pipeline order of a keyspace.
inline constexpr ClusterVersion kClusterVersionPipelineOrder{4};
// Cursors of SCAN and its relatives are below 2^53.
inline constexpr ClusterVersion kClusterVersionShortCursors{4};
// APPEND carries the size limit of a string in its log entry.
inline constexpr ClusterVersion kClusterVersionAppendLimit{4};
// The owner of a leaderless key writes for another node only under that node's lease.
inline constexpr ClusterVersion kClusterVersionForwardLeases{4};
// The highest version that this program knows. Version 2 brought the entry that raises the version,
// larger entries and frames, and shards; versions 3 and 4 brought what is named above.
inline constexpr ClusterVersion kClusterVersionNewest{4};

}  // namespace ostraka::model
