// Presents one part of a restore point as a read-only storage engine, for kv::Dump::of_rows. Reads
// directly from the backup files, in bounded memory.
//
// Threads: one. Read errors: corruption, with the name of the file.
#pragma once

#include "port/engine.h"
#include "port/file_system.h"
#include "storage/backup/manifest.h"

#include <memory>
#include <span>

namespace ostraka::backup {

// Opens the part at the first point of the chain (directory.h). `files` must outlive the engine,
// which must not be written to.
[[nodiscard]] std::unique_ptr<port::Engine> open_part(port::FileSystem& files,
                                                      std::span<const Manifest> chain,
                                                      model::KeyspaceId keyspace);

}  // namespace ostraka::backup
