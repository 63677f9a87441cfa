// An engine whose files are damaged gets new ones: a whole database is built beside it, takes its
// name, and the old one is removed. Nothing of the old one is read.
//
//     <folder>.next   being built, or complete when there is no <folder>
//     <folder>.old    on its way out
//
// Blocking. Paths are relative to `location.root`.
#pragma once

#include "base/result.h"
#include "engine_rocksdb/engine_rocksdb.h"
#include "engine_rocksdb/internal/database.h"
#include "port/engine.h"

#include <string>
#include <vector>

namespace ostraka::engine_rocksdb {

// Durable when it returns; leaves nothing behind when it fails.
[[nodiscard]] base::Status build_replacement(const Location& location, const Options& options,
                                             const std::vector<port::FamilyRange>& ranges,
                                             const std::vector<port::TableFile>& tables);
// The database is closed. From here on finish_replacement() ends it, also after a crash.
[[nodiscard]] base::Status begin_replacement(const Location& location, const std::string& folder);
// Before each opening: puts what is complete in its place, and removes the rest.
[[nodiscard]] base::Status finish_replacement(const Location& location, const std::string& folder);

}  // namespace ostraka::engine_rocksdb
