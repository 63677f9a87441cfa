// Retention: deletes the restore points that are too old, without breaking a chain that is kept.
//
// Invariant, also after an interruption: every point that a directory lists can still be restored
// if it could before. Points are therefore deleted from the newest to the oldest, and each is
// marked as unfinished before it loses a file.
//
// Threads: one; blocking. The caller holds the lock of the directory.
#pragma once

#include "port/file_system.h"
#include "storage/backup/directory.h"

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>

namespace ostraka::backup {

// A point is kept if either rule keeps it, or if a kept point builds on it.
struct Retention {
  // Keeps what is needed to restore the state of this long ago, and all later points. The period
  // ends at the latest point, so it does not expire backups while no new ones are made.
  std::int64_t period_ms = 0;
  std::uint32_t latest_points = 1;  // at least 1
};

// The lowest number of a point to keep. Errors: corruption, if the latest point cannot be restored:
// an older one may then be the only good backup.
[[nodiscard]] base::Result<std::uint32_t> first_kept_point(port::FileSystem& files,
                                                           const Folder& folder,
                                                           const Retention& retention,
                                                           std::int64_t now_ms);

// The points that stay whatever the retention, each with the reason: those of unfinished restores,
// the last backup of a keyspace that the latest point lacks, those that cannot be read at the
// moment, and the points that these build on.
using SparedPoints = std::map<std::uint32_t, std::string_view>;
[[nodiscard]] base::Result<SparedPoints> spared_points(port::FileSystem& files,
                                                       const Folder& folder, std::int64_t now_ms);

// Leaves out spared_points(). Also deletes expired pins, and what an interrupted call has left.
// Reports each point after its deletion.
[[nodiscard]] base::Status delete_points_before(
    port::FileSystem& files, const Folder& folder, std::uint32_t first_kept, std::int64_t now_ms,
    const std::function<void(std::uint32_t)>& on_deleted);

}  // namespace ostraka::backup
