// `ostraka backup list` and `verify`: what a folder has, and whether it is whole.
//
// Threads: one. These print, and give the exit code.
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
// Says nothing when no member was absent.
void warn_of_absent(const backup::Part& part);

[[nodiscard]] int list_backups(const backup::Folder& folder, bool as_json);
// With progress; for each of the points a line for each file that is not whole.
[[nodiscard]] std::vector<std::vector<std::string>> verify_restore_points(
    port::FileSystem& files, std::span<const backup::Manifest> points);
// `point`: only that and what it stands on; 0: all.
[[nodiscard]] int verify_backups(port::FileSystem& files, const backup::Folder& folder,
                                 std::uint32_t point);

}  // namespace ostraka::cli
