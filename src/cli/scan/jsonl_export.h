// `ostraka export DIR --format jsonl`: plans a parallel scan, and writes each part to a file in its
// own thread.
//
// The files are written in a directory next to DIR, which is renamed to DIR after all files and the
// manifest are durable. DIR therefore never holds a partial export, even after a crash. Threads:
// call from one thread.
#pragma once

#include "cli/scan/scan_commands.h"

#include <cstddef>
#include <string>

namespace ostraka::cli {

inline constexpr std::size_t kExportThreadsMax = 256;

// Prints progress, the result and errors, and returns the exit code.
[[nodiscard]] int export_json_lines(const ScanRequest& request, const std::string& directory);

}  // namespace ostraka::cli
