#include "platform/engine_rocksdb/fetch/cache.h"

#include "platform/engine_rocksdb/integrity/checked_iterator.h"
#include "platform/engine_rocksdb/internal/batch.h"

#include <rocksdb/perf_context.h>

#include <algorithm>

namespace ostraka::engine_rocksdb {
namespace {

// A long range is read in large pieces instead of block by block. Each sorted run has a buffer of
// that size.
constexpr std::size_t kFetchPieceBytesMin = std::size_t{16} << 10;
constexpr std::size_t kFetchPieceBytesMax = std::size_t{1} << 20;
// Enough for a filter on each level, an index and the data. The limit ends a fetch whose blocks do
// not stay in the block cache.
constexpr int kReadsPerKeyMax = 8;

struct MissDetails {
  std::shared_ptr<Database> database;
  std::shared_ptr<const rocksdb::Snapshot> snapshot;  // null: the current state
  MissedBlock block;
};

bool fetch_key(Database& database, const port::EngineMiss& miss,
               const rocksdb::ReadOptions& options) {
  rocksdb::PinnableSlice value;
  const rocksdb::Status status =
      database.db().Get(options, database.handle(miss.family), slice(miss.lower), &value);
  return status.ok() || status.IsNotFound();
}

// Uses the same kind of iterator as the reader, because its checks read blocks too.
bool fetch_range(Database& database, const port::EngineMiss& miss, rocksdb::ReadOptions options,
                 std::size_t read_ahead_bytes) {
  if (!miss.upper.empty() && miss.lower >= miss.upper) {
    // Even an iterator that never moves opens the tables of level 0.
    return checked_iterator(database, miss.family, options)->status().ok();
  }
  const bool is_forward = miss.kind == port::EngineMiss::Kind::forward;
  const rocksdb::Slice lower = slice(miss.lower);
  const rocksdb::Slice upper = slice(miss.upper);
  options.iterate_lower_bound = &lower;
  options.iterate_upper_bound = miss.upper.empty() ? nullptr : &upper;
  if (is_forward && read_ahead_bytes >= kFetchPieceBytesMin) {
    options.readahead_size = std::min(read_ahead_bytes, kFetchPieceBytesMax);
  }
  const auto rows = checked_iterator(database, miss.family, options);
  is_forward ? rows->Seek(lower) : rows->SeekToLast();
  // At least one step, because the range may begin with the last key that the reader has got.
  for (std::size_t bytes = 0;
       rows->Valid() && (bytes == 0 || bytes < read_ahead_bytes) && !database.retired();
       is_forward ? rows->Next() : rows->Prev()) {
    bytes += 1 + rows->key().size() + rows->value().size();
  }
  return rows->status().ok();
}

const MissDetails& details_of(const port::EngineMiss& miss) {
  static const MissDetails kNone;
  return miss.snapshot == nullptr ? kNone : *static_cast<const MissDetails*>(miss.snapshot.get());
}

// Returns false on any error.
bool fetch_into_cache(Database& database, const port::EngineMiss& miss,
                      std::size_t read_ahead_bytes) {
  const MissDetails& details = details_of(miss);
  // Without the test of retired(), overlapping fetches could keep the database from closing, and a
  // reactor could wait for that.
  if (database.retired() || (details.snapshot != nullptr && details.database.get() != &database)) {
    return false;
  }
  const Database::Use use(database);
  if (!use) {
    return false;
  }
  rocksdb::ReadOptions options;
  options.snapshot = details.snapshot.get();
  return miss.kind == port::EngineMiss::Kind::key
             ? fetch_key(database, miss, options)
             : fetch_range(database, miss, options, read_ahead_bytes);
}

// Fetches a key on the reactor. It reads the block that the lookup lacked, and repeats the lookup
// with it, which verifies the block and puts it into the block cache. That lookup may lack the next
// block. Whatever goes wrong, the fetch only gives up, and a pool thread starts it again.
struct KeyFetch {
  port::FileReader& files;
  const port::EngineMiss& miss;
  std::shared_ptr<std::atomic<std::uint64_t>> index_reads;
  Cache::OnDone done;
  int reads = 0;

  // Moves from this object if it returns true.
  [[nodiscard]] bool read(const MissedBlock& block) {
    std::shared_ptr<const OpenFile> file = block.file.lock();
    if (file == nullptr || ++reads > kReadsPerKeyMax || !files.can_read()) {
      return false;
    }
    const auto [descriptor, alignment] =
        details_of(miss).block.is_direct ? file->direct() : file->buffered();
    const std::size_t skipped = block.offset % alignment;
    const std::size_t size = (skipped + block.size + alignment - 1) / alignment * alignment;
    if (size > port::FileReader::kBytesMax) {
      return false;
    }
    port::FileReader& reader = files;
    reader.read(
        descriptor, block.offset - skipped, size,
        [fetch = std::move(*this), file = std::move(file), offset = block.offset, skipped,
         wanted = block.size](base::ByteView bytes) mutable {
          if (bytes.size() < skipped + wanted) {
            fetch.done(false);
          } else {
            fetch.look_up(
                {.file = file.get(), .offset = offset, .bytes = bytes.substr(skipped, wanted)});
          }
        });
    return true;
  }

  void look_up(const FetchedBlock& block) {
    const std::uint64_t index_reads_before = index_reads_of_thread();
    bool is_read = false;
    MissedBlock next;
    {
      DiskWaitScope scope(DiskWaitScope::Wait::refused_unasked, &block);
      is_read = fetch_into_cache(*details_of(miss).database, miss, 0) && !scope.needed_disk();
      next = scope.take_missed_block();
    }
    if (index_reads_of_thread() != index_reads_before) {
      ++*index_reads;  // only one block was read; RocksDB also counts the refused reads
    }
    if (is_read || !read(next)) {
      done(is_read);
    }
  }
};

}  // namespace

Cache::Cache(port::Executor& executor, const Options& options,
             std::function<std::shared_ptr<Database>()> database, std::function<bool()> has_tables)
    : Cache(executor, options, std::move(database), std::move(has_tables),
            std::make_shared<std::atomic<std::uint64_t>>(0)) {}

Cache::Cache(port::Executor& executor, const Options& options,
             std::function<std::shared_ptr<Database>()> database, std::function<bool()> has_tables,
             const Counter& index_reads)
    : PooledCache(
          executor, {.first = options.first_fetch_lane, .count = options.fetch_lanes},
          [database = std::move(database), index_reads](const port::EngineMiss& miss,
                                                        std::size_t read_ahead_bytes) {
            const std::shared_ptr<Database> current = database();
            const std::uint64_t before = index_reads_of_thread();
            const bool is_read =
                current != nullptr && fetch_into_cache(*current, miss, read_ahead_bytes);
            *index_reads += index_reads_of_thread() - before;
            return is_read;
          },
          [index_reads](port::FileReader& files, const port::EngineMiss& miss, OnDone done) {
            return KeyFetch{files, miss, index_reads, std::move(done)}.read(details_of(miss).block);
          }),
      has_tables_(std::move(has_tables)),
      index_reads_(index_reads),
      allows_direct_(options.direct_reads) {}

std::shared_ptr<const void> snapshot_for_miss(std::shared_ptr<Database> database,
                                              std::shared_ptr<const rocksdb::Snapshot> snapshot,
                                              MissedBlock block) {
  if (snapshot == nullptr && block.file.expired()) {
    return nullptr;
  }
  return std::make_shared<const MissDetails>(std::move(database), std::move(snapshot),
                                             std::move(block));
}

std::uint64_t index_reads_of_thread() {
  const rocksdb::PerfContext& counts = *rocksdb::get_perf_context();
  return counts.index_block_read_count + counts.filter_block_read_count;
}

}  // namespace ostraka::engine_rocksdb
