#include "platform/encryption/key_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <tuple>

namespace ostraka::encryption {
namespace {

constexpr std::size_t kKeyFileBytesMax = std::size_t{64} << 10;

class OpenFile {
 public:
  explicit OpenFile(int descriptor) : descriptor_(descriptor) {}
  OpenFile(const OpenFile&) = delete;
  OpenFile& operator=(const OpenFile&) = delete;
  ~OpenFile() {
    if (descriptor_ >= 0) {
      ::close(descriptor_);
    }
  }
  [[nodiscard]] int get() const { return descriptor_; }

 private:
  int descriptor_;
};

std::unexpected<base::Error> system_failure(const char* what) {
  const int error = errno;
  return base::fail(base::ErrorCode::io_error,
                    fmt::format("{}: {}", what, std::generic_category().message(error)));
}

int open_parent(const std::filesystem::path& path) {
  return ::open(path.has_parent_path() ? path.parent_path().c_str() : ".",
                O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

base::Status write_keys(const OpenFile& file, const MasterKeys& masters) {
  const std::string text = format_master_keys(masters);
  for (std::string_view rest = text; !rest.empty();) {
    const ssize_t count = ::write(file.get(), rest.data(), rest.size());
    if (count < 0 && errno != EINTR) {
      return system_failure("cannot be written");
    }
    rest.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(count, 0)));
  }
  return ::fsync(file.get()) == 0 ? base::Status() : system_failure("cannot be synced");
}

// A server that runs as another user than this tool must still be able to read the file.
base::Status copy_permissions(const std::string& from, const OpenFile& to) {
  struct stat old{};
  const bool is_copied = ::stat(from.c_str(), &old) == 0 &&
                         ::fchown(to.get(), old.st_uid, old.st_gid) == 0 &&
                         ::fchmod(to.get(), old.st_mode & ACCESSPERMS) == 0;
  return is_copied ? base::Status() : system_failure("its owner and mode cannot be kept");
}

// Writes a temporary file and gives it the name `path`, so that no reader sees a part of it.
base::Status publish(const std::string& path, const OpenFile& parent, const MasterKeys& masters,
                     bool replaces) {
  std::string temporary = path + ".XXXXXX";
  const OpenFile file(::mkostemp(temporary.data(), O_CLOEXEC));  // with mode 0600
  if (file.get() < 0) {
    return system_failure("cannot be written");
  }
  base::Status status = replaces ? copy_permissions(path, file) : base::Status();
  if (status.has_value()) {
    status = write_keys(file, masters);
  }
  if (status.has_value() && (replaces ? std::rename(temporary.c_str(), path.c_str())
                                      : ::link(temporary.c_str(), path.c_str())) != 0) {
    status = errno == EEXIST ? base::fail(base::ErrorCode::already_exists, "already exists")
                             : system_failure("cannot be written");
  }
  ::unlink(temporary.c_str());
  if (status.has_value() && ::fsync(parent.get()) != 0) {
    return system_failure("its directory cannot be synced");
  }
  return status;
}

}  // namespace

base::Result<MasterKeys> read_key_file(const std::string& path) {
  const OpenFile file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0) {
    return system_failure("cannot be read");
  }
  std::string text(kKeyFileBytesMax + 1, '\0');
  std::size_t size = 0;
  for (ssize_t count = -1; count != 0 && size < text.size();) {
    count = ::read(file.get(), &text[size], text.size() - size);
    if (count < 0 && errno != EINTR) {
      return system_failure("cannot be read");
    }
    size += static_cast<std::size_t>(std::max<ssize_t>(count, 0));
  }
  if (size > kKeyFileBytesMax) {
    return base::fail(base::ErrorCode::invalid_argument, "is too large for a key file");
  }
  // A key that was just copied here must survive a power cut, because data is about to depend on
  // it. Pipes and read-only mounts cannot be synced, and need not be.
  std::ignore = ::fsync(file.get());
  if (const OpenFile parent(open_parent(path)); parent.get() >= 0) {
    std::ignore = ::fsync(parent.get());
  }
  return parse_master_keys(std::string_view(text).substr(0, size));
}

base::Result<MasterKeys> create_key_file(const std::string& path) {
  const OpenFile parent(open_parent(path));
  if (parent.get() < 0) {
    return system_failure("its directory cannot be opened");
  }
  MasterKeys masters{.keys = {generate_key()}};
  OSTRAKA_TRY(publish(path, parent, masters, /*replaces=*/false));
  return masters;
}

base::Result<MasterKeys> change_key_file(const std::string& path,
                                         const std::function<base::Status(MasterKeys&)>& change) {
  std::error_code error;
  const std::string target = std::filesystem::canonical(path, error);  // keeps a symbolic link
  if (error) {
    return base::fail(base::ErrorCode::io_error, "cannot be read: " + error.message());
  }
  // Without the lock, a concurrent change could drop a key that a node has begun to use.
  const OpenFile parent(open_parent(target));
  if (parent.get() < 0 || ::flock(parent.get(), LOCK_EX) != 0) {
    return system_failure("its directory cannot be locked");
  }
  OSTRAKA_ASSIGN(MasterKeys masters, read_key_file(target));
  OSTRAKA_TRY(change(masters));
  OSTRAKA_TRY(publish(target, parent, masters, /*replaces=*/true));
  return masters;
}

bool is_readable_by_everyone(const std::string& path) {
  struct stat found{};
  return ::stat(path.c_str(), &found) == 0 && (found.st_mode & S_IROTH) != 0;
}

bool is_key_file_inside(const std::string& path, const std::string& directory) {
  std::error_code error;
  for (auto at = std::filesystem::canonical(path, error); at.has_relative_path();) {
    at = at.parent_path();
    if (std::filesystem::equivalent(at, directory, error)) {
      return true;
    }
  }
  return false;
}

}  // namespace ostraka::encryption
