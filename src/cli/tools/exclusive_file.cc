#include "cli/tools/exclusive_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

namespace ostraka::cli {
namespace {

// Returns errno, or 0.
int fill_new_file(int descriptor, base::ByteView content, mode_t mode) {
  if (::fchmod(descriptor, mode) != 0) {
    return errno;
  }
  while (!content.empty()) {
    const ssize_t written = ::write(descriptor, content.data(), content.size());
    if (written >= 0) {
      content.remove_prefix(static_cast<std::size_t>(written));
    } else if (errno != EINTR) {
      return errno;
    }
  }
  return ::fsync(descriptor) == 0 ? 0 : errno;
}

// Without it, a power cut can lose the file's name. A directory that only allows writing cannot be
// synced, which is no reason to fail.
void sync_parent_of(const std::filesystem::path& path) {
  const int parent = ::open(path.has_parent_path() ? path.parent_path().c_str() : ".",
                            O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (parent >= 0) {
    ::fsync(parent);
    ::close(parent);
  }
}

}  // namespace

base::Status write_new_file(const std::string& path, base::ByteView content, mode_t mode) {
  const int descriptor = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  int error = errno;
  if (descriptor >= 0) {
    error = fill_new_file(descriptor, content, mode);
    if (::close(descriptor) != 0 && error == 0) {
      error = errno;
    }
    if (error == 0) {
      sync_parent_of(path);
      return {};
    }
    ::unlink(path.c_str());
  }
  return error == EEXIST ? base::fail(base::ErrorCode::already_exists, path + " already exists")
                         : base::fail(base::ErrorCode::invalid_argument,
                                      "cannot write " + path + ": " + std::strerror(error));
}

}  // namespace ostraka::cli
