// The identity of a data directory: which cluster, which node, which disk history. Format:
// docs/formats/data_directory.md.
//
// Blocking; start-up only. Everything else in the directory belongs to this identity: the log's
// checksums are seeded by the incarnation.
#pragma once

#include "base/result.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "port/file_system.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::wal {

// The replication engine of every directory from before there was a choice.
inline constexpr std::uint8_t kRaft = 1;

struct Identity {
  model::ClusterId cluster;
  model::NodeId node;
  model::Incarnation incarnation;
  std::uint8_t engine = kRaft;  // the replication engine, by its number (protocol/engines)
  // The newest that the program knew which began a cluster with this directory: no older release
  // ever had it. None for a node that joined, and for directories from before this was written.
  model::ClusterVersion bootstrap_version;
  friend bool operator==(const Identity&, const Identity&) = default;
};

// Takes the directory's lock and reads the identity. Nothing for a fresh directory. Errors: busy
// (another process uses it), corruption (damaged, or a log without an identity), format_unknown,
// log_lost (barred), already_exists (a change of identity was begun), io_error, permission_denied.
[[nodiscard]] base::Result<std::optional<Identity>> open_data_directory(port::FileSystem& files);

// Makes a fresh directory this node's, durably and once. Errors: already_exists, disk_full,
// io_error.
[[nodiscard]] base::Status initialise_data_directory(port::FileSystem& files,
                                                     const Identity& identity);

// Bars a directory whose log lost what it had acknowledged, durably: it is never opened again
// (log_lost, with `why`). Errors: disk_full, io_error.
[[nodiscard]] base::Status disable_data_directory(port::FileSystem& files, const std::string& why);

// A directory whose identity is about to change, or that is barred: nobody else opens these.
struct DirectoryState {
  Identity identity;
  std::optional<Identity> next;  // a change to it was begun
  std::string barred;            // why nobody opens the directory; empty when it is not barred
};

// Takes the lock. Nothing for a directory without an identity. Errors: as open_data_directory(),
// but not for being barred.
[[nodiscard]] base::Result<std::optional<DirectoryState>> examine_data_directory(
    port::FileSystem& files);
// From here on the directory is opened by no server until finish_identity_change(), durably. Done
// again, the last `next` holds.
[[nodiscard]] base::Status begin_identity_change(port::FileSystem& files, const Identity& next);
// Requires a change that was begun. Interrupted, it may be begun again.
[[nodiscard]] base::Status finish_identity_change(port::FileSystem& files);
// The other way to end a change: the directory has no identity afterwards. Requires that the log is
// removed. Interrupted, it may be called again.
[[nodiscard]] base::Status drop_identity(port::FileSystem& files);

// Refuses the data of another cluster or node. Errors: identity_mismatch.
[[nodiscard]] base::Status check_identity(const Identity& found, model::ClusterId cluster,
                                          model::NodeId node);

}  // namespace ostraka::wal
