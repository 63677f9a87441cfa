#include "platform/engine_rocksdb/memtable/merging_iterator.h"

#include <algorithm>
#include <utility>

namespace ostraka::engine_rocksdb {

MergingIterator::MergingIterator(const rocksdb::MemTableRep::KeyComparator& compare,
                                 std::vector<std::shared_ptr<const Run>> runs)
    : compare_(compare), runs_(std::move(runs)) {
  cursors_.reserve(runs_.size());
  for (const std::shared_ptr<const Run>& run : runs_) {
    cursors_.push_back({.run = run.get(), .at = 0});
  }
}

const char* MergingIterator::key() const { return entry(cursors_.front()); }

void MergingIterator::Next() {
  if (direction_ == Direction::backward) {
    place(key(), true);
    start(Direction::forward);
    return;
  }
  ++cursors_.front().at;
  settle_top();
}

void MergingIterator::Prev() {
  if (direction_ == Direction::forward) {
    place(key(), false);
    start(Direction::backward);
    return;
  }
  --cursors_.front().at;
  settle_top();
}

void MergingIterator::Seek(const rocksdb::Slice& internal_key, const char* /*memtable_key*/) {
  place(internal_key, false);
  start(Direction::forward);
}

void MergingIterator::SeekForPrev(const rocksdb::Slice& internal_key,
                                  const char* /*memtable_key*/) {
  place(internal_key, true);
  start(Direction::backward);
}

void MergingIterator::SeekToFirst() {
  for (Cursor& cursor : cursors_) {
    cursor.at = 0;
  }
  start(Direction::forward);
}

void MergingIterator::SeekToLast() {
  for (Cursor& cursor : cursors_) {
    cursor.at = cursor.run->size();
  }
  start(Direction::backward);
}

template <typename Key>
void MergingIterator::place(const Key& key, bool with_key) {
  const auto before = [&](const char* entry) {
    const int order = compare_(entry, key);
    return order < 0 || (with_key && order == 0);
  };
  for (Cursor& cursor : cursors_) {
    const auto first_after = std::ranges::partition_point(*cursor.run, before);
    cursor.at = static_cast<std::size_t>(first_after - cursor.run->begin());
  }
}

void MergingIterator::start(Direction direction) {
  direction_ = direction;
  const auto later = [this](const Cursor& a, const Cursor& b) { return comes_later(a, b); };
  const auto end =
      std::ranges::partition(cursors_, [this](const Cursor& c) { return !exhausted(c); }).begin();
  live_ = static_cast<std::size_t>(end - cursors_.begin());
  std::for_each(cursors_.begin(), end, [this](Cursor& cursor) { read_key(cursor); });
  std::make_heap(cursors_.begin(), end, later);
}

void MergingIterator::settle_top() {
  if (exhausted(cursors_.front())) {
    --live_;
    std::swap(cursors_.front(), cursors_[live_]);
  } else {
    read_key(cursors_.front());
  }
  // Sift down. Runs overlap everywhere, so the new top is usually near its position already.
  const Cursor moved = cursors_.front();
  std::size_t at = 0;
  while (2 * at + 1 < live_) {
    std::size_t child = 2 * at + 1;
    if (child + 1 < live_ && comes_later(cursors_[child], cursors_[child + 1])) {
      ++child;
    }
    if (!comes_later(moved, cursors_[child])) {
      break;
    }
    cursors_[at] = cursors_[child];
    at = child;
  }
  cursors_[at] = moved;
}

// Kept decoded: a flush compares each entry several times.
void MergingIterator::read_key(Cursor& cursor) const {
  const rocksdb::Slice internal_key = compare_.decode_key(entry(cursor));
  cursor.user_key = {internal_key.data(), internal_key.size() - kSequenceBytes};
  // The run's next entry is needed after the other runs' turns, and is not in the CPU cache yet.
  if (direction_ == Direction::forward && cursor.at + 1 < cursor.run->size()) {
    __builtin_prefetch((*cursor.run)[cursor.at + 1]);
  }
}

bool MergingIterator::comes_later(const Cursor& a, const Cursor& b) const {
  int order = a.user_key.compare(b.user_key);
  if (order == 0) {
    order = compare_(entry(a), entry(b));  // versions of one key
  }
  return direction_ == Direction::forward ? order > 0 : order < 0;
}

}  // namespace ostraka::engine_rocksdb
