// port::Engine as an ordered map in memory, with the crash semantics of the real engine: unflushed
// data is lost, and an opened engine holds exactly the state of the last completed flush.
//
// For the simulator and for tests. Each flush writes a complete image (docs/formats/engine.md). It
// is deterministic, and behaves the same on a simulated and on a real executor and file system.
//
// It fails like engine_rocksdb when its disk does: after a failed flush it rejects writes, and once
// the disk accepts writes again it reopens at the last checkpoint with a new epoch. Reads fail
// while the disk fails reads.
//
// Threads: as in port::Engine. export_ranges and ingest_replacing may run on a pool thread while
// the reactor reads and writes; a mutex guards the maps.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "port/engine.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/reactor_group.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::engine_memory {

// A model of an engine whose data is larger than its memory (port/engine_cache.h).
struct CacheModel {
  // The keys that are in memory at once, present or absent. 0: all, and the engine has no cache.
  std::size_t keys_max = 0;
  // One in this many reads finds that its key was evicted early. 0: none.
  std::uint64_t evicts_one_in = 0;
  std::uint64_t seed = 0;
};

struct Options {
  std::string folder = "engine";  // inside the data directory; created if missing
  unsigned lane = 1;              // executor lane for flushes
  unsigned write_lane = 2;        // executor lane for background writes
  // stats().write_stalled is set once this many bytes are unflushed.
  std::uint64_t stall_bytes = std::uint64_t{256} << 20;
  // The interval between attempts to recover from a failed flush.
  base::Duration recovery_interval = base::Duration::seconds(1);
  CacheModel cache = {};
  unsigned first_fetch_lane = 40;  // executor lanes for fetches
  unsigned fetch_lanes = 4;
  port::ReactorGroup* reactors = nullptr;  // that use the engine; null: only the executor's reactor
};

// Blocking: reads the last image. `files` and `executor` outlive the engine. Errors: corruption,
// format_unknown, io_error.
[[nodiscard]] base::Result<std::unique_ptr<port::Engine>> open(port::FileSystem& files,
                                                               port::Executor& executor,
                                                               const Options& options);

}  // namespace ostraka::engine_memory
