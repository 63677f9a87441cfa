// Creates backups for the console, in the one directory that the operator has configured. The host
// program implements it.
//
// Threads: called on the main reactor; no method blocks.
#pragma once

#include "base/result.h"
#include "base/time.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::web_console {

struct BackupRequest {
  std::string endpoint;  // this node's Redis address
  bool uses_tls = false;
  std::string user = {};  // the caller's credentials; empty: none
  std::string password = {};
  bool is_full = false;
};

enum class BackupState : std::uint8_t { idle, running, done, failed };

// The latest backup since the node started.
struct BackupJob {
  BackupState state = BackupState::idle;
  std::string output = {};  // the end of its progress and result messages
};

class BackupRunner {
 public:
  BackupRunner() = default;
  BackupRunner(const BackupRunner&) = delete;
  BackupRunner& operator=(const BackupRunner&) = delete;
  virtual ~BackupRunner() = default;

  [[nodiscard]] virtual std::string directory() const = 0;
  // The interval of scheduled backups, if there are any.
  [[nodiscard]] virtual std::optional<base::Duration> schedule() const { return std::nullopt; }
  // Errors: busy, if a backup is running.
  [[nodiscard]] virtual base::Status start(const BackupRequest& request) = 0;
  [[nodiscard]] virtual BackupJob job() = 0;
  // The latest result of `ostraka backup list --json`. Refreshes it in the background.
  [[nodiscard]] virtual BackupJob listing() = 0;
};

}  // namespace ostraka::web_console
