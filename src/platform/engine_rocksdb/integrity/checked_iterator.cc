#include "platform/engine_rocksdb/integrity/checked_iterator.h"

#include "platform/engine_rocksdb/integrity/read_errors.h"
#include "platform/engine_rocksdb/internal/batch.h"

#include <rocksdb/snapshot.h>

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

using Samples = std::span<const std::string>;

Samples::iterator first_from(Samples samples, const rocksdb::Slice& key) {
  return std::ranges::lower_bound(samples, view(key), {},
                                  [](const std::string& each) { return base::ByteView(each); });
}

class CheckedIterator final : public rocksdb::Iterator {
 public:
  CheckedIterator(Database& database, port::Family family, rocksdb::ReadOptions options)
      : db_(database.db()), family_(database.handle(family)), fills_cache_(options.fill_cache) {
    if (family == port::Family::data || family == port::Family::history) {
      boundaries_ = database.table_boundaries(family);
      choose_samples(options);
    }
    // The lookups must see the same state as the iterator.
    if (!samples_.empty() && options.snapshot == nullptr) {
      options.snapshot = own_snapshot_.emplace(&db_).snapshot();
    }
    const ReadErrorScope scope(error_);
    // If RocksDB cannot open a table of level 0, it uses the previous table's range tombstones
    // twice, and frees them twice. An iterator that ignores them is safe. It opens those tables,
    // and keeps them open until the real iterator has them. After an error it is never moved.
    rocksdb::ReadOptions opening = options;
    opening.ignore_range_deletions = true;
    native_.reset(db_.NewIterator(opening, family_));
    if (error_.ok()) {
      native_.reset(db_.NewIterator(options, family_));
    }
    snapshot_ = options.snapshot;
  }

  [[nodiscard]] bool Valid() const override { return error_.ok() && native_->Valid(); }
  void SeekToFirst() override {
    ahead_ = samples_;
    move([this] { native_->SeekToFirst(); });
  }
  void Seek(const rocksdb::Slice& target) override {
    ahead_ = {first_from(samples_, target), samples_.end()};
    move([&] { native_->Seek(target); });
  }
  void Next() override {
    move([this] { native_->Next(); });
  }
  void SeekToLast() override {
    ahead_ = {};
    move([this] { native_->SeekToLast(); });
  }
  void SeekForPrev(const rocksdb::Slice& target) override {
    ahead_ = {};
    move([&] { native_->SeekForPrev(target); });
  }
  void Prev() override {
    ahead_ = {};
    move([this] { native_->Prev(); });
  }
  [[nodiscard]] rocksdb::Slice key() const override { return native_->key(); }
  [[nodiscard]] rocksdb::Slice value() const override { return native_->value(); }
  [[nodiscard]] rocksdb::Status status() const override {
    return error_.ok() ? native_->status() : error_;
  }
  rocksdb::Status GetProperty(std::string name, std::string* value) override {
    return native_->GetProperty(std::move(name), value);
  }

 private:
  void choose_samples(const rocksdb::ReadOptions& options) {
    samples_ = *boundaries_;
    if (options.iterate_lower_bound != nullptr) {
      samples_ = {first_from(samples_, *options.iterate_lower_bound), samples_.end()};
    }
    if (options.iterate_upper_bound != nullptr) {
      samples_ = {samples_.begin(), first_from(samples_, *options.iterate_upper_bound)};
    }
  }

  template <typename Step>
  void move(Step step) {
    if (!error_.ok()) {
      return;
    }
    {
      const ReadErrorScope scope(error_);
      step();
    }
    if (!ahead_.empty() && error_.ok() && (native_->Valid() || native_->status().ok())) {
      check_passed_samples();
    }
  }

  void check_passed_samples() {
    for (; !ahead_.empty() && error_.ok(); ahead_ = ahead_.subspan(1)) {
      const int order = native_->Valid() ? native_->key().compare(ahead_.front()) : 1;
      if (order < 0) {
        return;
      }
      if (order > 0) {
        error_ = confirm_absent(ahead_.front());
      }
    }
  }

  [[nodiscard]] rocksdb::Status confirm_absent(const std::string& sample) const {
    rocksdb::ReadOptions options;
    options.snapshot = snapshot_;
    options.fill_cache = fills_cache_;  // a fetch must leave this block in memory too
    rocksdb::PinnableSlice found;
    const rocksdb::Status status = db_.Get(options, family_, sample, &found);
    if (status.ok()) {
      return rocksdb::Status::Corruption("an iteration skipped a stored key");
    }
    return status.IsNotFound() ? rocksdb::Status::OK() : status;
  }

  rocksdb::DB& db_;
  rocksdb::ColumnFamilyHandle* family_;
  bool fills_cache_;
  TableBoundaries::Keys boundaries_;
  Samples samples_;  // the boundaries inside the iterator's range
  Samples ahead_;    // the samples that a forward iteration has not reached yet
  std::optional<rocksdb::ManagedSnapshot> own_snapshot_;
  const rocksdb::Snapshot* snapshot_ = nullptr;
  rocksdb::Status error_;
  std::unique_ptr<rocksdb::Iterator> native_;
};

}  // namespace

std::unique_ptr<rocksdb::Iterator> checked_iterator(Database& database, port::Family family,
                                                    const rocksdb::ReadOptions& options) {
  return std::make_unique<CheckedIterator>(database, family, options);
}

}  // namespace ostraka::engine_rocksdb
