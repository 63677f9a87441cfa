// A cache of recently used records, and of all records that the engine does not have yet. Every
// write first reads its record on each replica, and the cache keeps those reads from the engine.
//
// It shares its memory budget with the caches of the node's shards. Threads: one reactor.
#pragma once

#include "base/budget.h"
#include "base/bytes.h"
#include "model/ids.h"
#include "routing/leaderless/messages.h"
#include "routing/leaderless/storage/journal.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::leaderless {

struct CachedRecord {
  std::string bytes;  // empty: there is no record
  std::uint64_t hash = 0;
  Ticket ticket = 0;
};

class RecordCache {
 public:
  // If `budget` is null, only `bytes_max` applies.
  RecordCache(std::size_t bytes_max, base::Budget* budget)
      : bytes_max_(bytes_max), budget_(budget) {}

  // Null on a miss. The pointer is valid until the next call that takes `written`, the last ticket
  // that the engine has. Records with a later ticket are never evicted.
  [[nodiscard]] CachedRecord* find(model::KeyspaceId keyspace, base::ByteView key);
  // Prefetches the keys of these messages. Each lookup has three or four dependent CPU cache
  // misses, and the misses of several keys can overlap.
  void expect(std::span<const Message> messages);
  // Requires that the key is not cached.
  CachedRecord& add(model::KeyspaceId keyspace, base::ByteView key, CachedRecord kept,
                    Ticket written);
  // Replaces a cached record.
  void replace(CachedRecord& kept, CachedRecord by);
  // Call several times a second. Evicts what exceeds the limit, or what other caches need while
  // this cache is idle. If `is_needed` is false, gradually evicts everything.
  void give_back(Ticket written, bool is_needed = true);
  void clear(Ticket written);

  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Entry {
    CachedRecord kept;
    std::string key;
    model::KeyspaceId keyspace;
    bool is_used = false;  // since it was last considered for eviction
  };
  struct Slot {
    std::uint64_t hash = 0;
    Entry* entry = nullptr;
  };
  // Open addressing. Parts grow separately, because rehashing a million entries at once would
  // stall.
  struct Part {
    std::vector<Slot> slots;
    std::size_t size = 0;
  };
  static constexpr unsigned kPartOfHashBits = 6;

  [[nodiscard]] Part& part_of(std::uint64_t hash) { return parts_[hash >> (64 - kPartOfHashBits)]; }
  [[nodiscard]] std::size_t limit() const;
  static void insert(Part& part, Slot slot);
  void erase(const Entry& entry);
  void evict(std::size_t bytes_max, std::size_t looks, Ticket written);

  std::size_t bytes_max_;
  base::Budget* budget_;
  std::optional<base::BudgetShare> share_;  // unset before the first record
  std::array<Part, std::size_t{1} << kPartOfHashBits> parts_;
  std::deque<std::unique_ptr<Entry>> arrived_;  // oldest first
  std::vector<const Slot*> expected_;
  std::size_t bytes_ = 0;
  bool is_in_use_ = false;  // since the last give_back()
};

}  // namespace ostraka::leaderless
