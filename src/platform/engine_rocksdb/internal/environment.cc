#include "platform/engine_rocksdb/internal/environment.h"

#include "platform/engine_rocksdb/encryption/encrypted_files.h"
#include "platform/engine_rocksdb/fetch/disk_wait.h"
#include "platform/engine_rocksdb/integrity/read_errors.h"

#include <fcntl.h>
#include <rocksdb/file_system.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

using Name = std::array<char, 24>;  // such as "000012.blob"; longer names are truncated

constinit thread_local Name last_read = {};
constinit thread_local const std::atomic<std::uint64_t>* compaction_thread = nullptr;

constexpr std::uint64_t kSpareMax = std::uint64_t{64} << 20;
constexpr std::uint64_t kSpareShare = 10;
// A compaction whose output holds only range tombstones must not fail, or RocksDB 7.8.3 asserts.
// Such a file is small.
constexpr std::uint64_t kAlwaysWritten = std::uint64_t{2} << 20;

// A compaction that drops all its keys still writes an empty table. If that write finds the disk
// full, RocksDB 7.8.3 asserts in SmallestUserKey(), whereas a failure to create the file is
// harmless. The space for an empty table is therefore reserved on creation. Returns false only if
// there is no space: a file system without fallocate must still be able to compact.
bool reserve_empty_table(const std::string& path) {
  constexpr off_t kEmptyTableMax = 8192;
  const int file = ::open(path.c_str(), O_WRONLY | O_CLOEXEC);
  if (file < 0) {
    return true;
  }
  const bool is_full = ::fallocate(file, FALLOC_FL_KEEP_SIZE, 0, kEmptyTableMax) != 0 &&
                       (errno == ENOSPC || errno == EDQUOT);
  ::close(file);
  return !is_full;
}

Name name_of(std::string_view path) {
  const std::string_view name = path.substr(path.rfind('/') + 1);
  Name kept = {};
  std::ranges::copy(name.substr(0, kept.size() - 1), kept.begin());
  return kept;
}

// NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks): it loses track of the text in an IOStatus
class NamedFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  NamedFile(std::unique_ptr<rocksdb::FSRandomAccessFile> file, std::string_view path)
      : FSRandomAccessFileOwnerWrapper(std::move(file)),
        name_(name_of(path)),
        cached_(dynamic_cast<const CachedFile*>(target())) {}
  // NOLINTNEXTLINE(readability-function-size): the parameters are RocksDB's
  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    last_read = name_;
    rocksdb::IOStatus status;
    if (DiskWaitScope* const scope = DiskWaitScope::current(); scope != nullptr) {
      const std::optional<std::size_t> bytes =
          cached_ == nullptr ? std::nullopt : cached_->read_cached(offset, {scratch, size});
      *result = rocksdb::Slice(scratch, bytes.value_or(0));
      if (bytes.has_value()) {
        scope->note_page_cache_hit();
        return status;
      }
      status = scope->need_disk();
    }
    if (status.ok()) {
      status = target()->Read(offset, size, options, result, scratch, debug);
    }
    note_read_error(status);
    return status;
  }
  // The kernel may wait while it starts to read ahead.
  rocksdb::IOStatus Prefetch(std::uint64_t offset, std::size_t size,
                             const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override {
    const DiskWaitScope* const scope = DiskWaitScope::current();
    return scope != nullptr && scope->refuses() ? rocksdb::IOStatus::OK()
                                                : target()->Prefetch(offset, size, options, debug);
  }

 private:
  const Name name_;
  const CachedFile* const cached_;  // null if the target is not one
};

class CompactionOutput final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  CompactionOutput(std::unique_ptr<rocksdb::FSWritableFile> file, std::string path,
                   const std::atomic<std::uint64_t>& left_to_others)
      : FSWritableFileOwnerWrapper(std::move(file)),
        path_(std::move(path)),
        left_to_others_(left_to_others) {}
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    return fits(data) ? target()->Append(data, options, debug) : refused();
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& verification,
                           rocksdb::IODebugContext* debug) override {
    return fits(data) ? target()->Append(data, options, verification, debug) : refused();
  }
  rocksdb::IOStatus PositionedAppend(const rocksdb::Slice& data, std::uint64_t offset,
                                     const rocksdb::IOOptions& options,
                                     rocksdb::IODebugContext* debug) override {
    return fits(data) ? target()->PositionedAppend(data, offset, options, debug) : refused();
  }
  rocksdb::IOStatus PositionedAppend(const rocksdb::Slice& data, std::uint64_t offset,
                                     const rocksdb::IOOptions& options,
                                     const rocksdb::DataVerificationInfo& verification,
                                     rocksdb::IODebugContext* debug) override {
    return fits(data) ? target()->PositionedAppend(data, offset, options, verification, debug)
                      : refused();
  }

 private:
  [[nodiscard]] bool fits(const rocksdb::Slice& data) {
    written_ += data.size();
    const DiskSpace room = disk_space_at(path_);
    return written_ <= kAlwaysWritten ||
           room.free >=
               data.size() + left_to_others_.load() + std::min(kSpareMax, room.total / kSpareShare);
  }
  [[nodiscard]] static rocksdb::IOStatus refused() {
    return rocksdb::IOStatus::NoSpace("a merge needs more than it may take");
  }

  const std::string path_;
  const std::atomic<std::uint64_t>& left_to_others_;
  std::uint64_t written_ = 0;
};

class Files final : public rocksdb::FileSystemWrapper {
 public:
  explicit Files(const std::shared_ptr<rocksdb::FileSystem>& files) : FileSystemWrapper(files) {}
  [[nodiscard]] const char* Name() const override { return "OstrakaFiles"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = open_for_writing(path, options, file, debug);
    if (status.ok() && compaction_thread != nullptr) {
      if (path.ends_with(".sst") && !reserve_empty_table(path)) {
        file->reset();
        ::unlink(path.c_str());
        return rocksdb::IOStatus::NoSpace("no space for the output of a compaction");
      }
      *file = std::make_unique<CompactionOutput>(std::move(*file), path, *compaction_thread);
    }
    return status;
  }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    // Opening may wait for the disk. Besides, RocksDB tolerates some failed reads while it opens a
    // table, and would keep the table without that part.
    DiskWaitScope* const scope = DiskWaitScope::current();
    rocksdb::IOStatus status = scope != nullptr ? scope->need_disk() : rocksdb::IOStatus::OK();
    if (status.ok()) {
      status = target()->NewRandomAccessFile(path, options, file, debug);
    }
    if (status.ok()) {
      *file = std::make_unique<NamedFile>(std::move(*file), path);
    }
    note_read_error(status);
    return status;
  }

  // Before 9.5, a failure to write a new manifest makes RocksDB treat the old manifest as obsolete.
  // Deleting it would leave a database that cannot be opened.
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    return may_be_current_manifest(path)
               ? rocksdb::IOStatus::IOError("the manifest is in use", path)
               : target()->DeleteFile(path, options, debug);
  }

 private:
  [[nodiscard]] bool may_be_current_manifest(const std::string& path) const {
    const std::size_t name_at = path.rfind('/') + 1;
    const std::string name = path.substr(name_at);
    if (!name.starts_with("MANIFEST-")) {
      return false;
    }
    const std::string pointer = path.substr(0, name_at) + "CURRENT";
    if (target()->FileExists(pointer, {}, nullptr).IsNotFound()) {
      return false;
    }
    std::string current;
    return !rocksdb::ReadFileToString(target(), pointer, &current).ok() || current == name + "\n";
  }

  rocksdb::IOStatus open_for_writing(const std::string& path, const rocksdb::FileOptions& options,
                                     std::unique_ptr<rocksdb::FSWritableFile>* file,
                                     rocksdb::IODebugContext* debug) {
    if (path.ends_with(".blob")) {
      rocksdb::FileOptions direct(options);
      direct.use_direct_writes = true;
      if (target()->NewWritableFile(path, direct, file, debug).ok()) {
        return rocksdb::IOStatus::OK();
      }
    }
    return target()->NewWritableFile(path, options, file, debug);
  }
};
// NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

}  // namespace

DiskSpace disk_space_at(const std::string& path) {
  struct statvfs info{};
  if (::statvfs(path.c_str(), &info) != 0) {
    return {};
  }
  return {.free = std::uint64_t{info.f_bavail} * info.f_frsize,
          .total = std::uint64_t{info.f_blocks} * info.f_frsize};
}

void set_compaction_thread(const std::atomic<std::uint64_t>* left_to_others) {
  compaction_thread = left_to_others;
}

std::string last_file_read() { return last_read.data(); }

std::unique_ptr<rocksdb::Env> make_environment(const std::shared_ptr<rocksdb::FileSystem>& files) {
  return rocksdb::NewCompositeEnv(std::make_shared<Files>(files));
}

std::unique_ptr<rocksdb::Env> make_encrypting_environment(
    std::shared_ptr<const port::FileCiphers> ciphers) {
  return make_environment(
      with_encryption(with_page_cache(rocksdb::FileSystem::Default()), std::move(ciphers)));
}

rocksdb::Env& environment() {
  // Never destroyed, because RocksDB's threads may still use it at process exit.
  static rocksdb::Env* const kEnvironment =
      make_environment(with_page_cache(rocksdb::FileSystem::Default())).release();
  return *kEnvironment;
}

}  // namespace ostraka::engine_rocksdb
