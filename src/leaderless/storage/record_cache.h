// Records that were used lately, and all that the engine has not got yet. Every write reads its
// record first, at each copy, so this is what keeps it from the engine.
//
// Its memory comes out of what the caches of the node's shards share. Threads: one reactor.
#pragma once

#include "base/budget.h"
#include "base/bytes.h"
#include "leaderless/messages.h"
#include "leaderless/storage/journal.h"
#include "model/ids.h"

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
  // `budget` null: `bytes_max` alone counts.
  RecordCache(std::size_t bytes_max, base::Budget* budget)
      : bytes_max_(bytes_max), budget_(budget) {}

  // Null: it is not here. What is stays in its place until the next call that takes `written`,
  // which is the last ticket that the engine has: records with a later one never go.
  [[nodiscard]] CachedRecord* find(model::KeyspaceId keyspace, base::ByteView key);
  // The keys of these are looked for soon. Each is three or four reads of memory that no cache of
  // the processor has, one after the other; those of several keys can overlap.
  void expect(std::span<const Message> messages);
  // Requires that it is not here.
  CachedRecord& add(model::KeyspaceId keyspace, base::ByteView key, CachedRecord kept,
                    Ticket written);
  // Of one that is here.
  void replace(CachedRecord& kept, CachedRecord by);
  // Several times a second: what is too much goes, or what others need while this is not used;
  // unless `is_needed`, all by and by.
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
  // Open addressing. Parts grow one by one: a million entries moved at once would be a pause.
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
  std::optional<base::BudgetShare> share_;  // none before the first record
  std::array<Part, std::size_t{1} << kPartOfHashBits> parts_;
  std::deque<std::unique_ptr<Entry>> arrived_;  // the oldest first
  std::vector<const Slot*> expected_;
  std::size_t bytes_ = 0;
  bool is_in_use_ = false;  // since the last give_back()
};

}  // namespace ostraka::leaderless
