// A file in the data directory that says that this node may have acknowledged synchronous mode.
//
// After a restart, the node's copy of the directory may be older than the mode. The file makes it
// hold writes, and require the lock, until it has asked the leader.
//
// Format: docs/formats/standby.md. Threads: one reactor. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "port/executor.h"
#include "port/file_system.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

namespace ostraka::standby {

inline constexpr const char* kModeFileName = "standby_sync";

enum class StoredMode : std::uint8_t { off, synchronous, locked };

class ModeFile {
 public:
  // Reads the file, which blocks. An unreadable file counts as `locked`.
  ModeFile(port::Executor& executor, port::FileSystem& files);

  // What a restart would find; nullopt during a write and after a failed write.
  [[nodiscard]] std::optional<StoredMode> stored() const { return stored_; }
  // Does nothing while another write is in progress.
  void store(StoredMode mode, std::move_only_function<void(base::Status)> done);

 private:
  port::Executor& executor_;
  port::FileSystem& files_;
  std::optional<StoredMode> stored_;
  std::shared_ptr<bool> writing_;  // not null: a write is in progress
};

}  // namespace ostraka::standby
