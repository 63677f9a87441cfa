// The storage engine interface: an ordered map of byte strings with column families, atomic
// batches, snapshots, checkpoints and table ingestion.
//
// Writes go to the memtable and are durable once flush() completes. A flush covers all families up
// to the same point, the checkpoint. After a crash the engine holds exactly the state of some
// completed flush. Keys are ordered bytewise.
//
// Threads: any reactor of the node may read, write, take snapshots and estimate sizes. The other
// methods belong to the main reactor, and the epoch changes only while the others are stopped.
// Methods marked "blocking" run inside Executor::run_blocking jobs.
#pragma once

#include "base/bytes.h"
#include "base/rate_limit.h"
#include "base/result.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::port {

// The column families. The set is fixed, so that one flush covers all of them.
enum class Family : std::uint8_t {
  data = 0,     // current values
  history = 1,  // elements of collections, and old MVCC versions
  expiry = 2,   // expiry time -> key
  session = 3,  // client sessions and stored replies
  meta = 4,     // applied index and configuration per shard, keyspace generations
};
inline constexpr std::size_t kFamilyCount = 5;

// write() rejects keys that begin with at least this many 0xff bytes (invalid_argument). This gives
// an unbounded range a representable upper bound.
inline constexpr std::size_t kKeyEndBytes = 32;

// Writes that are applied atomically. A batch can be reused after clear().
class WriteBatch {
 public:
  WriteBatch() = default;
  WriteBatch(const WriteBatch&) = delete;
  WriteBatch& operator=(const WriteBatch&) = delete;
  virtual ~WriteBatch() = default;
  virtual void put(Family family, base::ByteView key, base::ByteView value) = 0;
  virtual void remove(Family family, base::ByteView key) = 0;
  // Removes every key in [lower, upper). An empty `upper` means no upper bound.
  virtual void remove_range(Family family, base::ByteView lower, base::ByteView upper) = 0;
  virtual void clear() = 0;
  [[nodiscard]] virtual std::size_t bytes() const = 0;
  [[nodiscard]] virtual bool empty() const = 0;
};

// A point-in-time view, released on destruction. It must be destroyed before the engine.
class EngineSnapshot {
 public:
  EngineSnapshot() = default;
  EngineSnapshot(const EngineSnapshot&) = delete;
  EngineSnapshot& operator=(const EngineSnapshot&) = delete;
  virtual ~EngineSnapshot() = default;
};

// Scans [lower, upper) in key order. key() and value() are valid until the iterator moves.
class EngineIterator {
 public:
  EngineIterator() = default;
  EngineIterator(const EngineIterator&) = delete;
  EngineIterator& operator=(const EngineIterator&) = delete;
  virtual ~EngineIterator() = default;
  virtual void seek(base::ByteView key) = 0;  // first key >= key
  virtual void seek_first() = 0;
  virtual void seek_last() = 0;
  virtual void next() = 0;
  virtual void prev() = 0;
  [[nodiscard]] virtual bool valid() const = 0;
  [[nodiscard]] virtual base::ByteView key() const = 0;
  [[nodiscard]] virtual base::ByteView value() const = 0;
  // Only with FamilyRange::yields_at_tombstones: the iterator has stopped inside a run of
  // tombstones. key() is then a position between the previous and the next live key, and there is
  // no value().
  [[nodiscard]] virtual bool is_in_tombstone_run() const { return false; }
  // The error that ended the scan, if any (io_error, corruption, not_in_memory).
  [[nodiscard]] virtual base::Status status() const = 0;
};

struct FamilyRange {
  Family family = Family::data;
  std::string lower;
  std::string upper;  // exclusive; empty: no upper bound
  // For one-way scans with iterate(). An engine may keep a tombstone for each removed key until
  // compaction, and one step over a million tombstones takes 0.2 s. With this option a step stops
  // after about a thousand tombstones. The stopping position differs between replicas.
  bool yields_at_tombstones = false;
};

// An exported sorted table. The path is relative to the data directory.
struct TableFile {
  Family family = Family::data;
  std::string path;
  std::uint64_t bytes = 0;
};

// Counts of the EngineCache since the start of the process.
struct EngineCacheCounters {
  std::uint64_t fetches = 0;
  std::uint64_t fetched_misses = 0;
  // Calls of get() and iterator steps that made the reactor wait for the disk.
  std::uint64_t blocking_reads = 0;
};

struct EngineStats {
  std::uint64_t memory_bytes = 0;  // not flushed
  std::uint64_t disk_bytes = 0;
  std::uint64_t estimated_keys = 0;
  EngineCacheCounters cache = {};
  bool write_stalled = false;  // the caller must hold back proposals
  std::uint64_t epoch = 1;     // as Engine::epoch()
  // Describes known corruption and names the file; empty if there is none. It stays set until all
  // data is replaced.
  std::string damage = {};
  // Set while compactions fall behind: the caller should write at most this many bytes per second,
  // or a write stall follows. 0: no limit.
  std::uint64_t write_limit = 0;
  std::uint64_t block_cache_bytes = 0;
  // Index and filter blocks that lookups of keys did not find in the block cache.
  std::uint64_t index_reads = 0;
};

// The position at which Engine::verify() resumes.
struct EnginePosition {
  Family family = Family::data;
  std::string key;
};
struct VerifyProgress {
  std::uint64_t bytes = 0;             // bytes read
  std::optional<EnginePosition> next;  // nullopt: everything has been read
};

// An asynchronous write of a batch to the memtable; see Engine::begin_write(). Destruction cancels
// the write if it has not started, and otherwise waits for it.
class EngineWrite {
 public:
  EngineWrite() = default;
  EngineWrite(const EngineWrite&) = delete;
  EngineWrite& operator=(const EngineWrite&) = delete;
  virtual ~EngineWrite() = default;
  // Whether finish() would return immediately.
  [[nodiscard]] virtual bool done() const = 0;
  // Returns the result, as write() does. Waits for the thread that is writing, or performs the
  // write on this thread.
  [[nodiscard]] virtual base::Status finish() = 0;
};

class EngineCache;  // engine_cache.h

class Engine {
 public:
  using OnFlushed = std::move_only_function<void(base::Status)>;

  Engine() = default;
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;
  virtual ~Engine() = default;

  [[nodiscard]] virtual std::unique_ptr<WriteBatch> new_batch() = 0;
  [[nodiscard]] virtual base::Status write(WriteBatch& batch) = 0;
  // Like write(), but off the reactor, which can continue to read. The batch becomes visible
  // atomically at some time before finish() returns, and must not change until the EngineWrite is
  // destroyed. Its order relative to other writes, flushes and ingestions is undefined until
  // finish() has returned. The EngineWrite must be destroyed before the engine.
  [[nodiscard]] virtual std::unique_ptr<EngineWrite> begin_write(WriteBatch& batch) = 0;
  // Returns true and fills `value` if the key exists. A null `snapshot` reads the current state.
  [[nodiscard]] virtual base::Result<bool> get(Family family, base::ByteView key,
                                               std::string& value,
                                               const EngineSnapshot* snapshot = nullptr) = 0;
  [[nodiscard]] virtual std::unique_ptr<EngineIterator> iterate(
      const FamilyRange& range, const EngineSnapshot* snapshot = nullptr) = 0;
  [[nodiscard]] virtual std::unique_ptr<EngineSnapshot> snapshot() = 0;
  // get() and iterators wait for the disk, unless the cache is told otherwise (cold_read.h). Null
  // if all data is in memory. The result never changes. An adapter returns its engine's cache.
  [[nodiscard]] virtual EngineCache* cache() { return nullptr; }

  // Makes all earlier writes durable, at the same point in all families. Calls back on the reactor,
  // never synchronously. An error leaves the previous checkpoint intact. The engine reopens itself
  // after a background error.
  virtual void flush(OnFlushed on_flushed) = 0;

  // Blocking. Writes the ranges as seen by `snapshot` into sorted tables below `folder` (created).
  [[nodiscard]] virtual base::Result<std::vector<TableFile>> export_ranges(
      const EngineSnapshot& snapshot, const std::vector<FamilyRange>& ranges,
      const std::string& folder) = 0;
  // Blocking. Like export_ranges(), with the key and value bytes that it reads limited by `pace`.
  [[nodiscard]] virtual base::Result<std::vector<TableFile>> export_rate_limited(
      const EngineSnapshot& snapshot, const std::vector<FamilyRange>& ranges,
      const std::string& folder, base::RateLimit& /*pace*/) {
    return export_ranges(snapshot, ranges, folder);
  }
  // Blocking. Atomically and durably replaces everything in `ranges` with the tables, which must
  // lie inside the ranges, and with `extra` (the meta record). Consumes the files. Flushes the
  // memtable first, to keep the order of writes.
  [[nodiscard]] virtual base::Status ingest_replacing(const std::vector<FamilyRange>& ranges,
                                                      const std::vector<TableFile>& tables,
                                                      WriteBatch& extra) = 0;
  // Repairs an engine with corrupt files: atomically and durably replaces all of its data with the
  // tables, which must lie inside the ranges. Consumes the files. Calls back on the reactor, never
  // synchronously, after the epoch has increased. An error leaves the engine unchanged.
  virtual void replace_all(std::vector<FamilyRange> ranges, std::vector<TableFile> tables,
                           OnFlushed on_done) = 0;
  // Blocking. Reads about `bytes_max` stored bytes starting at `from`, and verifies their
  // checksums. Errors: corruption, with the name of the file.
  [[nodiscard]] virtual base::Result<VerifyProgress> verify(const EnginePosition& from,
                                                            std::uint64_t bytes_max) = 0;
  [[nodiscard]] virtual EngineStats stats() = 0;
  // Estimates the size of a range on disk without reading it. Unflushed data may be left out.
  [[nodiscard]] virtual std::uint64_t approximate_bytes(const FamilyRange& /*range*/) { return 0; }
  // Starts a step of compaction that lets approximate_bytes() reflect the range's deletes. It may
  // take several calls, some seconds apart.
  virtual void reclaim(const FamilyRange& /*range*/) {}
  // Increases when the engine reopens after a background error. Unflushed data is then lost, so the
  // owner must reload and replay its shards before it reads. Batches, snapshots and iterators of an
  // earlier epoch return io_error.
  [[nodiscard]] virtual std::uint64_t epoch() const = 0;
};

}  // namespace ostraka::port
