#include "engine_rocksdb/internal/iterator.h"

#include "base/assert.h"
#include "engine_rocksdb/integrity/checked_iterator.h"
#include "engine_rocksdb/internal/batch.h"

#include <algorithm>
#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

// About a fifth of a millisecond.
constexpr std::uint64_t kRemovedPerStep = 1024;

}  // namespace

std::unexpected<base::Error> ended() {
  return base::fail(base::ErrorCode::io_error, "engine: reopened after a background error");
}

base::Status EndedIterator::status() const { return ended(); }

Iterator::Iterator(std::shared_ptr<Database> database, const port::FamilyRange& range,
                   std::shared_ptr<const rocksdb::Snapshot> snapshot)
    : database_(std::move(database)),
      snapshot_(std::move(snapshot)),
      lower_(range.lower),
      upper_(range.upper),
      lower_slice_(lower_),
      upper_slice_(upper_),
      // RocksDB requires ordered bounds.
      empty_range_(!upper_.empty() && lower_ >= upper_),
      yields_at_tombstones_(range.yields_at_tombstones) {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot_.get();
  options.max_skippable_internal_keys = yields_at_tombstones_ ? kRemovedPerStep : 0;
  if (!empty_range_) {
    options.iterate_lower_bound = &lower_slice_;
    options.iterate_upper_bound = upper_.empty() ? nullptr : &upper_slice_;
  }
  native_ = checked_iterator(*database_, range.family, options);
  database_->add(*this);
}

Iterator::~Iterator() { database_->remove(*this); }

std::optional<std::string> Iterator::skip_limit_key() const {
  std::string key;
  if (!yields_at_tombstones_ || !native_->status().IsIncomplete() ||
      !native_->GetProperty("rocksdb.iterator.internal-key", &key).ok()) {
    return std::nullopt;
  }
  return key;
}

// The key at which RocksDB stopped may be live, so the gap is where the search began. Without
// progress the error remains and ends the scan.
void Iterator::seek(base::ByteView key) {
  if (native_ == nullptr || empty_range_) {
    return;
  }
  std::optional<std::string> gap;
  const base::ByteView from = std::max(key, base::ByteView(lower_));
  if (yields_at_tombstones_) {
    gap = from;  // `key` may point into this iterator
  }
  native_->Seek(slice(gap.has_value() ? base::ByteView(*gap) : from));
  gap_.reset();
  if (auto passed = skip_limit_key(); passed > gap) {
    gap_ = std::move(gap);
    passed_ = *std::move(passed);
  }
}

void Iterator::seek_first() { seek(lower_); }

void Iterator::seek_last() {
  OSTRAKA_ASSERT(!yields_at_tombstones_, "gaps are reported only in forward iteration");
  if (native_ != nullptr && !empty_range_) {
    native_->SeekToLast();
  }
}

void Iterator::next() {
  if (native_ == nullptr) {
    return;
  }
  OSTRAKA_ASSERT(valid(), "moved an invalid iterator");
  if (gap_.has_value()) {
    seek(passed_);
    return;
  }
  if (yields_at_tombstones_) {
    passed_.assign(key()).push_back('\0');
  }
  native_->Next();
  if (const auto passed = skip_limit_key(); passed.has_value()) {
    seek(std::max(passed_, *passed));
  }
}

void Iterator::prev() {
  OSTRAKA_ASSERT(!yields_at_tombstones_, "gaps are reported only in forward iteration");
  if (native_ != nullptr) {
    OSTRAKA_ASSERT(valid(), "moved an invalid iterator");
    native_->Prev();
  }
}

base::ByteView Iterator::key() const {
  OSTRAKA_ASSERT(valid(), "read an invalid iterator");
  return gap_.has_value() ? base::ByteView(*gap_) : view(native_->key());
}

base::ByteView Iterator::value() const {
  OSTRAKA_ASSERT(valid() && !is_in_tombstone_run(), "read an invalid iterator");
  return view(native_->value());
}

base::Status Iterator::status() const {
  if (native_ == nullptr) {
    return ended();
  }
  return gap_.has_value() ? base::Status() : database_->noted(native_->status());
}

}  // namespace ostraka::engine_rocksdb
