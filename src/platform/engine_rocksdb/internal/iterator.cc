#include "platform/engine_rocksdb/internal/iterator.h"

#include "base/assert.h"
#include "platform/engine_rocksdb/integrity/checked_iterator.h"
#include "platform/engine_rocksdb/internal/batch.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

// About a fifth of a millisecond.
constexpr std::uint64_t kRemovedPerStep = 1024;

using Direction = port::EngineMiss::Kind;

}  // namespace

std::unexpected<base::Error> ended() {
  return base::fail(base::ErrorCode::io_error, "engine: reopened after a background error");
}

base::Status EndedIterator::status() const { return ended(); }

template <typename Call>
bool Iterator::step(Direction direction, base::ByteView position, Call call) {
  if (cache_.run(call)) [[likely]] {
    return true;
  }
  port::EngineMiss miss{.kind = direction,
                        .family = family_,
                        .lower = lower_,
                        .upper = upper_,
                        .snapshot = snapshot_for_miss(database_, snapshot_)};
  if (direction == Direction::forward) {
    miss.lower = position;
  } else if (!position.empty()) {
    miss.upper.assign(position).push_back('\0');
  }
  std::ignore = Cache::missed(std::move(miss));  // status() reports it
  has_missed_ = true;
  gap_.reset();
  native_.reset();
  return false;
}

base::ByteView Iterator::position_for_miss() {
  return Cache::is_memory_only() ? base::ByteView(position_.assign(key())) : base::ByteView();
}

Iterator::Iterator(std::shared_ptr<Database> database, Cache& cache, const port::FamilyRange& range,
                   std::shared_ptr<const rocksdb::Snapshot> snapshot)
    : database_(std::move(database)),
      cache_(cache),
      family_(range.family),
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
  step(Direction::forward, lower_,
       [&] { native_ = checked_iterator(*database_, family_, options); });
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
  position_.assign(std::max(key, base::ByteView(lower_)));  // `key` may point into this iterator
  if (!step(Direction::forward, position_, [this] { native_->Seek(slice(position_)); })) {
    return;
  }
  gap_.reset();
  if (auto passed = skip_limit_key(); passed.has_value() && *passed > position_) {
    gap_ = position_;
    passed_ = *std::move(passed);
  }
}

void Iterator::seek_first() { seek(lower_); }

void Iterator::seek_last() {
  if (native_ != nullptr && !empty_range_ &&
      step(Direction::backward, {}, [this] { native_->SeekToLast(); })) {
    note_backward_gap();
  }
}

// The key at which RocksDB stopped may be live, so the gap is just above it. Without progress the
// error remains and ends the scan.
void Iterator::note_backward_gap() {
  const bool was_in_gap = std::exchange(gap_, std::nullopt).has_value();
  if (auto passed = skip_limit_key(); passed.has_value() && (!was_in_gap || *passed < passed_)) {
    gap_ = *passed + '\0';
    passed_ = *std::move(passed);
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
  if (!step(Direction::forward, position_for_miss(), [this] { native_->Next(); })) {
    return;
  }
  if (const auto passed = skip_limit_key(); passed.has_value()) {
    seek(std::max(passed_, *passed));
  }
}

void Iterator::prev() {
  if (native_ == nullptr) {
    return;
  }
  OSTRAKA_ASSERT(valid(), "moved an invalid iterator");
  const auto move = [this] {
    gap_.has_value() ? native_->SeekForPrev(slice(passed_)) : native_->Prev();
  };
  if (step(Direction::backward, position_for_miss(), move)) {
    note_backward_gap();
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
    return has_missed_ ? base::fail(base::ErrorCode::not_in_memory) : ended();
  }
  return gap_.has_value() ? base::Status() : database_->noted(native_->status());
}

}  // namespace ostraka::engine_rocksdb
