// A hash table of a shard's lock queues or transaction records. Most rows live for a millisecond,
// so tree lookups would dominate their cost.
//
// The iteration order depends on the history of insertions and removals. It is reproducible in the
// simulator but differs between replicas, so anything that affects a result must use sorted().
// Threads: none.
#pragma once

#include "base/bytes.h"
#include "base/hash.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {

template <typename Value>
class LockRows {
 public:
  class Row {
    friend class LockRows;
    std::uint64_t hash_ = 0;
    Row* next_ = nullptr;  // in its bucket
    std::size_t place_ = 0;

   public:
    std::string key;
    Value value = {};
    std::size_t bytes = 0;
    bool is_dirty = false;
    bool is_stored = false;  // in the engine or in the batch
  };

  [[nodiscard]] bool empty() const { return rows_.empty(); }
  [[nodiscard]] const std::vector<std::unique_ptr<Row>>& all() const { return rows_; }

  [[nodiscard]] std::vector<const Row*> sorted() const {
    std::vector<const Row*> rows(rows_.size());
    std::ranges::transform(rows_, rows.begin(), [](const auto& row) { return row.get(); });
    std::ranges::sort(rows, {}, &Row::key);
    return rows;
  }

  // Null if there is no such row.
  [[nodiscard]] Row* find(base::ByteView key) const {
    return empty() ? nullptr : find(key, base::hash64(key));
  }

  Row& find_or_add(base::ByteView key) {
    const std::uint64_t hash = base::hash64(key);
    if (Row* const known = empty() ? nullptr : find(key, hash)) {
      return *known;
    }
    if (rows_.size() * 2 >= buckets_.size()) {
      rehash_to(std::max(kBucketsMin, buckets_.size() * 2));
    }
    Row& row = *rows_.emplace_back(std::make_unique<Row>());
    row.hash_ = hash;
    row.place_ = rows_.size() - 1;
    row.key = key;
    link(row);
    return row;
  }

  // The last row of all() moves into the erased row's position.
  void erase(Row& row) {
    Row** link = &buckets_[bucket_of(row.hash_)];
    while (*link != &row) {
      link = &(*link)->next_;
    }
    *link = row.next_;
    rows_.back()->place_ = row.place_;
    std::swap(rows_[row.place_], rows_.back());
    rows_.pop_back();
    // Shrink, or one large transaction would inflate the shard's memory permanently.
    if (buckets_.size() > kBucketsRetained && rows_.size() * kShrinkRatio < buckets_.size()) {
      rows_.shrink_to_fit();
      rehash_to(buckets_.size() / 4);
    }
  }

 private:
  static constexpr std::size_t kBucketsMin = 16;
  static constexpr std::size_t kBucketsRetained = 512;
  static constexpr std::size_t kShrinkRatio = 16;

  [[nodiscard]] std::size_t bucket_of(std::uint64_t hash) const {
    return hash & (buckets_.size() - 1);
  }

  [[nodiscard]] Row* find(base::ByteView key, std::uint64_t hash) const {
    Row* row = buckets_[bucket_of(hash)];
    while (row != nullptr && (row->hash_ != hash || row->key != key)) {
      row = row->next_;
    }
    return row;
  }

  void link(Row& row) { row.next_ = std::exchange(buckets_[bucket_of(row.hash_)], &row); }

  void rehash_to(std::size_t buckets) {
    buckets_ = std::vector<Row*>(buckets);
    for (const std::unique_ptr<Row>& row : rows_) {
      link(*row);
    }
  }

  std::vector<std::unique_ptr<Row>> rows_;
  std::vector<Row*> buckets_;  // a power of two; empty before the first row
};

}  // namespace ostraka::kv
