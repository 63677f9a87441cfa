// Reads stored data to find damage before a client does. Blocking.
#pragma once

#include "base/result.h"
#include "platform/engine_rocksdb/internal/database.h"
#include "port/engine.h"

#include <cstdint>

namespace ostraka::engine_rocksdb {

// As Engine::verify. The caller holds a Database::Use.
[[nodiscard]] base::Result<port::VerifyProgress> verify_from(Database& database,
                                                             const port::EnginePosition& from,
                                                             std::uint64_t bytes_max);

}  // namespace ostraka::engine_rocksdb
