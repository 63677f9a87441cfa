// Opens the files that a path stands for.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "migrate/source/source.h"

#include <string>

namespace ostraka::migrate {

// `path` is an RDB file, an append-only file, or the folder of a multi-part append-only file. Its
// manifest, or any file that the manifest lists, also stands for the whole folder: one part alone
// is stale data. Errors name the file and the remedy.
[[nodiscard]] base::Result<SourceParts> open_source_files(const std::string& path);

}  // namespace ostraka::migrate
