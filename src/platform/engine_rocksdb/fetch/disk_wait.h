// Keeps the reactor from waiting for the disk inside RocksDB.
//
// ReadOptions::read_tier is not used. It would send every read that misses the small block cache to
// another thread, although the kernel's page cache holds far more. Instead, the files ask the
// kernel for cached bytes only, and fail if it has none. RocksDB may ignore such an error, so the
// failure is also noted beside it, and the outcome of that call is never used.
//
// A scope also notes where the first missing block lies in its file, and can supply a block that
// was read since. Both happen below the decryption, so they concern the bytes as they are stored.
#pragma once

#include "base/bytes.h"

#include <rocksdb/file_system.h>
#include <rocksdb/io_status.h>
#include <rocksdb/slice.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <utility>

namespace ostraka::engine_rocksdb {

// The descriptors of a table or a blob file. A read in flight shares them, because RocksDB may
// close and delete the file meanwhile. Threads: any.
class OpenFile {
 public:
  struct Descriptor {
    int number = -1;
    std::size_t alignment = 1;  // of a read's offset and size
  };

  // Takes over the descriptor.
  explicit OpenFile(int descriptor) : buffered_{.number = descriptor} {}
  ~OpenFile();
  OpenFile(const OpenFile&) = delete;
  OpenFile& operator=(const OpenFile&) = delete;

  [[nodiscard]] Descriptor buffered() const { return buffered_; }
  // Opened on first use. The same as buffered() if the system has no direct I/O for this file.
  [[nodiscard]] Descriptor direct() const;

 private:
  const Descriptor buffered_;
  mutable std::once_flag direct_once_;
  mutable Descriptor direct_ = buffered_;
};

struct MissedBlock {
  std::weak_ptr<const OpenFile>
      file;  // empty: the call lacked something else, such as an open file
  std::uint64_t offset = 0;
  std::size_t size = 0;
  bool is_direct = false;  // its read should bypass the page cache
};

struct FetchedBlock {
  const OpenFile* file = nullptr;
  std::uint64_t offset = 0;
  base::ByteView bytes;
};

// While it exists, the file accesses of this thread that need the disk are noted.
class DiskWaitScope {
 public:
  enum class Wait : std::uint8_t {
    allowed,
    refused,
    refused_unasked,  // the page cache is not asked either
  };

  // `fetched` outlives the scope, and counts as memory.
  explicit DiskWaitScope(Wait wait, const FetchedBlock* fetched = nullptr);
  ~DiskWaitScope();
  DiskWaitScope(const DiskWaitScope&) = delete;
  DiskWaitScope& operator=(const DiskWaitScope&) = delete;

  [[nodiscard]] bool needed_disk() const { return needed_disk_; }
  [[nodiscard]] bool used_page_cache() const { return used_page_cache_; }
  [[nodiscard]] MissedBlock take_missed_block() { return std::move(missed_); }

  // The thread's scope, or null.
  [[nodiscard]] static DiskWaitScope* current();
  [[nodiscard]] bool refuses() const { return wait_ != Wait::allowed; }
  [[nodiscard]] bool asks_page_cache() const { return wait_ != Wait::refused_unasked; }
  void note_page_cache_hit() { used_page_cache_ = true; }
  // Returns false unless the fetched block is exactly these bytes.
  [[nodiscard]] bool read_fetched(const OpenFile& file, std::uint64_t offset,
                                  std::span<char> to) const;
  // Only the first block counts: RocksDB continues without a filter, and then asks for blocks that
  // the lookup may not need.
  void note_missed_block(MissedBlock block) {
    if (!needed_disk_) {
      missed_ = std::move(block);
    }
  }
  // Notes an access that needs the disk. Fails if the scope refuses to wait.
  [[nodiscard]] rocksdb::IOStatus need_disk();

 private:
  const Wait wait_;
  const FetchedBlock* const fetched_;
  DiskWaitScope* const outer_;
  MissedBlock missed_;
  bool needed_disk_ = false;
  bool used_page_cache_ = false;
};

// A file that knows which of its bytes are in memory. Of any other file, no byte is.
class CachedFile : public rocksdb::FSRandomAccessFile {
 public:
  // Returns the bytes read, which are fewer than asked only at the end of the file. None if the
  // read would wait for the disk, or if the thread's scope does not ask the page cache.
  [[nodiscard]] virtual std::optional<std::size_t> read_cached(std::uint64_t offset,
                                                               std::span<char> to) const = 0;
};

// `files` must be the machine's file system. Its files for random access become CachedFiles.
[[nodiscard]] std::shared_ptr<rocksdb::FileSystem> with_page_cache(
    const std::shared_ptr<rocksdb::FileSystem>& files);

}  // namespace ostraka::engine_rocksdb
