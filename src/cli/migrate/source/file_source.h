// Opens the RDB or append-only files that a path refers to.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "cli/migrate/source/source.h"

#include <string>

namespace ostraka::migrate {

// `path` is an RDB file, an append-only file, or the directory of a multi-part append-only file.
// The manifest, or any file that it lists, also selects the whole directory, because a single part
// is stale data. Errors name the file and the remedy.
[[nodiscard]] base::Result<SourceParts> open_source_files(const std::string& path);

}  // namespace ostraka::migrate
