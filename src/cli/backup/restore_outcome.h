// How an attempt of `ostraka backup restore` ends: its message, its exit code, and its pin.
//
// Threads: one.
#pragma once

#include "cli/backup/backup_client.h"
#include "cli/backup/restore.h"
#include "storage/backup/pins.h"

#include <cstdint>

namespace ostraka::cli {

// Prints why nothing was written, and returns the exit code.
[[nodiscard]] int refuse_restore(const base::Error& error, int code_of_wrong_input);

// Only warns if it fails, because a restore needs no more than read access.
[[nodiscard]] backup::Pin pin_restore_point(port::FileSystem& files, std::uint32_t point,
                                            BackupClient& target, const RestoreOptions& options);

// Reports a failure, leaves `pin` only if the restore is unfinished, and returns the exit code.
[[nodiscard]] int end_restore(port::FileSystem& files, const backup::Pin& pin,
                              const base::Status& written);

}  // namespace ostraka::cli
