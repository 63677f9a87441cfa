// `ostraka backup list` and `verify`: show the restore points of a directory and check their
// integrity.
//
// These functions print their results and return the exit code. Threads: one.
#pragma once

#include "backup/directory.h"
#include "port/file_system.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace ostraka::cli {

// "812 bytes", "1.3 MB".
[[nodiscard]] std::string backup_size_text(std::uint64_t bytes);
// "point 3 at 2026-03-01T14:30:05.250Z: incremental since point 2, 1.3 MB".
[[nodiscard]] std::string describe_restore_point(const backup::Manifest& point);
// Prints nothing if no member was absent.
void warn_of_absent(const backup::Part& part);

[[nodiscard]] int list_backups(const backup::Folder& folder, bool as_json);
// Shows progress. Returns, for each restore point, one line per damaged or missing file.
[[nodiscard]] std::vector<std::vector<std::string>> verify_restore_points(
    port::FileSystem& files, std::span<const backup::Manifest> points);
// Verifies `point` and the points that it depends on, or all points if `point` is 0.
[[nodiscard]] int verify_backups(port::FileSystem& files, const backup::Folder& folder,
                                 std::uint32_t point);

}  // namespace ostraka::cli
