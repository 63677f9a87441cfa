#include "node/lifecycle/startup_reserve.h"

#include <fmt/format.h>

namespace ostraka::node {
namespace {

constexpr const char* kName = "start_room";
// The file is created only if the free space is at least this multiple of its size.
constexpr std::uint64_t kPlenty = 16;

base::Status create_ballast_file(port::FileSystem& files) {
  OSTRAKA_ASSIGN(const auto file, files.open(kName, port::OpenMode::create_or_open));
  OSTRAKA_TRY(file->preallocate(kBallastBytes));
  return file->sync();
}

}  // namespace

base::Result<bool> ensure_ballast_file(port::FileSystem& files) {
  OSTRAKA_ASSIGN(const bool kept, files.exists(kName));
  OSTRAKA_ASSIGN(const std::uint64_t before, files.free_bytes());
  if (before >= kStartBytesMin) {
    if (!kept && before >= kPlenty * kBallastBytes) {
      OSTRAKA_TRY(create_ballast_file(files));
    }
    return false;
  }
  if (kept) {
    OSTRAKA_TRY(files.remove(kName));
  }
  OSTRAKA_ASSIGN(const std::uint64_t after, files.free_bytes());
  if (after < kStartBytesMin) {
    return base::fail(base::ErrorCode::disk_full,
                      fmt::format("{}: {} bytes are free, start-up needs {}", files.root(), after,
                                  kStartBytesMin));
  }
  return true;
}

}  // namespace ostraka::node
