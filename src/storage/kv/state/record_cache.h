// A cache of recently read or written records. A hit costs one hash lookup instead of a search
// through the engine's memtables, files, indexes and blocks.
//
// The cache sits below the write buffer and mirrors the engine, including writes in flight, so
// results never depend on its content. It does not cache absent keys.
//
// Writes fill the cache while the node also serves reads, and while an empty cache warms up to its
// capacity. A freshly loaded node therefore reads fast, while a node that only writes, like most
// followers, pays just one index lookup to invalidate the key.
//
// Records are appended to chunks that form a ring. At the memory limit, the oldest chunk is reused.
// Records that were read since the last pass survive, up to half of the chunk, so each step is
// short and frees space. There is no allocation per record: the overhead is 24 bytes plus 9 to 18
// in the index. The index uses open addressing with 8-byte entries, in parts that grow separately,
// because doubling a million entries at once would stall the reactor.
//
// Chunks are allocated on demand from a budget that the node's shards share. A cache that holds
// memory which others need returns chunks on writes and periodically. Threads: none.
#pragma once

#include "base/budget.h"
#include "base/bytes.h"
#include "storage/kv/state_machine.h"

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
  // A `bytes_max` of 0 disables the cache. Records above 1/64 of it, or above 16 KiB, are not
  // cached. `budget` is shared by the node's shards; if null, only `bytes_max` applies.
  explicit RecordCache(std::size_t bytes_max, base::Budget* budget = nullptr);

  // `hash` is base::hash64(key) everywhere.
  [[nodiscard]] bool find(base::ByteView key, std::uint64_t hash, CachedRecord& record);
  // Replaces any cached record of the key. `record` must not point into the cache.
  void put(base::ByteView key, std::uint64_t hash, const CachedRecord& record);
  // Evicts the key, and possibly another key with a colliding hash.
  void remove(std::uint64_t hash);
  // Announces this many calls of written().
  void begin_writes(std::size_t records);
  // Reports the key's newest record, which is either cached or invalidated.
  void written(base::ByteView key, std::uint64_t hash, const CachedRecord& record);
  // Prefetches the index for a coming written(); the bucket is rarely in the CPU cache.
  void expect(std::uint64_t hash) const;
  // Also frees the memory.
  void clear();
  // Call periodically: frees a little of the memory that other shards' caches need. A cache without
  // reads eventually gives up everything.
  void shrink_to_budget();

  [[nodiscard]] const CacheStatus& status() const { return status_; }

 private:
  // Precedes each record's key and value.
  struct Header {
    std::uint64_t version = 0;
    std::int64_t expiry_ms = 0;
    std::uint16_t key_bytes = 0;
    std::uint16_t value_bytes = 0;
    std::uint8_t type = 0;
    bool used = false;  // read since the last eviction pass
  };
  struct Chunk {
    std::unique_ptr<char[]> data;
    std::size_t filled = 0;
  };
  // Upper 32 bits: the lower half of the hash. Lower 32 bits: the record's offset from the first
  // chunk in units of kAlignment, plus 1 so that 0 means free.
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
  // The entry that points to this location; null if the record was replaced or removed.
  [[nodiscard]] static Entry* locate(Part& part, Entry entry);
  // Overwrites the record in place if the size is unchanged; otherwise returns false.
  [[nodiscard]] bool overwrite(char* to, const CachedRecord& record);
  void append(base::ByteView key, std::uint64_t hash, const CachedRecord& record);
  static void insert(Part& part, Entry entry);
  void grow(Part& part);
  static void erase(Part& part, std::size_t free);
  // Makes `newest_` a chunk with free space. Returns false if there is no memory for the first
  // chunk.
  [[nodiscard]] bool turn();
  // Frees up to `chunks_max` of the oldest chunks while the size exceeds `most`. One chunk stays.
  void evict_chunks(std::size_t most, std::size_t chunks_max);
  [[nodiscard]] std::size_t limit() const { return std::min(bytes_max_, share_.allowance()); }
  // Keeps up to `keep_max` bytes of recently read records. The chunk's memory then belongs to `to`.
  void sweep(std::size_t chunk, std::size_t to, std::size_t keep_max);
  [[nodiscard]] std::size_t chunk_after_newest(std::size_t chunks) const {
    return (newest_ + chunks) % chunks_.size();
  }

  std::size_t bytes_max_;
  base::BudgetShare share_;  // accounts for status_.bytes
  std::size_t chunk_bytes_;
  std::vector<Chunk> chunks_;
  std::size_t newest_ = 0;           // records are appended here; the oldest chunks follow it
  std::size_t released_chunks_ = 0;  // chunks without memory, directly after the newest
  std::array<Part, kParts> parts_;
  CacheStatus status_;
  bool takes_writes_ = false;
  std::uint64_t reads_before_ = 0;        // at the last begin_writes()
  std::uint64_t reads_at_last_trim_ = 0;  // at the last shrink_to_budget()
  std::size_t written_bytes_ = 0;         // written since the cache was empty
};

}  // namespace ostraka::kv
