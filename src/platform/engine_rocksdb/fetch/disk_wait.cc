#include "platform/engine_rocksdb/fetch/disk_wait.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <string>
#include <system_error>
#include <tuple>
#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

constinit thread_local DiskWaitScope* disk_wait_scope = nullptr;

// NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks): it loses track of the text in an IOStatus

// Database::noted() recognises an unreadable sector by the end of the text.
rocksdb::IOStatus file_error(const std::string& what, int error) {
  const std::string reason = std::generic_category().message(error);
  return error == ENOENT ? rocksdb::IOStatus::PathNotFound(what, reason)
                         : rocksdb::IOStatus::IOError(what, reason);
}

// A table or a blob file. RocksDB's own class does not expose its file descriptor.
class PageCachedFile final : public CachedFile {
 public:
  // Takes over the descriptor.
  PageCachedFile(int file, std::string path) : file_(file), path_(std::move(path)) {
    struct statfs volume{};
    is_in_memory_ = ::fstatfs(file_, &volume) == 0 && volume.f_type == TMPFS_MAGIC;
  }
  PageCachedFile(const PageCachedFile&) = delete;
  PageCachedFile& operator=(const PageCachedFile&) = delete;
  ~PageCachedFile() override { ::close(file_); }

  [[nodiscard]] std::optional<std::size_t> read_cached(std::uint64_t offset,
                                                       std::span<char> to) const override {
    if (lacks_nowait_.load(std::memory_order_relaxed)) {
      return std::nullopt;
    }
    const iovec piece{.iov_base = to.data(), .iov_len = to.size()};
    const ssize_t got =
        ::preadv2(file_, &piece, 1, static_cast<off_t>(offset), is_in_memory_ ? 0 : RWF_NOWAIT);
    if (got < 0) {
      if (errno == EOPNOTSUPP || errno == ENOSYS) {
        lacks_nowait_.store(true, std::memory_order_relaxed);
      }
      return std::nullopt;  // a read that waits reports any real error
    }
    // A read also stops at the first page that is not cached.
    const auto bytes = static_cast<std::size_t>(got);
    return bytes == to.size() || is_end(offset + bytes) ? std::optional(bytes) : std::nullopt;
  }

  // NOLINTNEXTLINE(readability-function-size): the parameters are RocksDB's
  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size,
                         const rocksdb::IOOptions& /*options*/, rocksdb::Slice* result,
                         char* scratch, rocksdb::IODebugContext* /*debug*/) const override {
    std::size_t done = 0;
    while (done < size) {
      const ssize_t got =
          ::pread(file_, scratch + done, size - done, static_cast<off_t>(offset + done));
      if (got == 0) {
        break;
      }
      if (got > 0) {
        done += static_cast<std::size_t>(got);
      } else if (const int error = errno; error != EINTR) {
        *result = rocksdb::Slice(scratch, 0);
        return file_error("While pread offset " + std::to_string(offset) + " len " +
                              std::to_string(size) + ": " + path_,
                          error);
      }
    }
    *result = rocksdb::Slice(scratch, done);
    return rocksdb::IOStatus::OK();
  }

  // These three only advise the kernel, so a failure changes no result.
  rocksdb::IOStatus Prefetch(std::uint64_t offset, std::size_t size,
                             const rocksdb::IOOptions& /*options*/,
                             rocksdb::IODebugContext* /*debug*/) override {
    std::ignore = ::readahead(file_, static_cast<off_t>(offset), size);
    return rocksdb::IOStatus::OK();
  }
  void Hint(AccessPattern pattern) override {
    if (pattern == kRandom || pattern == kNormal) {
      std::ignore =
          ::posix_fadvise(file_, 0, 0, pattern == kRandom ? POSIX_FADV_RANDOM : POSIX_FADV_NORMAL);
    }
  }
  rocksdb::IOStatus InvalidateCache(std::size_t offset, std::size_t size) override {
    std::ignore = ::posix_fadvise(file_, static_cast<off_t>(offset), static_cast<off_t>(size),
                                  POSIX_FADV_DONTNEED);
    return rocksdb::IOStatus::OK();
  }

 private:
  [[nodiscard]] bool is_end(std::uint64_t offset) const {
    struct stat info{};
    return ::fstat(file_, &info) == 0 && std::cmp_greater_equal(offset, info.st_size);
  }

  const int file_;
  const std::string path_;
  bool is_in_memory_ = false;
  mutable std::atomic<bool> lacks_nowait_ = false;  // the kernel or the file system
};

class PageCachedFiles final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  [[nodiscard]] const char* Name() const override { return "OstrakaPageCachedFiles"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& /*options*/,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* /*debug*/) override {
    int opened = -1;
    while ((opened = ::open(path.c_str(), O_RDONLY | O_CLOEXEC)) < 0 && errno == EINTR) {
    }
    if (opened < 0) {
      const int error = errno;
      return file_error("While open a file for random read: " + path, error);
    }
    *file = std::make_unique<PageCachedFile>(opened, path);
    return rocksdb::IOStatus::OK();
  }
};

}  // namespace

DiskWaitScope::DiskWaitScope(Wait wait)
    : wait_(wait), outer_(std::exchange(disk_wait_scope, this)) {}

DiskWaitScope::~DiskWaitScope() { disk_wait_scope = outer_; }

DiskWaitScope* DiskWaitScope::current() { return disk_wait_scope; }

rocksdb::IOStatus DiskWaitScope::need_disk() {
  needed_disk_ = true;
  return refuses() ? rocksdb::IOStatus::IOError("not in memory") : rocksdb::IOStatus::OK();
}
// NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

std::shared_ptr<rocksdb::FileSystem> with_page_cache(
    const std::shared_ptr<rocksdb::FileSystem>& files) {
  return std::make_shared<PageCachedFiles>(files);
}

}  // namespace ostraka::engine_rocksdb
