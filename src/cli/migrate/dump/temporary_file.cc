#include "cli/migrate/dump/temporary_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>

namespace ostraka::migrate {

base::Result<int> make_anonymous_file(const std::string& folder) {
  std::string name = folder + "/ostraka-XXXXXX";
  const int fd = ::mkostemp(name.data(), O_CLOEXEC);
  if (fd < 0) {
    return base::fail(base::ErrorCode::io_error,
                      folder + ": cannot create a temporary file: " + std::strerror(errno));
  }
  ::unlink(name.c_str());
  return fd;
}

}  // namespace ostraka::migrate
