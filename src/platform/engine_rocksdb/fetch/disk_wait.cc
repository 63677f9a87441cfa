#include "platform/engine_rocksdb/fetch/disk_wait.h"

#include "port/file_reader.h"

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
  PageCachedFile(int file, std::string path)
      : open_(std::make_shared<const OpenFile>(file)), file_(file), path_(std::move(path)) {
    struct statfs volume{};
    is_in_memory_ = ::fstatfs(file_, &volume) == 0 && volume.f_type == TMPFS_MAGIC;
    // Sets lacks_nowait_ before the first miss. A read beyond the end needs no disk.
    char byte = 0;
    std::ignore = read_page_cache(std::uint64_t{1} << 60, {&byte, 1});
  }

  [[nodiscard]] std::optional<std::size_t> read_cached(std::uint64_t offset,
                                                       std::span<char> to) const override {
    DiskWaitScope* const scope = DiskWaitScope::current();
    if (scope == nullptr) {
      return read_page_cache(offset, to);
    }
    if (scope->read_fetched(*open_, offset, to)) {
      return to.size();
    }
    const std::optional<std::size_t> bytes =
        scope->asks_page_cache() ? read_page_cache(offset, to) : std::nullopt;
    // Without RWF_NOWAIT, io_uring would use the kernel's worker threads, which the log needs too.
    if (!bytes.has_value() && !lacks_nowait_.load(std::memory_order_relaxed)) {
      scope->note_missed_block({.file = open_, .offset = offset, .size = to.size()});
    }
    return bytes;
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
  [[nodiscard]] std::optional<std::size_t> read_page_cache(std::uint64_t offset,
                                                           std::span<char> to) const {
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

  [[nodiscard]] bool is_end(std::uint64_t offset) const {
    struct stat info{};
    return ::fstat(file_, &info) == 0 && std::cmp_greater_equal(offset, info.st_size);
  }

  const std::shared_ptr<const OpenFile> open_;
  const int file_;  // owned by open_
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

OpenFile::~OpenFile() {
  if (direct_.number != buffered_.number) {
    ::close(direct_.number);
  }
  ::close(buffered_.number);
}

// Neither call needs the disk, because the file is open. Linux reports the alignment since 6.1.
OpenFile::Descriptor OpenFile::direct() const {
  std::call_once(direct_once_, [this] {
    struct statx info{};
    if (::statx(buffered_.number, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_DIOALIGN, &info) !=
            0 ||
        (info.stx_mask & STATX_DIOALIGN) == 0 || info.stx_dio_offset_align == 0 ||
        std::max(info.stx_dio_offset_align, info.stx_dio_mem_align) >
            port::FileReader::kBufferAlignment) {
      return;
    }
    // Reopens the same file, even if it was renamed or deleted.
    const std::string path = "/proc/self/fd/" + std::to_string(buffered_.number);
    if (const int opened = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_DIRECT); opened >= 0) {
      direct_ = {.number = opened, .alignment = info.stx_dio_offset_align};
    }
  });
  return direct_;
}

DiskWaitScope::DiskWaitScope(Wait wait, const FetchedBlock* fetched)
    : wait_(wait), fetched_(fetched), outer_(std::exchange(disk_wait_scope, this)) {}

DiskWaitScope::~DiskWaitScope() { disk_wait_scope = outer_; }

DiskWaitScope* DiskWaitScope::current() { return disk_wait_scope; }

bool DiskWaitScope::read_fetched(const OpenFile& file, std::uint64_t offset,
                                 std::span<char> to) const {
  if (fetched_ == nullptr || fetched_->file != &file || fetched_->offset != offset ||
      fetched_->bytes.size() != to.size()) {
    return false;
  }
  std::ranges::copy(fetched_->bytes, to.begin());
  return true;
}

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
