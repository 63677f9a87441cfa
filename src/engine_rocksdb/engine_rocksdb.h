// port::Engine on RocksDB.
//
// RocksDB's own log is off: the replicated log is the log, and a flush of all column families at
// one point (atomic flush) is the checkpoint. One column family per port::Family. Closing does not
// flush: what was not flushed is gone, as after a crash, and is replayed from the replicated log.
//
// After a background error (a failed write or sync of RocksDB, a full disk) reads go on, writes and
// flushes are refused with the error, and the engine tries every `recovery_interval` whether the
// disk takes writes again. Then the database is closed and opened again inside the process: what
// was not flushed is gone, EngineStats::epoch rises, and batches, snapshots and iterators of the
// earlier epoch answer io_error. The owner replays from its log.
//
// Threads: as port::Engine says. RocksDB's own threads flush and compact; nothing but
// export_ranges, ingest_replacing, open and the destructor blocks, and EngineWrite::finish() while
// the pool is at it. Writes never wait for RocksDB: during a
// write stall they answer busy, and stats().write_stalled is set before that.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "port/engine.h"
#include "port/executor.h"
#include "port/file_system.h"

#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::engine_rocksdb {

struct Options {
  std::string folder = "engine";  // inside the data directory; created
  unsigned lane = 1;              // of Executor::run_blocking, for flushes and recovery
  unsigned write_lane = 2;        // for writes beside the reactor
  // Blocks, indexes and filters; used lazily. Records that are read again are kept by the state
  // machine, in a third of the memory.
  std::uint64_t cache_bytes = std::uint64_t{64} << 20;
  // All families; flushed when full. Twice as much as the log between two checkpoints, so that
  // those are the only flushes: small ones in between would be merged as often as large ones.
  std::uint64_t write_buffer_bytes = std::uint64_t{96} << 20;
  // Of one exported table. Lower: a snapshot is more files, each to be synced and ingested.
  std::uint64_t table_bytes_max = std::uint64_t{1} << 30;
  // Tables kept open. Lower: reads open them again more often; higher: fewer descriptors are left
  // for clients.
  int open_files_max = 256;
  // Flushes and merges at once. Higher: they keep up with more writes, and take more of the
  // processors and the disk from the reactor and the log.
  int background_jobs = 2;
  // Between attempts to recover. Longer: writes come back later; shorter: more attempts in vain.
  base::Duration recovery_interval = base::Duration::seconds(1);
  // After a merge without room. Longer: the space of deleted data comes back later; shorter: more
  // merges are begun in vain.
  base::Duration compaction_retry_interval = base::Duration::seconds(10);
  // After so long with few writes it merges; the pace of merges is measured over it, too. Shorter:
  // a mere pause starts merges; longer: reads look into more files for longer.
  base::Duration idle_interval = base::Duration::seconds(2);
};

// Blocking. `files.root()` names the data directory and must not be empty; `files` and `executor`
// outlive the engine. Errors: invalid_argument, corruption, disk_full, io_error.
[[nodiscard]] base::Result<std::unique_ptr<port::Engine>> open(port::FileSystem& files,
                                                               port::Executor& executor,
                                                               const Options& options);

}  // namespace ostraka::engine_rocksdb
