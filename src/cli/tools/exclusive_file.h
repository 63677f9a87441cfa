// Creates a file without ever replacing another.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <sys/types.h>

#include <string>

namespace ostraka::cli {

// Writes and syncs the file, with exactly this mode. After a failure there is no new file.
// Errors: already_exists, also for a symbolic link; invalid_argument. The context names the path.
[[nodiscard]] base::Status write_new_file(const std::string& path, base::ByteView content,
                                          mode_t mode);

}  // namespace ostraka::cli
