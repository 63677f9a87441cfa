// An in-memory cache of the newest entries of a shard's log, with their payloads.
//
// Bounded in bytes (payload plus a constant per entry), per shard and by the node's shared budget.
// Pinned entries (not yet durable or committed) are always kept. Indexes need not be contiguous,
// because slot-based engines leave gaps.
// Threads: none.
#pragma once

#include "base/budget.h"
#include "model/ids.h"
#include "port/log_store.h"

#include <cstddef>
#include <vector>

namespace ostraka::replica {

class LogCache {
 public:
  explicit LogCache(std::size_t bytes_max, base::Budget* budget = nullptr)
      : bytes_max_(bytes_max), share_(budget) {}

  // Replaces any entry at this index, then evicts from the front while over the limit.
  void put(port::LogEntry entry);
  // Drops everything from `from` on.
  void truncate(model::LogIndex from);
  void clear();
  // Like clear(), and frees all memory.
  void release();
  // Drops the entries up to `index`.
  void drop_upto(model::LogIndex index);
  // Entries from `index` on are not evicted. Eviction happens only in a later put() or trim().
  void pin_from(model::LogIndex index) { pinned_from_ = index; }
  // Evicts entries before `before`, oldest first, until the cache fits both `bytes_max` and its
  // share of the node's budget.
  void trim(model::LogIndex before, std::size_t bytes_max);
  // Null if the entry is not cached. Valid until the next change.
  [[nodiscard]] const port::LogEntry* find(model::LogIndex index) const;
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t entries() const { return entries_; }

 private:
  struct Slot {
    port::LogEntry entry;
    bool used = false;
  };
  [[nodiscard]] Slot& slot(model::LogIndex index) {
    return slots_[index.value() & (slots_.size() - 1)];
  }
  [[nodiscard]] const Slot& slot(model::LogIndex index) const {
    return slots_[index.value() & (slots_.size() - 1)];
  }
  void cover(model::LogIndex index);
  void release(Slot& slot);
  void pop_front();

  std::size_t bytes_max_;
  base::BudgetShare share_;  // accounts for bytes_
  std::vector<Slot> slots_;  // ring indexed by log index; the size is a power of two
  model::LogIndex first_;    // [first_, end_) is covered by slots_
  model::LogIndex end_;
  model::LogIndex pinned_from_;
  std::size_t bytes_ = 0;
  std::size_t entries_ = 0;
};

}  // namespace ostraka::replica
