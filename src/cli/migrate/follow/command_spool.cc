#include "cli/migrate/follow/command_spool.h"

#include "cli/migrate/dump/temporary_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace ostraka::migrate {
namespace {

constexpr std::size_t kReadMax = std::size_t{1} << 20;
// Disk space is freed in chunks of this size.
constexpr std::uint64_t kFreedAtOnce = std::uint64_t{64} << 20;

std::unexpected<base::Error> failure(const char* what) {
  return base::fail(base::ErrorCode::io_error, std::string("the replication spool file ") + what +
                                                   ": " + std::strerror(errno));
}

}  // namespace

base::Result<std::unique_ptr<CommandSpool>> CommandSpool::make(const std::string& folder) {
  OSTRAKA_ASSIGN(const int fd, make_anonymous_file(folder));
  return std::make_unique<CommandSpool>(fd);
}

CommandSpool::~CommandSpool() { ::close(fd_); }

base::Status CommandSpool::append(base::ByteView bytes) {
  std::uint64_t at = 0;
  {
    const std::scoped_lock lock(mutex_);
    at = written_;
  }
  while (!bytes.empty()) {
    const ssize_t count = ::pwrite(fd_, bytes.data(), bytes.size(), static_cast<off_t>(at));
    if (count < 0 && errno == EINTR) {
      continue;
    }
    if (count <= 0) {
      return failure("cannot be written");
    }
    at += static_cast<std::uint64_t>(count);
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
  const std::scoped_lock lock(mutex_);
  written_ = at;
  return {};
}

void CommandSpool::end(base::Error reason) {
  const std::scoped_lock lock(mutex_);
  ended_ = std::move(reason);
}

base::Result<std::size_t> CommandSpool::read(std::string& out) {
  std::uint64_t there = 0;
  {
    const std::scoped_lock lock(mutex_);
    there = written_ - read_;
    if (there == 0 && ended_.has_value()) {
      return std::unexpected(*ended_);
    }
  }
  const std::size_t before = out.size();
  const std::size_t wanted = std::min<std::uint64_t>(there, kReadMax);
  out.resize(before + wanted);
  std::size_t got = 0;
  while (got < wanted) {
    const ssize_t count =
        ::pread(fd_, out.data() + before + got, wanted - got, static_cast<off_t>(read_ + got));
    if (count < 0 && errno == EINTR) {
      continue;
    }
    if (count <= 0) {
      return failure("cannot be read");
    }
    got += static_cast<std::size_t>(count);
  }
  const std::scoped_lock lock(mutex_);
  read_ += wanted;
  if (read_ - freed_ >= kFreedAtOnce) {
    // If the file system cannot punch holes, the file grows until the import ends.
    static_cast<void>(::fallocate(fd_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                                  static_cast<off_t>(freed_), static_cast<off_t>(read_ - freed_)));
    freed_ = read_;
  }
  return wanted;
}

std::uint64_t CommandSpool::left() {
  const std::scoped_lock lock(mutex_);
  return written_ - read_;
}

}  // namespace ostraka::migrate
