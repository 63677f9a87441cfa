// Records that were read or written lately, so that a read of one is a look into a hash table
// instead of a search through the engine's memory, files, indexes and blocks: what an engine on
// disk costs a read more than a server that holds everything in memory.
//
// It lies under what waits for the engine and says what the engine says, or will say as soon as it
// has taken that: results never depend on what is in it. Keys that are absent are not remembered.
//
// Written records go in as long as the node is read from as well, and from an empty cache on until
// as much was written as it holds: so a node that was just loaded answers fast, and one that only
// writes, as most followers do, pays no more than a look into the index to forget what it had.
//
// Records lie one behind the other in chunks, which form a ring. When the bound is reached, the
// oldest chunk is used again; records in it that were read since the last time stay, up to half of
// it, so each step is short and frees something. Nothing is allocated per record: it costs 24 bytes
// and 9 to 18 in the index (8 bytes an entry; open addressing, in parts that grow one by one,
// because a table of a million entries doubled at once would be a pause).
//
// Memory is taken when it is needed, chunk by chunk, and out of what the shards of a node share:
// who has more than the others need gives chunks back, when it writes and now and then.
// Threads: none.
#pragma once

#include "base/budget.h"
#include "base/bytes.h"
#include "kv/state_machine.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

namespace ostraka::kv {

struct CachedRecord {
  base::ByteView value;  // valid until the next put() or clear()
  std::int64_t expiry_ms = 0;
  std::uint64_t version = 0;
  std::uint8_t type = 0;
};

class RecordCache {
 public:
  // 0 = keeps nothing. Records larger than a 64th of the bound, or than 16 KiB, are not kept.
  // `budget`: of the node's shards; null: the bound alone counts.
  explicit RecordCache(std::size_t bytes_max, base::Budget* budget = nullptr);

  // `hash` is base::hash64(key) everywhere.
  [[nodiscard]] bool find(base::ByteView key, std::uint64_t hash, CachedRecord& record);
  // Replaces what was there. `record` does not point into the cache.
  void put(base::ByteView key, std::uint64_t hash, const CachedRecord& record);
  // Forgets the key. It may forget another one with it.
  void remove(std::uint64_t hash);
  // Before written(): so many records are on their way to the engine.
  void begin_writes(std::size_t records);
  // The key's newest record: put() or remove().
  void written(base::ByteView key, std::uint64_t hash, const CachedRecord& record);
  // written() of this key comes soon: its part of the index is seldom in the processor's caches.
  void expect(std::uint64_t hash) const;
  // Gives the memory back.
  void clear();
  // Called now and then: gives back what the caches of other shards need; in the end all of it,
  // while nobody reads here. A little each time.
  void shrink_to_budget();

  [[nodiscard]] const CacheStatus& status() const { return status_; }

 private:
  // In front of each record; key and value follow.
  struct Header {
    std::uint64_t version = 0;
    std::int64_t expiry_ms = 0;
    std::uint16_t key_bytes = 0;
    std::uint16_t value_bytes = 0;
    std::uint8_t type = 0;
    bool used = false;  // read since the ring came by
  };
  struct Chunk {
    std::unique_ptr<char[]> data;
    std::size_t filled = 0;
  };
  // Upper half: the lower half of the hash. Lower half: where the record lies, in units of
  // kAlignment from the first chunk on, and one more, so that 0 is a free entry.
  using Entry = std::uint64_t;
  struct Part {
    std::vector<Entry> entries;
    std::size_t size = 0;
  };
  static constexpr std::size_t kParts = 64;

  [[nodiscard]] static std::size_t record_bytes(std::size_t key_bytes, std::size_t value_bytes);
  [[nodiscard]] static Header header_at(const char* at);
  [[nodiscard]] char* at(Entry entry) const;
  [[nodiscard]] Part& part_of(std::uint64_t hash) { return parts_[hash >> 58U]; }
  // The entry of this key, or null.
  [[nodiscard]] Entry* locate(base::ByteView key, std::uint64_t hash);
  // The entry that points to this place, or null: the record was replaced or removed.
  [[nodiscard]] static Entry* locate(Part& part, Entry entry);
  // Writes over the record when the new one is as long; else false.
  [[nodiscard]] bool overwrite(char* to, const CachedRecord& record);
  void append(base::ByteView key, std::uint64_t hash, const CachedRecord& record);
  static void insert(Part& part, Entry entry);
  void grow(Part& part);
  static void erase(Part& part, std::size_t free);
  // Makes `newest_` a chunk with room. False: there is no memory for the first one.
  [[nodiscard]] bool turn();
  // Gives the oldest chunks back, up to so many, while it holds more than `most`; one stays.
  void evict_chunks(std::size_t most, std::size_t chunks_max);
  [[nodiscard]] std::size_t limit() const { return std::min(bytes_max_, share_.allowance()); }
  // Keeps what was used, at most `keep_max` bytes of it. The chunk's memory is that of `to` then.
  void sweep(std::size_t chunk, std::size_t to, std::size_t keep_max);
  [[nodiscard]] std::size_t chunk_after_newest(std::size_t chunks) const {
    return (newest_ + chunks) % chunks_.size();
  }

  std::size_t bytes_max_;
  base::BudgetShare share_;  // of status_.bytes
  std::size_t chunk_bytes_;
  std::vector<Chunk> chunks_;
  std::size_t newest_ = 0;           // records are appended there; the oldest are behind it
  std::size_t released_chunks_ = 0;  // chunks without memory; they follow the newest one
  std::array<Part, kParts> parts_;
  CacheStatus status_;
  bool takes_writes_ = false;
  std::uint64_t reads_before_ = 0;        // the last begin_writes()
  std::uint64_t reads_at_last_trim_ = 0;  // the last shrink_to_budget()
  std::size_t written_bytes_ = 0;         // taken since the cache was empty
};

}  // namespace ostraka::kv
