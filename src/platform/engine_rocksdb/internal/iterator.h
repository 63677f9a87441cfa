// Iterators and snapshots of one database.
#pragma once

#include "platform/engine_rocksdb/fetch/cache.h"
#include "platform/engine_rocksdb/internal/database.h"
#include "port/engine.h"

#include <rocksdb/iterator.h>
#include <rocksdb/options.h>

#include <memory>
#include <optional>
#include <string>

namespace ostraka::engine_rocksdb {

class Snapshot final : public port::EngineSnapshot {
 public:
  explicit Snapshot(std::shared_ptr<Database> database)
      : database_(std::move(database)),
        native_(database_->take_snapshot(),
                [owner = database_](const rocksdb::Snapshot* taken) { owner->release(taken); }) {}
  [[nodiscard]] const std::shared_ptr<Database>& database() const { return database_; }
  // Shared with iterators, which may outlive this object.
  [[nodiscard]] const std::shared_ptr<const rocksdb::Snapshot>& native() const { return native_; }

 private:
  std::shared_ptr<Database> database_;
  std::shared_ptr<const rocksdb::Snapshot> native_;
};

// Returned by snapshot() while no database is open. Every read through it fails with io_error.
class NoSnapshot final : public port::EngineSnapshot {};

// The database must not be retired yet. The cache must live until it is.
class Iterator final : public port::EngineIterator {
 public:
  Iterator(std::shared_ptr<Database> database, Cache& cache, const port::FamilyRange& range,
           std::shared_ptr<const rocksdb::Snapshot> snapshot);
  ~Iterator() override;
  void seek(base::ByteView key) override;
  void seek_first() override;
  void seek_last() override;
  void next() override;
  void prev() override;
  [[nodiscard]] bool valid() const override {
    return native_ != nullptr && (gap_.has_value() || native_->Valid());
  }
  [[nodiscard]] bool is_in_tombstone_run() const override { return gap_.has_value(); }
  [[nodiscard]] base::ByteView key() const override;
  [[nodiscard]] base::ByteView value() const override;
  [[nodiscard]] base::Status status() const override;

  // The database is closing. The iterator is invalid from now on, with io_error.
  void end() { native_.reset(); }

 private:
  // The key at which RocksDB hit its limit of skipped tombstones, if it did.
  [[nodiscard]] std::optional<std::string> skip_limit_key() const;
  void note_backward_gap();

  // Runs a call of the native iterator, which reads on from `position`; backwards and empty: from
  // the end. Returns false after a miss, which ends the iteration.
  template <typename Call>
  bool step(port::EngineMiss::Kind direction, base::ByteView position, Call call);
  // The current key, copied if the next step may miss.
  [[nodiscard]] base::ByteView position_for_miss();

  std::shared_ptr<Database> database_;
  Cache& cache_;
  const port::Family family_;
  const std::shared_ptr<const rocksdb::Snapshot> snapshot_;  // null: the latest state
  const std::string lower_;
  const std::string upper_;
  const rocksdb::Slice lower_slice_;  // RocksDB keeps pointers to these two
  const rocksdb::Slice upper_slice_;
  const bool empty_range_;
  const bool yields_at_tombstones_;
  std::optional<std::string> gap_;  // the position, while inside a run of tombstones
  std::string passed_;              // the scan has not passed this key, but all before it
  std::string position_;
  bool has_missed_ = false;
  std::unique_ptr<rocksdb::Iterator> native_;  // null after end() or a miss
};

// An iterator that is never valid and reports io_error.
class EndedIterator final : public port::EngineIterator {
 public:
  void seek(base::ByteView /*key*/) override {}
  void seek_first() override {}
  void seek_last() override {}
  void next() override {}
  void prev() override {}
  [[nodiscard]] bool valid() const override { return false; }
  [[nodiscard]] base::ByteView key() const override { return {}; }
  [[nodiscard]] base::ByteView value() const override { return {}; }
  [[nodiscard]] base::Status status() const override;
};

// The error of every handle of an earlier epoch.
[[nodiscard]] std::unexpected<base::Error> ended();

}  // namespace ostraka::engine_rocksdb
