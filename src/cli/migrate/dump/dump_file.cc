#include "cli/migrate/dump/dump_file.h"

#include "cli/migrate/dump/temporary_file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <utility>

namespace ostraka::migrate {
namespace {

constexpr std::size_t kBuffered = std::size_t{1} << 20;
constexpr const char* kUnfinished = ".unfinished";

}  // namespace

DumpFile::~DumpFile() {
  if (mapped_ != nullptr) {
    ::munmap(mapped_, mapped_bytes_);
  }
  if (fd_ >= 0) {
    ::close(fd_);
  }
  if (has_other_name_) {
    ::unlink((path_ + kUnfinished).c_str());
  }
}

DumpFile::DumpFile(DumpFile&& other) noexcept
    : fd_(std::exchange(other.fd_, -1)),
      path_(std::move(other.path_)),
      written_(std::move(other.written_)),
      has_other_name_(std::exchange(other.has_other_name_, false)),
      mapped_(std::exchange(other.mapped_, nullptr)),
      mapped_bytes_(other.mapped_bytes_) {}

DumpFile& DumpFile::operator=(DumpFile&& other) noexcept {
  std::swap(fd_, other.fd_);
  std::swap(path_, other.path_);
  std::swap(written_, other.written_);
  std::swap(has_other_name_, other.has_other_name_);
  std::swap(mapped_, other.mapped_);
  std::swap(mapped_bytes_, other.mapped_bytes_);
  return *this;
}

std::unexpected<base::Error> DumpFile::failure(const char* what) const {
  return base::fail(base::ErrorCode::io_error, path_ + ": " + what + ": " + std::strerror(errno));
}

base::Result<DumpFile> DumpFile::open(const std::string& path) {
  DumpFile file;
  file.path_ = path;
  file.fd_ = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file.fd_ < 0) {
    return file.failure("cannot be opened");
  }
  return file;
}

base::Result<DumpFile> DumpFile::make_temporary(const std::string& folder) {
  DumpFile file;
  file.path_ = folder;
  OSTRAKA_ASSIGN(file.fd_, make_anonymous_file(folder));
  return file;
}

base::Result<DumpFile> DumpFile::make(const std::string& path) {
  DumpFile file;
  file.path_ = path;
  constexpr mode_t kOwnerOnly = 0600;  // the file contains the data of all users
  file.fd_ =
      ::open((path + kUnfinished).c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, kOwnerOnly);
  if (file.fd_ < 0) {
    return file.failure("cannot be written");
  }
  file.has_other_name_ = true;
  return file;
}

base::Status DumpFile::write(base::ByteView bytes) {
  written_ += bytes;
  return written_.size() >= kBuffered ? flush() : base::Status();
}

base::Status DumpFile::flush() {
  for (base::ByteView left = written_; !left.empty();) {
    const ssize_t count = ::write(fd_, left.data(), left.size());
    if (count < 0 && errno == EINTR) {
      continue;
    }
    if (count <= 0) {
      return failure("cannot be written");
    }
    left.remove_prefix(static_cast<std::size_t>(count));
  }
  written_.clear();
  return {};
}

base::Status DumpFile::keep() {
  OSTRAKA_TRY(flush());
  const std::string parent = std::filesystem::path(path_).parent_path();
  if (::fsync(fd_) != 0 || std::rename((path_ + kUnfinished).c_str(), path_.c_str()) != 0) {
    return failure("cannot be synced and renamed");
  }
  has_other_name_ = false;
  const int folder = ::open(parent.empty() ? "." : parent.c_str(), O_RDONLY | O_CLOEXEC);
  const bool is_durable = folder >= 0 && ::fsync(folder) == 0;
  ::close(folder);
  return is_durable ? base::Status() : failure("its directory cannot be synced");
}

base::Result<base::ByteView> DumpFile::map() {
  OSTRAKA_TRY(flush());
  struct stat about{};
  if (::fstat(fd_, &about) != 0) {
    return failure("cannot be read");
  }
  if (!S_ISREG(about.st_mode)) {
    return base::fail(base::ErrorCode::io_error, path_ + ": is not a regular file");
  }
  if (about.st_size == 0) {
    return base::ByteView();
  }
  mapped_bytes_ = static_cast<std::size_t>(about.st_size);
  void* const mapped = ::mmap(nullptr, mapped_bytes_, PROT_READ, MAP_PRIVATE, fd_, 0);
  if (mapped == MAP_FAILED) {  // NOLINT: the system's macro
    return failure("cannot be read");
  }
  mapped_ = mapped;
  ::madvise(mapped_, mapped_bytes_, MADV_SEQUENTIAL);
  return base::ByteView(static_cast<const char*>(mapped_), mapped_bytes_);
}

}  // namespace ostraka::migrate
