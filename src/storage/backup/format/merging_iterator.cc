#include "storage/backup/format/merging_iterator.h"

#include <algorithm>
#include <utility>

namespace ostraka::backup {

MergedRows::MergedRows(std::span<const Run> runs, BlockCache& blocks, std::string lower,
                       std::string upper)
    : lower_(std::move(lower)), upper_(std::move(upper)) {
  cursors_.reserve(runs.size());
  for (const Run& run : runs) {
    cursors_.emplace_back(run, blocks);
  }
}

bool MergedRows::take(base::Status status) {
  if (!status.has_value()) {
    status_ = std::move(status);
    cursors_.clear();
    heap_.clear();
  }
  return status_.has_value();
}

void MergedRows::place(base::ByteView key) {
  heap_.clear();
  for (std::size_t i = 0; i < cursors_.size(); ++i) {
    if (take(cursors_[i].seek(key)) && cursors_[i].valid()) {
      heap_.push_back(i);
    }
  }
  std::ranges::make_heap(heap_, heap_order());
}

void MergedRows::skip_key() {
  passed_ = key();
  while (valid() && key() == passed_) {
    std::ranges::pop_heap(heap_, heap_order());
    RunCursor& cursor = cursors_[heap_.back()];
    if (!take(cursor.next())) {
      return;
    }
    if (cursor.valid()) {
      std::ranges::push_heap(heap_, heap_order());
    } else {
      heap_.pop_back();
    }
  }
}

void MergedRows::skip_tombstones() {
  while (valid()) {
    if (!upper_.empty() && key() >= upper_) {
      heap_.clear();
    } else if (top().value.has_value()) {
      return;
    } else {
      skip_key();
    }
  }
}

void MergedRows::seek(base::ByteView key) {
  passed_ = std::max<base::ByteView>(key, lower_);  // copy: `key` may point into an evicted block
  place(passed_);
  skip_tombstones();
}

void MergedRows::next() {
  skip_key();
  skip_tombstones();
}

// Reverse steps are rare, so each step seeks in all runs again.
void MergedRows::seek_below(std::string bound) {
  do {
    heap_.clear();
    std::string highest;
    for (RunCursor& cursor : cursors_) {
      if (!take(cursor.seek_below(bound))) {
        return;
      }
      if (cursor.valid() && cursor.row().key > highest) {
        highest = cursor.row().key;
      }
    }
    if (highest.empty() || highest < lower_) {
      return;
    }
    bound = std::move(highest);
    place(bound);
  } while (valid() && !top().value.has_value());
}

}  // namespace ostraka::backup
