// One opened RocksDB database, which is one epoch of the engine.
//
// Life cycle: open(); use by the reactor and pool jobs; retire() on the reactor, which ends its
// iterators with io_error; close(), which waits for the jobs. Pool jobs hold a Use while they
// access db(). The reactors access it freely until retire().
#pragma once

#include "base/result.h"
#include "platform/engine_rocksdb/compaction/blob_sizes.h"
#include "platform/engine_rocksdb/compaction/compaction_debt.h"
#include "platform/engine_rocksdb/compaction/compaction_tuner.h"
#include "platform/engine_rocksdb/compaction/rate_limit.h"
#include "platform/engine_rocksdb/engine_rocksdb.h"
#include "platform/engine_rocksdb/integrity/damage.h"
#include "platform/engine_rocksdb/internal/environment.h"
#include "platform/engine_rocksdb/internal/table_boundaries.h"
#include "port/engine.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/listener.h>

#include <array>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <string>
#include <vector>

namespace ostraka::engine_rocksdb {

class Batch;
class Iterator;

// Where a database is stored and how it is accessed. `env` outlives the engine.
struct Location {
  rocksdb::Env* env = nullptr;
  std::string root;  // the data directory, absolute
  bool compactions = true;
  // Open despite damaged or missing tables. Reads of those tables fail.
  bool tolerant = false;
  std::shared_ptr<rocksdb::Logger> info_log;  // null: `env` creates a logger
  // Called on any thread. Tests replace it together with `env`.
  std::function<DiskSpace(const std::string&)> measure_space = disk_space_at;
  std::shared_ptr<rocksdb::Env> owned_env = nullptr;  // `env`, if it exists only for this engine

  [[nodiscard]] DiskSpace space() const { return measure_space(root); }
};

// Receives one database's background errors and flush events from RocksDB's threads. They may
// arrive before DB::Open returns, so they are stored until queried.
class Listener final : public rocksdb::EventListener {
 public:
  // `on_error` is called, on any thread, when there is something new to query.
  Listener(std::function<void()> on_error, std::shared_ptr<Damage> damage)
      : on_error_(std::move(on_error)), damage_(std::move(damage)) {}
  // A failed compaction leaves the tables unchanged, so two of its errors do not fail the database:
  // corruption, which would recur after every reopening, and lack of space.
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;
  void OnFlushBegin(rocksdb::DB* db, const rocksdb::FlushJobInfo& info) override;
  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& info) override;
  void OnCompactionBegin(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnExternalFileIngested(rocksdb::DB* db,
                              const rocksdb::ExternalFileIngestionInfo& info) override;
  // Disables RocksDB's automatic recovery; this module recovers by itself.
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason reason, rocksdb::Status error,
                            bool* auto_recovery) override;

  // The error that stopped the database's writes, if any.
  [[nodiscard]] std::optional<base::Error> error();
  [[nodiscard]] CompactionPriority& compaction_priority() { return compaction_priority_; }
  // Unflushed bytes, for which compactions leave disk space.
  void set_unflushed(std::uint64_t bytes) { unflushed_.store(bytes); }
  // Rises with each flush, compaction and ingest.
  [[nodiscard]] std::uint64_t tables_version() const { return tables_version_.load(); }
  // Whether a compaction has run out of space since the last call.
  [[nodiscard]] bool take_out_of_space() { return is_low_on_space_.exchange(false); }
  // Waits briefly, and returns whether all writes up to `upto` are in tables. A flush covers all
  // families atomically.
  [[nodiscard]] bool wait_for_flush(rocksdb::SequenceNumber upto);

 private:
  std::function<void()> on_error_;
  std::shared_ptr<Damage> damage_;
  CompactionPriority compaction_priority_;
  std::atomic<bool> is_low_on_space_ = false;
  std::atomic<std::uint64_t> unflushed_ = 0;
  std::atomic<std::uint64_t> tables_version_ = 0;
  std::mutex mutex_;  // guards everything below
  std::optional<base::Error> error_;
  std::condition_variable flushed_;
  rocksdb::SequenceNumber flushed_upto_ = 0;
};

class Database {
 public:
  // `on_error`: see Listener.
  [[nodiscard]] static base::Result<std::shared_ptr<Database>> open(
      const Location& location, const Options& options, std::function<void()> on_error,
      const std::shared_ptr<Damage>& damage, std::uint64_t epoch);
  ~Database();
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;

  // Blocks close(). Converts to false if the database is already closed.
  class Use {
   public:
    explicit Use(Database& database) : lock_(database.use_), open_(database.db_ != nullptr) {}
    explicit operator bool() const { return open_; }

   private:
    std::shared_lock<std::shared_mutex> lock_;
    bool open_;
  };

  [[nodiscard]] rocksdb::DB& db() { return *db_; }
  [[nodiscard]] rocksdb::ColumnFamilyHandle* handle(port::Family family) const {
    return handles_[static_cast<std::size_t>(family)];
  }
  [[nodiscard]] const std::vector<rocksdb::ColumnFamilyHandle*>& handles() const {
    return handles_;
  }
  [[nodiscard]] const rocksdb::Options& options() const { return options_; }
  [[nodiscard]] const Location& location() const { return location_; }
  [[nodiscard]] std::uint64_t epoch() const { return epoch_; }
  [[nodiscard]] Listener& listener() { return *listener_; }
  [[nodiscard]] Damage& damage() { return *damage_; }
  [[nodiscard]] RateLimit& pace() { return *pace_; }
  [[nodiscard]] CompactionTuner& compaction() { return compaction_; }

  [[nodiscard]] TableBoundaries::Keys table_boundaries(port::Family family) {
    return boundaries_.of(*db_, handle(family), listener_->tables_version());
  }

  [[nodiscard]] BlobSizes& blob_sizes(port::Family family) {
    return *blob_sizes_[static_cast<std::size_t>(family)];
  }
  // True once after each change of the tables.
  [[nodiscard]] bool take_blob_refresh() {
    const std::uint64_t version = listener_->tables_version();
    return blob_sizes_version_.exchange(version) != version;
  }
  // Blocking.
  void refresh_blob_sizes();

  // Converts a read error, and records it if it indicates damage.
  [[nodiscard]] base::Status noted(const rocksdb::Status& status) const;

  // Any thread, as long as the database is open.
  [[nodiscard]] base::Status write(Batch& batch);
  // Whether RocksDB delays or stops writes. Queried each time, because RocksDB reports only changes
  // and a database may open in that state.
  [[nodiscard]] bool stalled();

  // Any reactor.
  void add(Iterator& iterator);
  void remove(Iterator& iterator);
  // The main reactor, while the others are stopped.
  void retire();
  // Any thread. Long-running work stops when this is true.
  [[nodiscard]] bool retired() const { return retired_.load(); }

  // Any reactor. A snapshot is released by release() or by close(), whichever is first.
  [[nodiscard]] const rocksdb::Snapshot* take_snapshot();
  void release(const rocksdb::Snapshot* snapshot);

  // Waits for all uses, which end soon because flushes are cancelled. Unflushed data is lost.
  void close();

 private:
  Database(Location location, const Options& options, std::function<void()> on_error,
           std::shared_ptr<Damage> damage, std::uint64_t epoch);

  const Location location_;
  const std::shared_ptr<Damage> damage_;
  const std::shared_ptr<Listener> listener_;  // shared with RocksDB
  const std::shared_ptr<RateLimit> pace_;     // shared with RocksDB
  CompactionTuner compaction_{*this};
  const rocksdb::Options options_;
  const std::uint64_t epoch_;
  std::shared_mutex use_;
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> handles_;
  TableBoundaries boundaries_;
  std::vector<std::shared_ptr<BlobSizes>> blob_sizes_;  // by family; shared with RocksDB
  std::atomic<std::uint64_t> blob_sizes_version_ = 0;
  std::mutex iterators_mutex_;
  std::list<Iterator*> iterators_;
  std::mutex snapshots_mutex_;
  std::list<const rocksdb::Snapshot*> snapshots_;
  std::atomic<bool> retired_ = false;
};

}  // namespace ostraka::engine_rocksdb
