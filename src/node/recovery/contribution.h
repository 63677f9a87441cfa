// The marker of a data directory that `ostraka recover --contribute` has prepared: it has replicas
// but no identity, and may only join a cluster. Format: docs/formats/data_directory.md.
//
// Threads: blocking; at start-up only. Errors: those of the file system.
#pragma once

#include "base/result.h"
#include "port/file_system.h"

namespace ostraka::node {

inline constexpr const char* kContributionMarker = "CONTRIBUTES";

[[nodiscard]] inline base::Status mark_contribution(port::FileSystem& files) {
  return port::replace_file(files, kContributionMarker,
                            "Start the server with --join: this directory holds replicas for a "
                            "recovered cluster.\n");
}

// Does nothing when there is no marker.
[[nodiscard]] inline base::Status unmark_contribution(port::FileSystem& files) {
  OSTRAKA_ASSIGN(const bool has_marker, files.exists(kContributionMarker));
  if (!has_marker) {
    return {};
  }
  OSTRAKA_TRY(files.remove(kContributionMarker));
  return files.sync_directory(".");
}

}  // namespace ostraka::node
