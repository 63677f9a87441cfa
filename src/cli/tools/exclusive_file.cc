#include "cli/tools/exclusive_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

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
      return {};
    }
    ::unlink(path.c_str());
  }
  return error == EEXIST ? base::fail(base::ErrorCode::already_exists, path + " already exists")
                         : base::fail(base::ErrorCode::invalid_argument,
                                      "cannot write " + path + ": " + std::strerror(error));
}

}  // namespace ostraka::cli
