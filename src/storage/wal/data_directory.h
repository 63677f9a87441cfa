// The identity of a data directory: its cluster, node and incarnation. Format:
// docs/formats/data_directory.md.
//
// Blocking; for start-up only. Everything else in the directory is tied to this identity, because
// the log's checksums are seeded with the incarnation.
#pragma once

#include "base/result.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "port/file_system.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::wal {

// The replication engine of directories whose format predates the engine field.
inline constexpr std::uint8_t kRaft = 1;

struct Identity {
  model::ClusterId cluster;
  model::NodeId node;
  model::Incarnation incarnation;
  std::uint8_t engine = kRaft;  // the replication engine's number (protocol/engines)
  // The newest cluster version known to the release that bootstrapped a cluster in this directory;
  // no older release has used the directory. None for a joined node and for older directories.
  model::ClusterVersion bootstrap_version;
  friend bool operator==(const Identity&, const Identity&) = default;
};

// Locks the directory and reads its identity; empty for a fresh directory. Errors: busy (another
// process uses it), corruption (damaged, or a log without an identity), format_unknown, log_lost
// (disabled), already_exists (an identity change is in progress), unauthenticated (`files` is
// encrypted and the directory is not, or the reverse), io_error, permission_denied.
[[nodiscard]] base::Result<std::optional<Identity>> open_data_directory(port::FileSystem& files);

// Durably assigns a fresh directory to this node. Errors: already_exists, disk_full, io_error.
[[nodiscard]] base::Status initialise_data_directory(port::FileSystem& files,
                                                     const Identity& identity);

// Durably disables a directory whose log lost acknowledged entries. Opening it then fails with
// log_lost and `why`. Errors: disk_full, io_error.
[[nodiscard]] base::Status disable_data_directory(port::FileSystem& files, const std::string& why);

// The state of a directory that may be disabled or changing identity. Servers refuse to open those.
struct DirectoryState {
  Identity identity;
  std::optional<Identity> next;  // set while an identity change is in progress
  std::string disabled_reason;   // why the directory is disabled; empty if it is not
};

// Locks the directory; empty if it has no identity. Errors: as open_data_directory(), except that a
// disabled directory is accepted.
[[nodiscard]] base::Result<std::optional<DirectoryState>> examine_data_directory(
    port::FileSystem& files);
// Durably keeps servers from opening the directory until finish_identity_change(). If it is called
// again, the last `next` wins.
[[nodiscard]] base::Status begin_identity_change(port::FileSystem& files, const Identity& next);
// Requires a change in progress. If it is interrupted, the change may be begun again. With
// `bars_older_releases`, the directory stays disabled for releases that would drop deferred log
// entries (storage/kv/deferred_log.h), until admit_older_releases().
[[nodiscard]] base::Status finish_identity_change(port::FileSystem& files,
                                                  bool bars_older_releases = false);
// The other way to end a change: leaves the directory without an identity. The log must have been
// removed. May be called again after an interruption.
[[nodiscard]] base::Status drop_identity(port::FileSystem& files, bool bars_older_releases = false);
// Does nothing unless the directory is disabled for older releases only.
[[nodiscard]] base::Status admit_older_releases(port::FileSystem& files);

// Gives a disabled directory this identity, and then enables it.
[[nodiscard]] base::Status replace_identity(port::FileSystem& files, const Identity& identity);

// Refuses the data of another cluster or node. Errors: identity_mismatch.
[[nodiscard]] base::Status check_identity(const Identity& found, model::ClusterId cluster,
                                          model::NodeId node);

}  // namespace ostraka::wal
