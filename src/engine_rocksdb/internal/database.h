// One opened RocksDB database: one epoch of the engine.
//
// Life: open, used by the reactor and by pool jobs, retire() on the reactor (its iterators end with
// io_error), close() (waits for the jobs that use it). Pool jobs hold a Use while they touch db();
// the reactor touches it freely until it has retired it.
#pragma once

#include "base/result.h"
#include "engine_rocksdb/compaction/compaction_tuner.h"
#include "engine_rocksdb/compaction/rate_limit.h"
#include "engine_rocksdb/engine_rocksdb.h"
#include "engine_rocksdb/integrity/damage.h"
#include "engine_rocksdb/internal/table_boundaries.h"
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

// Where a database lies and through what it is reached. `env` outlives the engine.
struct Location {
  rocksdb::Env* env = nullptr;
  std::string root;  // the data directory, absolute
  bool compactions = true;
  // Opens although tables are damaged or missing: who reads them meets it.
  bool tolerant = false;
  std::shared_ptr<rocksdb::Logger> info_log;  // null: one that `env` makes
};

// Background errors and flushes of one database, told by RocksDB's threads: the first may come
// before DB::Open has returned, so they are kept here until somebody asks.
class Listener final : public rocksdb::EventListener {
 public:
  // `on_error` is called on any thread when there is something new to ask for.
  Listener(std::function<void()> on_error, std::shared_ptr<Damage> damage)
      : on_error_(std::move(on_error)), damage_(std::move(damage)) {}
  // What ends a merge ends nothing else, since the tables are as they were: damaged data, which
  // would be met again after each reopening, and a disk that has no room for what it writes.
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;
  void OnFlushBegin(rocksdb::DB* db, const rocksdb::FlushJobInfo& info) override;
  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& info) override;
  void OnCompactionBegin(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnExternalFileIngested(rocksdb::DB* db,
                              const rocksdb::ExternalFileIngestionInfo& info) override;
  // Recovery is this module's own decision.
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason reason, rocksdb::Status error,
                            bool* auto_recovery) override;

  // Why the database writes nothing any more.
  [[nodiscard]] std::optional<base::Error> error();
  // Bytes in memory, for which merges leave room.
  void set_unflushed(std::uint64_t bytes) { unflushed_.store(bytes); }
  // Rises with each flush, compaction and ingest.
  [[nodiscard]] std::uint64_t tables_version() const { return tables_version_.load(); }
  // Whether a merge found no room since this was asked last.
  [[nodiscard]] bool take_out_of_space() { return is_low_on_space_.exchange(false); }
  // Whether every write up to that one is in tables: a flush covers all families at one point.
  // Waits for it, but not for long.
  [[nodiscard]] bool wait_for_flush(rocksdb::SequenceNumber upto);

 private:
  std::function<void()> on_error_;
  std::shared_ptr<Damage> damage_;
  std::atomic<bool> is_low_on_space_ = false;
  std::atomic<std::uint64_t> unflushed_ = 0;
  std::atomic<std::uint64_t> tables_version_ = 0;
  std::mutex mutex_;  // everything below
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

  // Keeps close() away; converts to false when the database is closed already.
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

  // An error of reading, which may be damage.
  [[nodiscard]] base::Status noted(const rocksdb::Status& status) const;

  // Any thread, as long as the database is open.
  [[nodiscard]] base::Status write(Batch& batch);
  // Whether RocksDB holds writes back or refuses them. Asked each time: it tells only changes, and
  // a database may be opened in that state.
  [[nodiscard]] bool stalled();

  // Reactor only.
  void add(Iterator& iterator) { iterators_.push_back(&iterator); }
  void remove(Iterator& iterator) { iterators_.remove(&iterator); }
  void retire();
  // Any thread: long work gives up then.
  [[nodiscard]] bool retired() const { return retired_.load(); }

  // Reactor only. A snapshot is released by release() or by close(), whichever is first.
  [[nodiscard]] const rocksdb::Snapshot* take_snapshot();
  void release(const rocksdb::Snapshot* snapshot);

  // Waits for all uses, which end soon: flushes are given up. What was not flushed is gone.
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
  std::list<Iterator*> iterators_;
  std::mutex snapshots_mutex_;
  std::list<const rocksdb::Snapshot*> snapshots_;
  std::atomic<bool> retired_ = false;
};

}  // namespace ostraka::engine_rocksdb
