// Keeps the reactor from waiting for the disk inside RocksDB.
//
// ReadOptions::read_tier is not used. It would send every read that misses the small block cache to
// another thread, although the kernel's page cache holds far more. Instead, the files ask the
// kernel for cached bytes only, and fail if it has none. RocksDB may ignore such an error, so the
// failure is also noted beside it, and the outcome of that call is never used.
#pragma once

#include <rocksdb/file_system.h>
#include <rocksdb/io_status.h>
#include <rocksdb/slice.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>

namespace ostraka::engine_rocksdb {

// While it exists, the file accesses of this thread that need the disk are noted.
class DiskWaitScope {
 public:
  enum class Wait : std::uint8_t {
    allowed,
    refused,
    refused_unasked,  // the page cache is not asked either
  };

  explicit DiskWaitScope(Wait wait);
  ~DiskWaitScope();
  DiskWaitScope(const DiskWaitScope&) = delete;
  DiskWaitScope& operator=(const DiskWaitScope&) = delete;

  [[nodiscard]] bool needed_disk() const { return needed_disk_; }
  [[nodiscard]] bool used_page_cache() const { return used_page_cache_; }

  // The thread's scope, or null.
  [[nodiscard]] static DiskWaitScope* current();
  [[nodiscard]] bool refuses() const { return wait_ != Wait::allowed; }
  [[nodiscard]] bool asks_page_cache() const { return wait_ != Wait::refused_unasked; }
  void note_page_cache_hit() { used_page_cache_ = true; }
  // Notes an access that needs the disk. Fails if the scope refuses to wait.
  [[nodiscard]] rocksdb::IOStatus need_disk();

 private:
  const Wait wait_;
  DiskWaitScope* const outer_;
  bool needed_disk_ = false;
  bool used_page_cache_ = false;
};

// A file that knows which of its bytes are in memory. Of any other file, no byte is.
class CachedFile : public rocksdb::FSRandomAccessFile {
 public:
  // Returns the bytes read, which are fewer than asked only at the end of the file. None if the
  // read would wait for the disk.
  [[nodiscard]] virtual std::optional<std::size_t> read_cached(std::uint64_t offset,
                                                               std::span<char> to) const = 0;
};

// `files` must be the machine's file system. Its files for random access become CachedFiles.
[[nodiscard]] std::shared_ptr<rocksdb::FileSystem> with_page_cache(
    const std::shared_ptr<rocksdb::FileSystem>& files);

}  // namespace ostraka::engine_rocksdb
