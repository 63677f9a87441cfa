#include "platform/engine_rocksdb/internal/database.h"

#include "platform/engine_rocksdb/internal/batch.h"
#include "platform/engine_rocksdb/internal/db_options.h"
#include "platform/engine_rocksdb/internal/environment.h"
#include "platform/engine_rocksdb/internal/families.h"
#include "platform/engine_rocksdb/internal/iterator.h"
#include "platform/engine_rocksdb/internal/status.h"

#include <rocksdb/convenience.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <system_error>
#include <tuple>
#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

bool is_of_table(const base::Error& error) {
  return error.code == base::ErrorCode::corruption && error.context.contains(".sst");
}

// An unreadable sector. Other system errors, such as too many open files, are transient.
bool is_unreadable(const rocksdb::Status& status) {
  static const std::string kText = std::make_error_code(std::errc::io_error).message();
  return status.IsIOError() && status.ToString().ends_with(kText);
}

}  // namespace

void Listener::OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) {
  const base::Error told = to_error(*error);
  const bool merge = reason == rocksdb::BackgroundErrorReason::kCompaction;
  if (merge && told.code == base::ErrorCode::corruption) {
    damage_->note(told);
    *error = rocksdb::Status::OK();
  } else if (merge && told.code == base::ErrorCode::disk_full) {
    is_low_on_space_.store(true);
    *error = rocksdb::Status::OK();
  } else {
    const std::scoped_lock lock(mutex_);
    if (error_.has_value()) {
      return;
    }
    error_ = told;
  }
  on_error_();
}

std::optional<base::Error> Listener::error() {
  const std::scoped_lock lock(mutex_);
  return error_;
}

// Runs on RocksDB's flush thread. A flush has until the next flush to finish, while clients wait
// for the reactors that share the CPUs with it. A third of a normal thread's share spreads it over
// that time. With less it could fall behind and stall writes.
void Listener::OnFlushBegin(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& /*info*/) {
  constexpr int kNiceness = 5;
  std::ignore = ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), kNiceness);
}

void Listener::OnFlushCompleted(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& info) {
  ++tables_version_;
  const std::scoped_lock lock(mutex_);
  flushed_upto_ = std::max(flushed_upto_, info.largest_seqno);
  flushed_.notify_all();
}

bool Listener::wait_for_flush(rocksdb::SequenceNumber upto) {
  std::unique_lock lock(mutex_);
  return flushed_.wait_for(lock, std::chrono::milliseconds(50),
                           [&] { return flushed_upto_ >= upto; });
}

void Listener::OnCompactionBegin(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& /*info*/) {
  set_compaction_thread(&unflushed_);
  compaction_priority_.begin_compaction();
}

void Listener::OnCompactionCompleted(rocksdb::DB* /*db*/,
                                     const rocksdb::CompactionJobInfo& /*info*/) {
  set_compaction_thread(nullptr);
  compaction_priority_.end_compaction();
  ++tables_version_;
}

void Listener::OnExternalFileIngested(rocksdb::DB* /*db*/,
                                      const rocksdb::ExternalFileIngestionInfo& /*info*/) {
  ++tables_version_;
}

void Listener::OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason /*reason*/,
                                    rocksdb::Status /*error*/, bool* auto_recovery) {
  *auto_recovery = false;
}

Database::Database(Location location, const Options& options, std::function<void()> on_error,
                   std::shared_ptr<Damage> damage, std::uint64_t epoch)
    : location_(std::move(location)),
      damage_(std::move(damage)),
      listener_(std::make_shared<Listener>(std::move(on_error), damage_)),
      pace_(std::make_shared<RateLimit>(kBackgroundRateMin)),
      options_(make_options(location_, options, listener_, pace_, damage_->text().empty())),
      epoch_(epoch) {}

base::Result<std::shared_ptr<Database>> Database::open(const Location& location,
                                                       const Options& options,
                                                       std::function<void()> on_error,
                                                       const std::shared_ptr<Damage>& damage,
                                                       std::uint64_t epoch) {
  // The constructor is private, so make_shared cannot be used.
  std::shared_ptr<Database> database(new Database(location, options, on_error, damage, epoch));
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  families.reserve(kFamilies.size());
  for (const port::Family family : kFamilies) {
    families.emplace_back(name_of(family), family_options(database->options_, family));
    families.back().options.table_properties_collector_factories.push_back(
        database->compaction_.removed_ranges());
    families.back().options.table_properties_collector_factories.push_back(
        database->blob_sizes_.emplace_back(std::make_shared<BlobSizes>()));
  }
  rocksdb::DB* db = nullptr;
  const auto status = rocksdb::DB::Open(database->options_, location.root + "/" + options.folder,
                                        families, &database->handles_, &db);
  if (!status.ok()) {
    base::Error error = to_error(status);
    if (location.tolerant || !is_of_table(error)) {
      return std::unexpected(std::move(error));
    }
    // The intact tables still hold the membership and the position at which the log continues.
    damage->note(error);
    Location rest = location;
    rest.tolerant = true;
    return open(rest, options, std::move(on_error), damage, epoch);
  }
  database->db_.reset(db);
  for (const port::Family family : kFamilies) {
    if (database->handle(family)->GetID() != static_cast<std::uint32_t>(family)) {
      return base::fail(base::ErrorCode::corruption, "engine: column families in another order");
    }
  }
  database->refresh_blob_sizes();
  return database;
}

void Database::refresh_blob_sizes() {
  for (const port::Family family : kFamilies) {
    blob_sizes(family).refresh(*db_, handle(family));
  }
}

Database::~Database() { close(); }

base::Status Database::write(Batch& batch) {
  return to_status(db_->Write(write_options(), &batch.native()));
}

base::Status Database::noted(const rocksdb::Status& status) const {
  base::Status told = to_status(status);
  if (!told.has_value()) {
    if (is_unreadable(status)) {
      // unreadable data is as lost as corrupt data
      told.error().code = base::ErrorCode::corruption;
    }
    damage_->note(told.error());
  }
  return told;
}

bool Database::stalled() {
  using Properties = rocksdb::DB::Properties;
  std::uint64_t stopped = 0;
  std::uint64_t rate_when_delayed = 0;
  // Both stay zero if RocksDB cannot report them.
  std::ignore = db_->GetIntProperty(Properties::kIsWriteStopped, &stopped);
  std::ignore = db_->GetIntProperty(Properties::kActualDelayedWriteRate, &rate_when_delayed);
  return stopped != 0 || rate_when_delayed != 0;
}

void Database::add(Iterator& iterator) {
  const std::scoped_lock lock(iterators_mutex_);
  iterators_.push_back(&iterator);
}

void Database::remove(Iterator& iterator) {
  const std::scoped_lock lock(iterators_mutex_);
  iterators_.remove(&iterator);
}

void Database::retire() {
  if (retired_.exchange(true)) {
    return;
  }
  // Running flushes and compactions end with an error.
  pace_->SetBytesPerSecond(kBackgroundRateMax);
  rocksdb::CancelAllBackgroundWork(db_.get(), false);
  const std::scoped_lock lock(iterators_mutex_);
  for (Iterator* iterator : iterators_) {
    iterator->end();
  }
  iterators_.clear();
}

const rocksdb::Snapshot* Database::take_snapshot() {
  const rocksdb::Snapshot* snapshot = db_->GetSnapshot();
  const std::scoped_lock lock(snapshots_mutex_);
  snapshots_.push_back(snapshot);
  return snapshot;
}

void Database::release(const rocksdb::Snapshot* snapshot) {
  const std::scoped_lock lock(snapshots_mutex_);
  const auto found = std::ranges::find(snapshots_, snapshot);
  if (found != snapshots_.end()) {
    snapshots_.erase(found);
    db_->ReleaseSnapshot(snapshot);
  }
}

void Database::close() {
  const std::unique_lock use_lock(use_);
  const std::scoped_lock lock(snapshots_mutex_);
  if (db_ == nullptr) {
    return;
  }
  for (const rocksdb::Snapshot* snapshot : snapshots_) {
    db_->ReleaseSnapshot(snapshot);
  }
  snapshots_.clear();
  for (rocksdb::ColumnFamilyHandle* handle : handles_) {
    // The handles belong to this object; destroying the last one of a live family cannot fail.
    std::ignore = db_->DestroyColumnFamilyHandle(handle);
  }
  handles_.clear();
  db_.reset();
}

}  // namespace ostraka::engine_rocksdb
