// Makes a copied data directory part of a separate cluster (`ostraka fork`).
//
// The new cluster ID is a hash of the old ID and the fork's name, so the copies agree on it without
// talking to each other. The directory is barred while its files change, and an interrupted run can
// be repeated. The lineage stays, so that copies from different times still refuse each other.
//
// Threads: blocking.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "port/file_system.h"

#include <string>

namespace ostraka::node {

// How the file BARRED of a refused copy begins. A fork lifts no other bar.
inline constexpr const char* kBarredCopy = "--data-dir is a copy or was rolled back";

struct ForkReport {
  std::string node;
  model::ClusterId cluster;
  bool was_forked = false;  // under this name, so nothing was changed
};

// Errors: invalid_argument, not_found, busy (a server is using the directory), corruption,
// format_unknown, disk_full, io_error.
[[nodiscard]] base::Result<ForkReport> fork_directory(port::FileSystem& files,
                                                      const std::string& name);

// For a joining node: stores the file FORK of its cluster. `contents` is empty if there is none.
[[nodiscard]] base::Status inherit_fork(port::FileSystem& files, base::ByteView contents);

}  // namespace ostraka::node
