#include "cluster/standby/sync/mode_file.h"

#include "port/task/wait.h"

#include <string>
#include <string_view>

namespace ostraka::standby {
namespace {

// No other work uses this lane, so the mode does not wait for the transfer of a snapshot.
constexpr unsigned kModeFileLane = 58;
constexpr std::string_view kSynchronousText = "v1 synchronous\n";
constexpr std::string_view kLockedText = "v1 locked\n";

StoredMode read_mode_file(port::FileSystem& files) {
  if (!files.exists(kModeFileName).value_or(true)) {
    return StoredMode::off;
  }
  return port::read_whole_file(files, kModeFileName, kSynchronousText.size()) == kSynchronousText
             ? StoredMode::synchronous
             : StoredMode::locked;
}

base::Status write_mode_file(port::FileSystem& files, StoredMode mode) {
  if (mode != StoredMode::off) {
    return port::replace_file(files, kModeFileName,
                              mode == StoredMode::locked ? kLockedText : kSynchronousText);
  }
  OSTRAKA_ASSIGN(const bool exists, files.exists(kModeFileName));
  if (exists) {
    OSTRAKA_TRY(files.remove(kModeFileName));
  }
  return files.sync_directory(".");
}

}  // namespace

ModeFile::ModeFile(port::FileSystem& files) : files_(files), stored_(read_mode_file(files)) {}

port::Task<base::Status> ModeFile::store(StoredMode mode) {
  stored_.reset();
  const auto write = [&files = files_, mode] { return write_mode_file(files, mode); };
  OSTRAKA_CO_TRY(co_await port::run_blocking(kModeFileLane, write));
  stored_ = mode;
  co_return {};
}

}  // namespace ostraka::standby
