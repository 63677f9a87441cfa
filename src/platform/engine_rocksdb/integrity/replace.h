// Replaces a damaged database without reading it: a new database is built next to it and takes its
// name, and the old database is removed.
//
// - <folder>.next: being built, or complete if there is no <folder>
// - <folder>.old: being removed
//
// Blocking. Paths are relative to `location.root`.
#pragma once

#include "base/result.h"
#include "platform/engine_rocksdb/engine_rocksdb.h"
#include "platform/engine_rocksdb/internal/database.h"
#include "port/engine.h"

#include <string>
#include <vector>

namespace ostraka::engine_rocksdb {

// The result is durable on return. A failure leaves nothing behind.
[[nodiscard]] base::Status build_replacement(const Location& location, const Options& options,
                                             const std::vector<port::FamilyRange>& ranges,
                                             const std::vector<port::TableFile>& tables);
// The database must be closed. From here on finish_replacement() completes it, even after a crash.
[[nodiscard]] base::Status begin_replacement(const Location& location, const std::string& folder);
// Call before each opening. Moves a complete replacement into place and removes any leftovers.
[[nodiscard]] base::Status finish_replacement(const Location& location, const std::string& folder);

}  // namespace ostraka::engine_rocksdb
