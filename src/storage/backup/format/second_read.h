// Tells a damaged file from data that was damaged on its way from an object store.
#pragma once

#include "base/result.h"
#include "port/file_system.h"

#include <string>

namespace ostraka::backup {

// Calls `read`, and once more if it reports corruption of the file at `path`.
template <typename Read>
[[nodiscard]] auto with_second_read(port::FileSystem& files, const std::string& path,
                                    const Read& read) {
  auto result = read();
  if (result.has_value() || result.error().code != base::ErrorCode::corruption) {
    return result;
  }
  if (const auto file = files.open(path, port::OpenMode::read_only); file.has_value()) {
    static_cast<void>((*file)->sync());  // only to discard the cached parts of an object
  }
  return read();
}

}  // namespace ostraka::backup
