// A ballast file that lets a node start on a full disk. It only occupies space, and is deleted when
// a start finds no free space.
//
// Opening the storage engine writes a manifest and an info log, so without free space it cannot
// even read. A later start with plenty of space recreates the file. Blocking.
// Threads: none.
#pragma once

#include "base/result.h"
#include "port/file_system.h"

#include <cstdint>

namespace ostraka::node {

// The file's size. A start that deleted the file keeps this much space reserved from writes.
inline constexpr std::uint64_t kBallastBytes = 4U << 20;
// Enough to open the log and the engine.
inline constexpr std::uint64_t kStartBytesMin = 1U << 20;

// Returns true if the file had to be deleted. Errors: disk_full if that was not enough; io_error.
[[nodiscard]] base::Result<bool> ensure_ballast_file(port::FileSystem& files);

}  // namespace ostraka::node
