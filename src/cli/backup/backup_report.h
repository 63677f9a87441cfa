// `ostraka backup list` and `verify`: show the restore points of a directory and check their
// integrity.
//
// These functions print their results and return the exit code. Threads: one.
#pragma once

#include "port/file_system.h"
#include "storage/backup/directory.h"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace ostraka::cli {

// "812 bytes", "1.3 MB".
[[nodiscard]] std::string backup_size_text(std::uint64_t bytes);
// "point 3 at 2026-03-01T14:30:05.250Z: incremental since point 2, 1.3 MB".
[[nodiscard]] std::string describe_restore_point(const backup::Manifest& point);
// Prints nothing if no member was absent.
void warn_of_absent(const backup::Part& part);

// Prints a line for each keyspace that the point lacks.
void print_omissions(const backup::Manifest& point);

[[nodiscard]] int list_backups(const backup::Folder& folder, bool as_json);
// Verifies the files that a restore of these parts from `chain` reads; other files may be damaged.
// Shows progress. Errors: corruption; those of backup::is_inaccessible().
[[nodiscard]] base::Status verify_parts(port::FileSystem& files,
                                        std::vector<backup::Manifest> chain,
                                        const std::set<model::KeyspaceId>& parts);
// Verifies `point` and the points that it depends on, or all points if `point` is 0.
[[nodiscard]] int verify_backups(port::FileSystem& files, const backup::Folder& folder,
                                 std::uint32_t point);

}  // namespace ostraka::cli
