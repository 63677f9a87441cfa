// Builds a tar archive (POSIX ustar) of regular files in memory.
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <string>

namespace ostraka::cli {

class TarArchive {
 public:
  // All files get this modification time, in Unix seconds.
  explicit TarArchive(std::int64_t modified) : modified_(modified) {}

  // Requires a folder of at most 155 bytes, a name of at most 100, and less than 8 GiB of content.
  void add(const std::string& folder, const std::string& name, base::ByteView content);
  // Call once, at the end.
  [[nodiscard]] std::string finish();

 private:
  std::int64_t modified_;
  std::string bytes_;
};

}  // namespace ostraka::cli
