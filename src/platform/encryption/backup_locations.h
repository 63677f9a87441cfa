// The locations to which a node has been told to write backups with its master key. They are listed
// in its data directory, so that `ostraka key retire` finds them without being told.
//
// Threads: blocking. Errors: those of the file system.
#pragma once

#include "base/result.h"
#include "port/file_system.h"

#include <string>
#include <vector>

namespace ostraka::encryption {

inline constexpr const char* kBackupLocationsName = "KEYRING.backups";

[[nodiscard]] base::Result<std::vector<std::string>> read_backup_locations(port::FileSystem& files);
[[nodiscard]] base::Status add_backup_location(port::FileSystem& files,
                                               const std::string& location);

}  // namespace ostraka::encryption
