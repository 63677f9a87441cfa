// port::Engine on RocksDB.
//
// RocksDB's WAL is off: the replicated log takes its place, and an atomic flush of all column
// families is the checkpoint. There is one column family per port::Family. Closing does not flush:
// unflushed data is lost, as in a crash, and is replayed from the replicated log.
//
// After a background error (a failed write or sync, a full disk), reads continue, writes and
// flushes fail with that error, and the engine probes the disk every `recovery_interval`. Once the
// disk accepts writes, the database is closed and reopened within the process. Unflushed data is
// lost, EngineStats::epoch rises, and batches, snapshots and iterators of the earlier epoch return
// io_error. The owner then replays its log.
//
// Threads: as in port::Engine. RocksDB's own threads flush and compact. Only export_ranges,
// ingest_replacing, open and the destructor block, and EngineWrite::finish() while the pool runs
// the write. Writes never wait for RocksDB: during a write stall they return busy, and
// stats().write_stalled is set before that.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "port/engine.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/reactor_group.h"

#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::engine_rocksdb {

struct Options {
  std::string folder = "engine";  // inside the data directory; created if missing
  unsigned lane = 1;              // executor lane for flushes and recovery
  unsigned write_lane = 2;        // executor lane for background writes
  // Executor lanes for fetches, each with one read of the disk in flight. More: a higher rate of
  // cold reads on a slow disk, and more threads.
  unsigned first_fetch_lane = 40;
  unsigned fetch_lanes = 16;
  // The block cache for indexes and filters, which have priority, and for data; allocated lazily.
  // The state machine caches frequently read records itself, in a third of the memory.
  std::uint64_t cache_bytes = std::uint64_t{64} << 20;
  // The memtable size of all families. Twice the log between two checkpoints, so that checkpoints
  // are the only flushes: small flushes in between would trigger as many compactions as large ones.
  std::uint64_t write_buffer_bytes = std::uint64_t{96} << 20;
  // Size of one exported table. Lower: a snapshot has more files to sync and ingest.
  std::uint64_t table_bytes_max = std::uint64_t{1} << 30;
  // Tables kept open. Lower: reads reopen tables more often. Higher: fewer file descriptors are
  // left for clients.
  int open_files_max = 256;
  // Lets cold reads bypass the page cache, which takes a second file descriptor per open table.
  bool direct_reads = true;
  // Concurrent flushes and compactions. Higher: they keep up with more writes, and take more CPU
  // and disk bandwidth from the reactor and the log.
  int background_jobs = 2;
  // The interval between recovery attempts. Longer: writes resume later. Shorter: more failed
  // attempts.
  base::Duration recovery_interval = base::Duration::seconds(1);
  // The delay after a compaction ran out of space. Longer: deleted data is reclaimed later.
  // Shorter: more compactions start and fail.
  base::Duration compaction_retry_interval = base::Duration::seconds(10);
  // After this long with few writes the engine compacts; the write rate is measured over it too.
  // Shorter: a brief pause starts compactions. Longer: reads search more files for longer.
  base::Duration idle_interval = base::Duration::seconds(2);
  port::ReactorGroup* reactors = nullptr;  // that use the engine; null: only the executor's reactor
};

// Blocking. `files.root()` names the data directory and must not be empty; `files` and `executor`
// outlive the engine. Errors: invalid_argument, corruption, disk_full, io_error.
[[nodiscard]] base::Result<std::unique_ptr<port::Engine>> open(port::FileSystem& files,
                                                               port::Executor& executor,
                                                               const Options& options);

}  // namespace ostraka::engine_rocksdb
