#include "platform/engine_rocksdb/engine_rocksdb.h"

#include "platform/engine_rocksdb/integrity/replace.h"
#include "platform/engine_rocksdb/integrity/verify.h"
#include "platform/engine_rocksdb/internal/batch.h"
#include "platform/engine_rocksdb/internal/db_options.h"
#include "platform/engine_rocksdb/internal/engine.h"
#include "platform/engine_rocksdb/internal/environment.h"
#include "platform/engine_rocksdb/internal/info_log.h"
#include "platform/engine_rocksdb/internal/iterator.h"
#include "platform/engine_rocksdb/internal/status.h"
#include "platform/engine_rocksdb/internal/tables.h"
#include "platform/engine_write/deferred_write.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

// Null when the snapshot belongs to an earlier epoch.
const Snapshot* of_database(const port::EngineSnapshot* snapshot,
                            const std::shared_ptr<Database>& database) {
  const auto* native = dynamic_cast<const Snapshot*>(snapshot);
  return native != nullptr && native->database() == database ? native : nullptr;
}

}  // namespace

RocksEngine::RocksEngine(Location location, port::Executor& executor, const Options& options)
    : location_(std::move(location)),
      executor_(executor),
      options_(options),
      lifetime_token_(std::make_shared<LifetimeToken>(this)),
      shared_(std::make_shared<Shared>()),
      cache_(
          executor, options, [shared = shared_] { return shared->database(); },
          [this] { return has_tables(); }),
      retry_(executor.make_timer([this] {
        if (health_ == Health::failing) {
          try_probe();
        } else if (health_ == Health::reopening) {
          try_reopen();
        }
      })),
      rest_(executor.make_timer([this] { check_write_load(); })),
      compaction_retry_(executor.make_timer([this] {
        is_low_on_space_ = false;
        set_compacting(true);
      })),
      load_(options_.idle_interval) {}

RocksEngine::~RocksEngine() {
  lifetime_token_->engine = nullptr;
  std::shared_ptr<Database> last;
  {
    const std::scoped_lock lock(shared_->mutex);
    shared_->closed = true;
    last = std::move(shared_->current);
  }
  if (last != nullptr) {
    last->retire();
    last->close();
  }
}

base::Status RocksEngine::open() {
  OSTRAKA_TRY(finish_replacement(location_, options_.folder));
  OSTRAKA_ASSIGN(database_, opener().open(epoch_));
  shared_->current = database_;
  opened_with_tables_ = stats().disk_bytes > 0;
  return {};
}

bool RocksEngine::has_tables() const {
  return opened_with_tables_ || epoch_ > 1 || !usable() ||
         database_->listener().tables_version() > 0;
}

std::unique_ptr<port::WriteBatch> RocksEngine::new_batch() {
  return std::make_unique<Batch>(epoch_);
}

base::Status RocksEngine::check(const port::WriteBatch& batch) const {
  const auto& native = static_cast<const Batch&>(batch);
  if (native.epoch() != epoch_) [[unlikely]] {
    return ended();
  }
  if (health_ != Health::good) [[unlikely]] {
    return std::unexpected(failure_);
  }
  return native.fill_status();
}

base::Status RocksEngine::write(port::WriteBatch& batch) {
  OSTRAKA_TRY(check(batch));
  watch_writes(static_cast<Batch&>(batch));
  return database_->write(static_cast<Batch&>(batch));
}

std::unique_ptr<port::EngineWrite> RocksEngine::begin_write(port::WriteBatch& batch) {
  base::Status refused = check(batch);
  if (!refused.has_value()) {
    return std::make_unique<engine_write::DeferredWrite>(std::move(refused));
  }
  watch_writes(static_cast<Batch&>(batch));
  return std::make_unique<engine_write::DeferredWrite>(
      options_.reactors == nullptr ? executor_ : options_.reactors->current_executor(),
      options_.write_lane, [database = database_, &native = static_cast<Batch&>(batch)] {
        const Database::Use use(*database);
        return use ? database->write(native) : base::Status(ended());
      });
}

void RocksEngine::watch_writes(const Batch& batch) {
  if (options_.reactors == nullptr || options_.reactors->may_use(port::kMainReactor)) {
    note_write(batch.bytes(), batch.removed_ranges(), batch.removes());
    return;
  }
  executor_.post_remote([lifetime_token = lifetime_token_, bytes = batch.bytes(),
                         ranges = batch.removed_ranges(), removes = batch.removes()] {
    if (RocksEngine* const engine = lifetime_token->engine; engine != nullptr && engine->usable()) {
      engine->note_write(bytes, ranges, removes);
    }
  });
}

void RocksEngine::note_write(std::size_t bytes,
                             const std::vector<port::FamilyRange>& removed_ranges, bool removes) {
  load_.add(bytes, removed_ranges);
  removed_ = removed_ || removes;
  // Raise the rate immediately, but lower it only after a full interval.
  const std::int64_t wanted = load_.wanted_rate();
  if (wanted > pace()) {
    database_->pace().SetBytesPerSecond(wanted);
  }
  if (!watching_) {
    watching_ = true;
    rest_->arm(executor_.now() + options_.idle_interval);
  }
}

void RocksEngine::check_write_load() {
  const bool is_idle = load_.is_light();
  // Keep checking even if no write follows a load. An idle engine is checked after its next write.
  watching_ = !is_idle;
  if (watching_) {
    rest_->arm(executor_.now() + options_.idle_interval);
  }
  const std::int64_t wanted = load_.wanted_rate();
  load_.begin_interval();
  if (health_ != Health::good || !location_.compactions) {
    return;
  }
  executor_.run_blocking(
      options_.lane,
      [database = database_, is_idle, wanted,
       ranges = load_.take_removed(is_idle || is_low_on_space_)] {
        if (const Database::Use use(*database); use) {
          CompactionTuner& tuner = database->compaction();
          const bool behind = tuner.tune_level0(is_idle);
          database->pace().SetBytesPerSecond(behind ? kBackgroundRateMax
                                                    : std::max(wanted, tuner.rate_of_debt()));
          tuner.limit_trash();
          tuner.check_blob_garbage(port::Family::data);
          tuner.check_blob_garbage(port::Family::history);
          if (!database->damage().text().empty()) {
            tuner.set_compacting(false);
          } else {
            tuner.compact_removed_ranges(ranges);
          }
        }
      },
      [] {});
}

base::Result<bool> RocksEngine::get(port::Family family, base::ByteView key, std::string& value,
                                    const port::EngineSnapshot* snapshot) {
  // Records are cached above the engine, so caching their data blocks only costs time. But
  // RocksDB keeps index and filter partitions only together with the data block, so lookups fill
  // the cache for a while after one of them has lacked a partition.
  static const rocksdb::ReadOptions kFilling;
  static const rocksdb::ReadOptions kNotFilling = [] {
    rocksdb::ReadOptions made;
    made.fill_cache = false;
    return made;
  }();
  constexpr int kFillingLookups = 256;
  if (!usable()) [[unlikely]] {
    return ended();
  }
  const Snapshot* native = nullptr;
  std::optional<rocksdb::ReadOptions> then;
  if (snapshot != nullptr) {
    native = of_database(snapshot, database_);
    if (native == nullptr) {
      return ended();
    }
    then.emplace().snapshot = native->native().get();
  }
  const int filling = filling_lookups_;
  const rocksdb::ReadOptions& now = filling > 0 ? kFilling : kNotFilling;
  const rocksdb::ReadOptions& options = then.has_value() ? *then : now;
  rocksdb::Status status;
  const std::uint64_t index_reads = index_reads_of_thread();
  MissedBlock block;
  if (!cache_.run_lookup(block, [&] {
        status = database_->db().Get(options, database_->handle(family), slice(key), &value);
      })) {
    return Cache::missed(
        {.family = family,
         .lower = std::string(key),
         .snapshot = snapshot_for_miss(database_, native == nullptr ? nullptr : native->native(),
                                       std::move(block))});
  }
  if (const std::uint64_t added = index_reads_of_thread() - index_reads; added != 0) {
    cache_.index_reads() += added;
    filling_lookups_ = kFillingLookups;
  } else if (filling > 0) {
    filling_lookups_ = filling - 1;
  }
  if (status.IsNotFound()) {
    return false;
  }
  if (!status.ok()) [[unlikely]] {
    return std::unexpected(database_->noted(status).error());
  }
  return true;
}

std::unique_ptr<port::EngineIterator> RocksEngine::iterate(const port::FamilyRange& range,
                                                           const port::EngineSnapshot* snapshot) {
  if (!usable()) {
    return std::make_unique<EndedIterator>();
  }
  if (snapshot == nullptr) {
    return std::make_unique<Iterator>(database_, cache_, range, nullptr);
  }
  const Snapshot* native = of_database(snapshot, database_);
  if (native == nullptr) {
    return std::make_unique<EndedIterator>();
  }
  return std::make_unique<Iterator>(database_, cache_, range, native->native());
}

std::unique_ptr<port::EngineSnapshot> RocksEngine::snapshot() {
  if (!usable()) {
    return std::make_unique<NoSnapshot>();
  }
  return std::make_unique<Snapshot>(database_);
}

void RocksEngine::flush(OnFlushed on_flushed) {
  if (health_ != Health::good) {
    executor_.post([lifetime_token = lifetime_token_, failure = failure_,
                    done = std::move(on_flushed)]() mutable {
      if (lifetime_token->engine != nullptr) {
        done(std::unexpected(std::move(failure)));
      }
    });
    return;
  }
  auto outcome = std::make_shared<base::Status>();
  const bool compacts =
      location_.compactions && damage_->text().empty() && (!is_low_on_space_ || removed_);
  is_low_on_space_ = is_low_on_space_ && !removed_;
  flushed_deletes_ = flushed_deletes_ || removed_;
  removed_ = false;
  executor_.run_blocking(
      options_.lane,
      [database = database_, outcome, compacts] {
        const Database::Use use(*database);
        *outcome = use ? flush_all(*database) : base::Status(ended());
        if (outcome->has_value() && compacts && database->location().space().is_short()) {
          database->compaction().compact_now();
        }
      },
      [lifetime_token = lifetime_token_, database = database_, outcome,
       done = std::move(on_flushed)]() mutable {
        if (lifetime_token->engine == nullptr) {
          return;
        }
        if (!outcome->has_value() && lifetime_token->engine->database_ == database) {
          lifetime_token->engine->fail(outcome->error());
        }
        done(std::move(*outcome));
      });
}

std::shared_ptr<Database> RocksEngine::current() { return shared_->database(); }

base::Result<std::vector<port::TableFile>> RocksEngine::export_ranges(
    const port::EngineSnapshot& snapshot, const std::vector<port::FamilyRange>& ranges,
    const std::string& folder) {
  base::RateLimit at_once(0);
  return export_rate_limited(snapshot, ranges, folder, at_once);
}

base::Result<std::vector<port::TableFile>> RocksEngine::export_rate_limited(
    const port::EngineSnapshot& snapshot, const std::vector<port::FamilyRange>& ranges,
    const std::string& folder, base::RateLimit& pace) {
  // Use the snapshot's own database, even if it is not current. If it is closed, so is the
  // snapshot.
  const auto* native = dynamic_cast<const Snapshot*>(&snapshot);
  if (native == nullptr) {
    return ended();
  }
  const Database::Use use(*native->database());
  if (!use) {
    return ended();
  }
  return export_tables(
      *native->database(), *native->native(), ranges,
      {.folder = folder, .table_bytes_max = options_.table_bytes_max, .pace = pace});
}

base::Status RocksEngine::ingest_replacing(const std::vector<port::FamilyRange>& ranges,
                                           const std::vector<port::TableFile>& tables,
                                           port::WriteBatch& extra) {
  const std::shared_ptr<Database> database = current();
  if (database == nullptr) {
    return ended();
  }
  const Database::Use use(*database);
  auto& batch = static_cast<Batch&>(extra);
  if (!use || batch.epoch() != database->epoch()) {
    return ended();
  }
  return ingest_tables(*database, ranges, tables, batch);
}

base::Result<port::VerifyProgress> RocksEngine::verify(const port::EnginePosition& from,
                                                       std::uint64_t bytes_max) {
  const std::shared_ptr<Database> database = current();
  if (database == nullptr) {
    return ended();
  }
  const Database::Use use(*database);
  return use ? verify_from(*database, from, bytes_max)
             : base::Result<port::VerifyProgress>(ended());
}

std::uint64_t RocksEngine::approximate_bytes(const port::FamilyRange& range) {
  if (!usable()) {
    return 0;
  }
  rocksdb::DB& db = database_->db();
  rocksdb::ColumnFamilyHandle* family = database_->handle(range.family);
  const std::string end(port::kKeyEndBytes, '\xff');
  const rocksdb::Range asked(slice(range.lower),
                             range.upper.empty() ? slice(end) : slice(range.upper));
  std::uint64_t bytes = 0;
  // This needs the index blocks of two tables per level, which nearly every read keeps in memory.
  // An estimate without them would be wrong, so the rare wait is allowed and counted.
  const port::EngineCache::Mode blocking(nullptr);
  rocksdb::Status status;
  if (!cache_.run([&] { status = db.GetApproximateSizes(family, &asked, 1, &bytes); }) ||
      !status.ok()) {
    return 0;
  }
  if (database_->take_blob_refresh()) {
    executor_.post_remote([lifetime_token = lifetime_token_] {
      if (RocksEngine* const engine = lifetime_token->engine;
          engine != nullptr && engine->usable()) {
        engine->refresh_blob_sizes();
      }
    });
  }
  const BlobSizes::Estimate blobs = database_->blob_sizes(range.family).estimate(range);
  std::uint64_t tables = 0;
  std::ignore = db.GetIntProperty(family, rocksdb::DB::Properties::kLiveSstFilesSize, &tables);
  const double share = tables == 0 ? 0 : static_cast<double>(bytes) / static_cast<double>(tables);
  return bytes + blobs.in_range +
         static_cast<std::uint64_t>(share * static_cast<double>(blobs.unattributed));
}

void RocksEngine::refresh_blob_sizes() {
  executor_.run_blocking(
      options_.lane,
      [database = database_] {
        if (const Database::Use use(*database); use) {
          database->refresh_blob_sizes();
        }
      },
      [] {});
}

void RocksEngine::reclaim(const port::FamilyRange& range) {
  if (health_ != Health::good || !location_.compactions) {
    return;
  }
  executor_.run_blocking(
      options_.lane,
      [database = database_, range] {
        if (const Database::Use use(*database); use) {
          database->compaction().suggest(range);
        }
      },
      [] {});
}

port::EngineStats RocksEngine::stats() {
  port::EngineStats stats{.write_stalled = true, .epoch = epoch_, .damage = damage_->text()};
  stats.cache = cache_.counters();
  stats.index_reads = cache_.index_reads();
  if (!usable()) {
    return stats;
  }
  rocksdb::DB& db = database_->db();
  // A property that RocksDB cannot report stays zero.
  std::ignore = db.GetAggregatedIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables,
                                            &stats.memory_bytes);
  database_->listener().set_unflushed(stats.memory_bytes);
  std::ignore =
      db.GetAggregatedIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &stats.disk_bytes);
  std::uint64_t blob_bytes = 0;
  std::ignore =
      db.GetAggregatedIntProperty(rocksdb::DB::Properties::kLiveBlobFileSize, &blob_bytes);
  stats.disk_bytes += blob_bytes;
  std::ignore =
      db.GetAggregatedIntProperty(rocksdb::DB::Properties::kEstimateNumKeys, &stats.estimated_keys);
  std::ignore =
      db.GetIntProperty(rocksdb::DB::Properties::kBlockCacheUsage, &stats.block_cache_bytes);
  // Report a stall before RocksDB delays or stops writes, which it does at the last two memtables.
  stats.write_stalled = health_ != Health::good || database_->stalled() ||
                        stats.memory_bytes > options_.write_buffer_bytes * (kWriteBuffers - 3);
  const int level0_files = count_level0_files(db, database_->handles());
  database_->listener().compaction_priority().set_level0_files(level0_files);
  stats.write_limit = write_limit(level0_files);
  if (stats.write_stalled || stats.write_limit != 0) {
    // The owner holds back writes from now on, so flushes and compactions must run at full speed.
    database_->pace().SetBytesPerSecond(kBackgroundRateMax);
  }
  return stats;
}

base::Result<std::unique_ptr<port::Engine>> open_at(const Location& location,
                                                    port::Executor& executor,
                                                    const Options& options) {
  auto engine = std::make_unique<RocksEngine>(location, executor, options);
  OSTRAKA_TRY(engine->open());
  return engine;
}

base::Result<std::unique_ptr<port::Engine>> open(port::FileSystem& files, port::Executor& executor,
                                                 const Options& options) {
  if (files.root().empty()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "engine: RocksDB needs a real data directory");
  }
  OSTRAKA_TRY(files.make_directory(options.folder));
  const std::shared_ptr<const port::FileCiphers> ciphers = files.ciphers();
  const std::shared_ptr<rocksdb::Env> encrypting =
      ciphers == nullptr ? nullptr : make_encrypting_environment(ciphers);
  return open_at({.env = encrypting == nullptr ? &environment() : encrypting.get(),
                  .root = files.root(),
                  .info_log = make_info_log(files.root() + "/" + options.folder + "/LOG", ciphers),
                  .owned_env = encrypting},
                 executor, options);
}

}  // namespace ostraka::engine_rocksdb
