// The RocksDB engine: the reactor's side, and recovery after a background error.
#pragma once

#include "platform/engine_rocksdb/compaction/write_load.h"
#include "platform/engine_rocksdb/engine_rocksdb.h"
#include "platform/engine_rocksdb/fetch/cache.h"
#include "platform/engine_rocksdb/internal/database.h"
#include "port/engine.h"
#include "port/executor.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::engine_rocksdb {

// Like engine_rocksdb::open, but on any rocksdb::Env, for tests that cut the power.
[[nodiscard]] base::Result<std::unique_ptr<port::Engine>> open_at(const Location& location,
                                                                  port::Executor& executor,
                                                                  const Options& options);

class RocksEngine final : public port::Engine {
 public:
  RocksEngine(Location location, port::Executor& executor, const Options& options);
  ~RocksEngine() override;
  // Once, before anything else.
  [[nodiscard]] base::Status open();

  [[nodiscard]] std::unique_ptr<port::WriteBatch> new_batch() override;
  [[nodiscard]] base::Status write(port::WriteBatch& batch) override;
  [[nodiscard]] std::unique_ptr<port::EngineWrite> begin_write(port::WriteBatch& batch) override;
  [[nodiscard]] base::Result<bool> get(port::Family family, base::ByteView key, std::string& value,
                                       const port::EngineSnapshot* snapshot) override;
  [[nodiscard]] std::unique_ptr<port::EngineIterator> iterate(
      const port::FamilyRange& range, const port::EngineSnapshot* snapshot) override;
  [[nodiscard]] std::unique_ptr<port::EngineSnapshot> snapshot() override;
  [[nodiscard]] port::EngineCache* cache() override { return &cache_; }
  void flush(OnFlushed on_flushed) override;
  [[nodiscard]] base::Result<std::vector<port::TableFile>> export_ranges(
      const port::EngineSnapshot& snapshot, const std::vector<port::FamilyRange>& ranges,
      const std::string& folder) override;
  [[nodiscard]] base::Result<std::vector<port::TableFile>> export_rate_limited(
      const port::EngineSnapshot& snapshot, const std::vector<port::FamilyRange>& ranges,
      const std::string& folder, base::RateLimit& pace) override;
  [[nodiscard]] base::Status ingest_replacing(const std::vector<port::FamilyRange>& ranges,
                                              const std::vector<port::TableFile>& tables,
                                              port::WriteBatch& extra) override;
  void replace_all(std::vector<port::FamilyRange> ranges, std::vector<port::TableFile> tables,
                   OnFlushed on_done) override;
  [[nodiscard]] base::Result<port::VerifyProgress> verify(const port::EnginePosition& from,
                                                          std::uint64_t bytes_max) override;
  [[nodiscard]] port::EngineStats stats() override;
  [[nodiscard]] std::uint64_t approximate_bytes(const port::FamilyRange& range) override;
  void reclaim(const port::FamilyRange& range) override;
  [[nodiscard]] std::uint64_t epoch() const override { return epoch_; }
  // The combined rate of flushes and compactions, in bytes per second (WriteLoad).
  [[nodiscard]] std::int64_t pace() const { return database_->pace().GetBytesPerSecond(); }

 private:
  // good: in use. failing: after a background error; reads work, and writes and flushes fail until
  // the disk accepts writes again. reopening: no database is open.
  enum class Health : std::uint8_t { good, failing, reopening };

  // What pool jobs share with the engine.
  struct Shared {
    std::mutex mutex;                   // held while the database is reopened
    std::shared_ptr<Database> current;  // changed under the mutex
    bool closed = false;
    // For replace_all(): whether a replacement is ready for the next reopening, and the outcome.
    bool replacement_is_ready = false;
    std::optional<base::Status> replaced;

    [[nodiscard]] std::shared_ptr<Database> database() {
      const std::scoped_lock lock(mutex);
      return current;
    }
  };
  // Lets callbacks on the reactor detect that the engine was destroyed.
  struct LifetimeToken {
    RocksEngine* engine;
  };

  // Everything needed to open the database. Pool jobs get a copy, as they may outlive the engine.
  struct Opener {
    Location location;
    Options options;
    port::Executor* executor;
    std::shared_ptr<LifetimeToken> lifetime_token;
    std::shared_ptr<Damage> damage;
    [[nodiscard]] base::Result<std::shared_ptr<Database>> open(std::uint64_t epoch) const;
    // Requires the mutex.
    [[nodiscard]] base::Status reopen(Shared& shared, std::uint64_t epoch) const;
  };

  // Returns the reason why the batch cannot be written, if any.
  [[nodiscard]] base::Status check(const port::WriteBatch& batch) const;
  [[nodiscard]] bool usable() const { return health_ != Health::reopening; }
  [[nodiscard]] bool has_tables() const;
  // The database for a pool job.
  [[nodiscard]] std::shared_ptr<Database> current();
  [[nodiscard]] Opener opener() const {
    return {location_, options_, &executor_, lifetime_token_, damage_};
  }
  // Handles the errors that the database has recorded since the last call.
  void check_errors();
  void fail(const base::Error& error);
  void set_compacting(bool compacts);
  void try_probe();
  void probed(const base::Status& status);
  // Ends the current epoch.
  void abandon_database();
  void try_reopen();
  void reopened(const base::Status& status);
  void replacement_built(base::Status status, OnFlushed on_done);
  void retry_later();
  void watch_writes(const Batch& batch);
  void note_write(std::size_t bytes, const std::vector<port::FamilyRange>& removed_ranges,
                  bool removes);
  // Other reactors read database_, epoch_, health_ and failure_, so these change only in here.
  void change_state(const std::function<void()>& change);
  void set_failure(base::Error failure);
  void check_write_load();
  void refresh_blob_sizes();

  const Location location_;
  port::Executor& executor_;
  const Options options_;
  std::shared_ptr<LifetimeToken> lifetime_token_;
  std::shared_ptr<Damage> damage_ = std::make_shared<Damage>();
  std::shared_ptr<Shared> shared_;
  std::shared_ptr<Database> database_;  // the reactor's copy of Shared::current
  Cache cache_;
  // How many more lookups fill the block cache. Reactors may overwrite each other's updates.
  std::atomic<int> filling_lookups_ = 0;
  bool opened_with_tables_ = false;
  std::unique_ptr<port::Timer> retry_;
  std::unique_ptr<port::Timer> rest_;
  std::unique_ptr<port::Timer> compaction_retry_;  // after a compaction ran out of space
  bool is_low_on_space_ = false;                   // until that retry, or until data is removed
  bool removed_ = false;                           // since the last flush
  bool flushed_deletes_ = false;                   // since a compaction last ran out of space
  WriteLoad load_;
  bool watching_ = false;  // the timer is armed
  std::uint64_t epoch_ = 1;
  Health health_ = Health::good;
  base::Error failure_ = {};  // why the health is not good
  bool opening_ = false;      // a job closes and opens the database
  OnFlushed on_replaced_;     // of replace_all(), until the next epoch has begun
};

}  // namespace ostraka::engine_rocksdb
