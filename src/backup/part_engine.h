// The rows that a point has of one part, as the engine that they came from: what kv::Dump::of_rows
// reads. Straight from the files, in bounded memory.
//
// Threads: one. Errors of reading: corruption, with the name of the file.
#pragma once

#include "backup/manifest.h"
#include "port/engine.h"
#include "port/file_system.h"

#include <memory>
#include <span>

namespace ostraka::backup {

// Of the first point of the chain (folder.h). `files` outlives it. Nothing may be written through
// it.
[[nodiscard]] std::unique_ptr<port::Engine> open_part(port::FileSystem& files,
                                                      std::span<const Manifest> chain,
                                                      model::KeyspaceId keyspace);

}  // namespace ostraka::backup
