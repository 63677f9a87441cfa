// Blocks of tables on the local disk, as they are stored in the object store.
//
// Blocks are appended to segment files, and the oldest segment is deleted when the cache is full. A
// block that is read shortly before that is appended again. Nothing is synced. Errors of the disk
// only cause misses; the reader verifies the checksum.
//
// The cache starts empty in each process, because the index is only in memory. The segments of
// earlier processes stay until they are evicted, and can be indexed on demand: they have the blocks
// that the replay of the log reads, even if the store has lost them.
//
// Threads: any. contains() and bytes() do not wait for the disk.
#pragma once

#include "base/bytes.h"
#include "port/file_system.h"
#include "storage/tables/format/block.h"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::tables {

inline constexpr const char* kDiskCacheFolder = "table-cache";

class DiskCache {
 public:
  // `files` outlives the cache.
  DiskCache(port::FileSystem& files, std::uint64_t bytes_max);

  // Keeps the segments of earlier processes, and deletes other files. Call it before any write.
  // Errors: io_error.
  [[nodiscard]] base::Status open();
  // Adds the blocks of those segments to the cache, and returns their number. Reads each of them
  // only in the first call.
  std::size_t index_old_segments();

  [[nodiscard]] bool contains(const BlockId& id) const;
  [[nodiscard]] std::optional<std::string> read(const BlockId& id);
  // Does nothing if the block is cached.
  void write(const BlockId& id, base::ByteView stored);
  void forget(const BlockId& id);
  [[nodiscard]] std::uint64_t bytes() const;

 private:
  struct Segment {
    std::string path;
    std::mutex mutex;  // a port::File is for one thread at a time
    std::unique_ptr<port::File> file;
    std::uint64_t begin = 0;            // the bytes that were appended before this segment
    bool is_old = false;                // of an earlier process
    std::uint64_t unindexed_bytes = 0;  // guarded by DiskCache::mutex_
    std::vector<BlockId> blocks;
  };
  struct Place {
    std::shared_ptr<Segment> segment;
    std::uint64_t offset = 0;
    std::size_t bytes = 0;
  };

  void append(const BlockId& id, base::ByteView stored);
  [[nodiscard]] std::size_t index(const std::shared_ptr<Segment>& segment, std::uint64_t bytes);
  [[nodiscard]] bool begin_segment();
  [[nodiscard]] bool is_index_full() const;  // requires mutex_
  void evict_oldest();
  [[nodiscard]] bool has_free_space() const;

  port::FileSystem& files_;
  const std::uint64_t bytes_max_;
  const std::uint64_t segment_bytes_;
  std::mutex append_mutex_;   // held during a whole append; taken before mutex_
  mutable std::mutex mutex_;  // never held during I/O
  // Changed only with both mutexes.
  std::deque<std::shared_ptr<Segment>> segments_;
  std::uint64_t appended_bytes_ = 0;
  std::map<BlockId, Place> places_;  // guarded by mutex_
  std::uint64_t next_segment_ = 0;   // guarded by append_mutex_
};

}  // namespace ostraka::tables
