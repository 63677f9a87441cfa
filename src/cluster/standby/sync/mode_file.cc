#include "cluster/standby/sync/mode_file.h"

#include <string>
#include <string_view>
#include <utility>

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

ModeFile::ModeFile(port::Executor& executor, port::FileSystem& files)
    : executor_(executor), files_(files), stored_(read_mode_file(files)) {}

void ModeFile::store(StoredMode mode, std::move_only_function<void(base::Status)> done) {
  if (writing_ != nullptr) {
    return;
  }
  stored_.reset();
  writing_ = std::make_shared<bool>(true);
  const auto status = std::make_shared<base::Status>();
  executor_.run_blocking(
      kModeFileLane, [&files = files_, mode, status] { *status = write_mode_file(files, mode); },
      [this, alive = std::weak_ptr(writing_), mode, status, done = std::move(done)]() mutable {
        if (alive.expired()) {
          return;
        }
        writing_.reset();
        if (status->has_value()) {
          stored_ = mode;
        }
        done(*status);
      });
}

}  // namespace ostraka::standby
