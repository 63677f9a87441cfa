// The write-ahead log's in-memory index: each shard's entries and their positions on disk.
//
// Recovery (replaying records) and normal operation (putting records into batches) use the same
// operations, so memory and disk cannot disagree.
// Threads: one.
#pragma once

#include "model/ids.h"
#include "protocol/core/message.h"

#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <vector>

namespace ostraka::wal {

struct IndexedEntry {
  protocol::EntryMeta meta;
  std::uint64_t checksum = 0;
  std::uint64_t generation = 0;  // of the segment
  std::uint64_t offset = 0;      // of the payload in the segment

  [[nodiscard]] bool is_at(const IndexedEntry& other) const {
    return generation == other.generation && offset == other.offset &&
           meta.index == other.meta.index;
  }
  // The entry's approximate size on disk, for space decisions.
  [[nodiscard]] std::uint64_t disk_bytes() const { return meta.payload_bytes + 32ULL; }
};

// Tracks which segments hold live entries. All segments before the first such segment are free.
class LiveTable {
 public:
  struct Use {
    std::uint64_t bytes = 0;
    std::map<model::ShardId, std::uint64_t> entries;  // only shards with live entries
  };
  // Where a shard's last entry was counted, which saves the search for the next entry. The shard
  // passes the same object to every call.
  struct Cursor {
    std::uint64_t generation = 0;
    Use* use = nullptr;
    std::uint64_t* entries = nullptr;  // null: the cursor is not set
  };
  void add(model::ShardId shard, const IndexedEntry& entry, Cursor& cursor);
  void drop(model::ShardId shard, const IndexedEntry& entry, Cursor& cursor);
  // Lowest generation with live entries, or `otherwise`.
  [[nodiscard]] std::uint64_t lowest(std::uint64_t otherwise) const;
  // Null when nothing in the segment is live.
  [[nodiscard]] const Use* find(std::uint64_t generation) const;
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  std::map<std::uint64_t, Use> by_generation_;
  std::uint64_t bytes_ = 0;
};

class ShardLog {
 public:
  explicit ShardLog(model::ShardId shard, LiveTable& live) : shard_(shard), live_(&live) {}

  void truncate_from(model::LogIndex index);
  // Adds or replaces the entry at its index; entries at or before start() are ignored.
  void put(const IndexedEntry& entry);
  // Drops entries up to `index`. Never moves back.
  void compact(model::LogIndex index, model::Term term);
  // Drops everything; the log then starts after `index`.
  void reset(model::LogIndex index, model::Term term);
  void set_hard_state(const protocol::HardState& state) { hard_state_ = state; }

  [[nodiscard]] const protocol::HardState& hard_state() const { return hard_state_; }
  [[nodiscard]] model::LogIndex start() const { return start_; }
  [[nodiscard]] model::Term start_term() const { return start_term_; }
  [[nodiscard]] const IndexedEntry* find(model::LogIndex index) const;
  // Entries with first <= index < end, in order.
  template <typename Visit>  // bool(const IndexedEntry&); false stops the iteration
  void for_each_entry(model::LogIndex first, model::LogIndex end, Visit visit) const {
    for (auto it = lower_bound(first); it != entries_.end() && it->meta.index < end; ++it) {
      if (!visit(*it)) {
        return;
      }
    }
  }
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  // Nothing was ever written.
  [[nodiscard]] bool is_blank() const;

 private:
  using Entries = std::deque<IndexedEntry>;
  [[nodiscard]] Entries::const_iterator lower_bound(model::LogIndex index) const;
  void account(const IndexedEntry& entry);
  void unaccount(const IndexedEntry& entry);

  model::ShardId shard_;
  LiveTable* live_;
  LiveTable::Cursor counted_at_;
  protocol::HardState hard_state_;
  model::LogIndex start_;
  model::Term start_term_;
  Entries entries_;  // in index order; slot-based engines may leave gaps
  std::uint64_t bytes_ = 0;
};

}  // namespace ostraka::wal
