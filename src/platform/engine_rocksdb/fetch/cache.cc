#include "platform/engine_rocksdb/fetch/cache.h"

#include "platform/engine_rocksdb/integrity/checked_iterator.h"
#include "platform/engine_rocksdb/internal/batch.h"

#include <algorithm>

namespace ostraka::engine_rocksdb {
namespace {

// A long range is read in large pieces instead of block by block. Each sorted run has a buffer of
// that size.
constexpr std::size_t kFetchPieceBytesMin = std::size_t{16} << 10;
constexpr std::size_t kFetchPieceBytesMax = std::size_t{1} << 20;

struct MissedSnapshot {
  std::shared_ptr<Database> database;
  std::shared_ptr<const rocksdb::Snapshot> native;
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

}  // namespace

std::shared_ptr<const void> snapshot_for_miss(std::shared_ptr<Database> database,
                                              std::shared_ptr<const rocksdb::Snapshot> snapshot) {
  if (snapshot == nullptr) {
    return nullptr;
  }
  return std::make_shared<const MissedSnapshot>(std::move(database), std::move(snapshot));
}

bool fetch_into_cache(Database& database, const port::EngineMiss& miss,
                      std::size_t read_ahead_bytes) {
  const auto* const snapshot = static_cast<const MissedSnapshot*>(miss.snapshot.get());
  // Without the test of retired(), overlapping fetches could keep the database from closing.
  if (database.retired() || (snapshot != nullptr && snapshot->database.get() != &database)) {
    return false;
  }
  const Database::Use use(database);
  if (!use) {
    return false;
  }
  rocksdb::ReadOptions options;
  options.snapshot = snapshot == nullptr ? nullptr : snapshot->native.get();
  return miss.kind == port::EngineMiss::Kind::key
             ? fetch_key(database, miss, options)
             : fetch_range(database, miss, options, read_ahead_bytes);
}

}  // namespace ostraka::engine_rocksdb
