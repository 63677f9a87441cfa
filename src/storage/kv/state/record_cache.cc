#include "storage/kv/state/record_cache.h"

#include "base/hash.h"

#include <algorithm>
#include <cstring>
#include <limits>
#include <utility>

namespace ostraka::kv {
namespace {

constexpr std::size_t kAlignment = 8;
constexpr std::size_t kChunkBytesMax = std::size_t{64} << 10;
// A small cache uses smaller chunks, so that the ring still has this many.
constexpr std::size_t kChunksMin = 16;
constexpr std::size_t kRecordsPerChunkMin = 4;
constexpr std::size_t kEntriesMin = 16;
// Chunks freed at a time when a chunk fills up, and by the timer. The latter takes under 1 ms.
constexpr std::size_t kEvictOnWrite = 2;
constexpr std::size_t kEvictAtOnce = 64;
// One engine read costs about as much as caching this many records.
constexpr std::size_t kWritesPerRead = 8;
// The most that an Entry can address.
constexpr std::size_t kBytesMax = kAlignment * std::numeric_limits<std::uint32_t>::max();

constexpr std::uint64_t kLocationMask = 0xffff'ffff;

// Where the search for an entry begins; the part was chosen by the upper bits of the hash.
std::size_t ideal_bucket(std::uint64_t entry, std::size_t mask) { return (entry >> 32U) & mask; }

}  // namespace

RecordCache::RecordCache(std::size_t bytes_max, base::Budget* budget)
    : bytes_max_(std::min(bytes_max, kBytesMax)),
      share_(budget),
      chunk_bytes_(std::min(kChunkBytesMax, bytes_max_ / kChunksMin / kAlignment * kAlignment)) {}

std::size_t RecordCache::record_bytes(std::size_t key_bytes, std::size_t value_bytes) {
  return (sizeof(Header) + key_bytes + value_bytes + kAlignment - 1) / kAlignment * kAlignment;
}

RecordCache::Header RecordCache::header_at(const char* at) {
  Header header;
  std::memcpy(&header, at, sizeof header);
  return header;
}

char* RecordCache::at(Entry entry) const {
  const std::size_t offset = ((entry & kLocationMask) - 1) * kAlignment;
  return chunks_[offset / chunk_bytes_].data.get() + offset % chunk_bytes_;
}

RecordCache::Entry* RecordCache::locate(base::ByteView key, std::uint64_t hash) {
  Part& part = part_of(hash);
  if (part.size == 0) {
    return nullptr;
  }
  const std::size_t mask = part.entries.size() - 1;
  const std::uint64_t tag = hash << 32U;
  for (std::size_t i = ideal_bucket(tag, mask); part.entries[i] != 0; i = (i + 1) & mask) {
    Entry& entry = part.entries[i];
    if ((entry & ~kLocationMask) != tag) {
      continue;
    }
    const char* record = at(entry);
    const Header header = header_at(record);
    if (base::ByteView(record + sizeof header, header.key_bytes) == key) {
      return &entry;
    }
  }
  return nullptr;
}

RecordCache::Entry* RecordCache::locate(Part& part, Entry entry) {
  const std::size_t mask = part.entries.size() - 1;
  for (std::size_t i = ideal_bucket(entry, mask); part.entries[i] != 0; i = (i + 1) & mask) {
    if (part.entries[i] == entry) {
      return &part.entries[i];
    }
  }
  return nullptr;
}

bool RecordCache::find(base::ByteView key, std::uint64_t hash, CachedRecord& record) {
  const Entry* entry = locate(key, hash);
  if (entry == nullptr) {
    ++status_.misses;
    return false;
  }
  ++status_.hits;
  char* from = at(*entry);
  Header header = header_at(from);
  if (!header.used) {
    header.used = true;
    std::memcpy(from, &header, sizeof header);
  }
  record = {.value = {from + sizeof header + header.key_bytes, header.value_bytes},
            .expiry_ms = header.expiry_ms,
            .version = header.version,
            .type = header.type};
  return true;
}

void RecordCache::put(base::ByteView key, std::uint64_t hash, const CachedRecord& record) {
  if (Entry* entry = locate(key, hash); entry != nullptr) {
    if (overwrite(at(*entry), record)) {
      return;
    }
    Part& part = part_of(hash);
    erase(part, static_cast<std::size_t>(entry - part.entries.data()));
  }
  append(key, hash, record);
}

// Erases every entry whose hash tag matches, so that no record has to be read.
void RecordCache::remove(std::uint64_t hash) {
  Part& part = part_of(hash);
  if (part.size == 0) {
    return;
  }
  const std::size_t mask = part.entries.size() - 1;
  const std::uint64_t tag = hash << 32U;
  for (std::size_t i = ideal_bucket(tag, mask); part.entries[i] != 0;) {
    if ((part.entries[i] & ~kLocationMask) == tag) {
      erase(part, i);  // another entry may have moved into this bucket
    } else {
      i = (i + 1) & mask;
    }
  }
}

void RecordCache::begin_writes(std::size_t records) {
  const std::uint64_t reads = status_.hits + status_.misses;
  takes_writes_ = written_bytes_ < limit() || (reads - reads_before_) * kWritesPerRead > records;
  reads_before_ = reads;
}

void RecordCache::written(base::ByteView key, std::uint64_t hash, const CachedRecord& record) {
  if (takes_writes_) {
    written_bytes_ += record_bytes(key.size(), record.value.size());
    put(key, hash, record);
  } else {
    remove(hash);
  }
}

void RecordCache::expect(std::uint64_t hash) const {
  const Part& part = parts_[hash >> 58U];
  if (part.size != 0) {
    __builtin_prefetch(&part.entries[ideal_bucket(hash << 32U, part.entries.size() - 1)]);
  }
}

void RecordCache::clear() {
  std::vector<Chunk>().swap(chunks_);
  newest_ = 0;
  released_chunks_ = 0;
  parts_ = {};
  status_.bytes = 0;
  share_.hold(0);
  written_bytes_ = 0;
}

void RecordCache::shrink_to_budget() {
  const std::uint64_t reads = status_.hits + status_.misses;
  const bool is_read = std::exchange(reads_at_last_trim_, reads) != reads;
  if (!share_.others_ask() || is_read) {
    evict_chunks(limit(), kEvictAtOnce);
    return;
  }
  evict_chunks(0, kEvictAtOnce);
  if (chunks_.size() - released_chunks_ == 1) {
    const std::size_t written = written_bytes_;
    clear();
    written_bytes_ = written;  // or the next writes would refill a cache that nobody reads
  }
}

bool RecordCache::overwrite(char* to, const CachedRecord& record) {
  Header header = header_at(to);
  if (header.value_bytes != record.value.size()) {
    return false;
  }
  header.version = record.version;
  header.expiry_ms = record.expiry_ms;
  header.type = record.type;
  std::memcpy(to, &header, sizeof header);
  std::memcpy(to + sizeof header + header.key_bytes, record.value.data(), record.value.size());
  return true;
}

void RecordCache::append(base::ByteView key, std::uint64_t hash, const CachedRecord& record) {
  const std::size_t bytes = record_bytes(key.size(), record.value.size());
  if (bytes > chunk_bytes_ / kRecordsPerChunkMin) {
    return;
  }
  Part& part = part_of(hash);
  if ((part.size + 1) * 8 > part.entries.size() * 7) {
    grow(part);
  }
  const bool is_full = chunks_.empty() || chunks_[newest_].filled + bytes > chunk_bytes_;
  if (is_full && !turn()) {
    return;
  }
  Chunk& chunk = chunks_[newest_];
  char* to = chunk.data.get() + chunk.filled;
  const Header header{.version = record.version,
                      .expiry_ms = record.expiry_ms,
                      .key_bytes = static_cast<std::uint16_t>(key.size()),
                      .value_bytes = static_cast<std::uint16_t>(record.value.size()),
                      .type = record.type};
  std::memcpy(to, &header, sizeof header);
  std::memcpy(to + sizeof header, key.data(), key.size());
  std::memcpy(to + sizeof header + key.size(), record.value.data(), record.value.size());
  insert(part, hash << 32U | ((newest_ * chunk_bytes_ + chunk.filled) / kAlignment + 1));
  chunk.filled += bytes;
}

void RecordCache::insert(Part& part, Entry entry) {
  const std::size_t mask = part.entries.size() - 1;
  std::size_t i = ideal_bucket(entry, mask);
  while (part.entries[i] != 0) {
    i = (i + 1) & mask;
  }
  part.entries[i] = entry;
  ++part.size;
}

// The index counts against the limit too, so growing it may evict chunks.
void RecordCache::grow(Part& part) {
  std::vector<Entry> old(std::max(kEntriesMin, part.entries.size() * 2));
  old.swap(part.entries);
  part.size = 0;
  for (const Entry entry : old) {
    if (entry != 0) {
      insert(part, entry);
    }
  }
  status_.bytes += (part.entries.size() - old.size()) * sizeof(Entry);
  share_.hold(status_.bytes);
  evict_chunks(bytes_max_, chunks_.size());
}

void RecordCache::evict_chunks(std::size_t most, std::size_t chunks_max) {
  for (; chunks_max > 0 && status_.bytes > most && chunks_.size() > released_chunks_ + 1;
       --chunks_max) {
    const std::size_t oldest = chunk_after_newest(1 + released_chunks_);
    sweep(oldest, oldest, 0);
    chunks_[oldest].data.reset();
    ++released_chunks_;
    status_.bytes -= chunk_bytes_;
  }
  share_.hold(status_.bytes);
}

// Backward-shift deletion: later entries move up, so lookups need no tombstones.
void RecordCache::erase(Part& part, std::size_t free) {
  const std::size_t mask = part.entries.size() - 1;
  for (std::size_t i = (free + 1) & mask; part.entries[i] != 0; i = (i + 1) & mask) {
    const std::size_t distance = (i - ideal_bucket(part.entries[i], mask)) & mask;
    if (distance >= ((i - free) & mask)) {
      part.entries[free] = part.entries[i];
      free = i;
    }
  }
  part.entries[free] = 0;
  --part.size;
}

bool RecordCache::turn() {
  const std::size_t most = limit();
  // With many shards, the first chunk may exceed the fair share.
  const bool fits =
      chunks_.empty() ? chunk_bytes_ <= share_.free() : status_.bytes + chunk_bytes_ <= most;
  if (!fits) {
    share_.ask();
  }
  const bool is_last = chunks_.empty() || newest_ + 1 == chunks_.size();
  if (fits && (released_chunks_ > 0 || is_last)) {
    if (released_chunks_ > 0) {
      newest_ = chunk_after_newest(1);
      --released_chunks_;
    } else {
      newest_ = chunks_.size();
      chunks_.emplace_back();
    }
    chunks_[newest_].data = std::make_unique_for_overwrite<char[]>(chunk_bytes_);
    status_.bytes += chunk_bytes_;
    share_.hold(status_.bytes);
    return true;
  }
  if (chunks_.empty()) {
    return false;
  }
  evict_chunks(most, kEvictOnWrite);
  const std::size_t oldest = chunk_after_newest(1 + released_chunks_);
  newest_ = chunk_after_newest(1);
  sweep(oldest, newest_, chunk_bytes_ / 2);
  return true;
}

void RecordCache::sweep(std::size_t chunk, std::size_t to, std::size_t keep_max) {
  char* const data = chunks_[chunk].data.get();
  const std::size_t filled = chunks_[chunk].filled;
  const std::size_t first = chunk * chunk_bytes_ / kAlignment + 1;
  const std::size_t first_then = to * chunk_bytes_ / kAlignment + 1;
  std::size_t kept = 0;
  for (std::size_t from = 0; from < filled;) {
    Header header = header_at(data + from);
    const std::size_t bytes = record_bytes(header.key_bytes, header.value_bytes);
    const std::uint64_t hash = base::hash64({data + from + sizeof header, header.key_bytes});
    Part& part = part_of(hash);
    Entry* entry = locate(part, hash << 32U | (first + from / kAlignment));
    if (entry != nullptr && header.used && kept + bytes <= keep_max) {
      header.used = false;
      std::memcpy(data + from, &header, sizeof header);
      std::memmove(data + kept, data + from, bytes);
      *entry = hash << 32U | (first_then + kept / kAlignment);
      kept += bytes;
    } else if (entry != nullptr) {
      erase(part, static_cast<std::size_t>(entry - part.entries.data()));
    }
    from += bytes;
  }
  chunks_[chunk].filled = 0;
  std::swap(chunks_[chunk].data, chunks_[to].data);
  chunks_[to].filled = kept;
}

}  // namespace ostraka::kv
