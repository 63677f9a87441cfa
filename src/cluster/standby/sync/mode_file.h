// A file in the data directory that says that this node may have acknowledged synchronous mode.
//
// After a restart, the node's copy of the directory may be older than the mode. The file makes it
// hold writes, and require the lock, until it has asked the leader.
//
// Format: docs/formats/standby.md. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "port/file_system.h"
#include "port/task/task.h"

#include <cstdint>
#include <optional>

namespace ostraka::standby {

inline constexpr const char* kModeFileName = "standby_sync";

enum class StoredMode : std::uint8_t { off, synchronous, locked };

class ModeFile {
 public:
  // Reads the file, which blocks. An unreadable file counts as `locked`.
  explicit ModeFile(port::FileSystem& files);

  // What a restart would find; nullopt during a write and after a failed write.
  [[nodiscard]] std::optional<StoredMode> stored() const { return stored_; }
  // One write at a time.
  port::Task<base::Status> store(StoredMode mode);

 private:
  port::FileSystem& files_;
  std::optional<StoredMode> stored_;
};

}  // namespace ostraka::standby
