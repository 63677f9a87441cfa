// Closes the databases of a restore to clients, and opens them when it ends or is abandoned.
//
// Invariant: a closed database has only keys that the restore has written, and none while the
// progress marker has no position.
//
// Threads: one. Errors: those of the client.
#pragma once

#include "cli/backup/backup_client.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::cli {

// In a progress marker: all Redis databases are complete.
inline constexpr std::uint32_t kAfterAllDatabases = UINT32_MAX;

// What follows the restore's identity in a progress marker.
struct RestorePosition {
  std::uint64_t database = 0;  // all earlier databases are complete
  std::uint64_t keys = 0;      // written to that database
  std::uint64_t furthest = 0;  // no later database has keys of the restore
};
// None before the restore's first key.
[[nodiscard]] std::optional<RestorePosition> position_in_marker(std::string_view note);

// Before cluster version 7, it only writes the first progress marker.
class RestoreClosure {
 public:
  explicit RestoreClosure(BackupClient& client) : client_(client) {}

  // Comes first. Has no effect after close().
  [[nodiscard]] base::Status read();
  [[nodiscard]] bool was_closed(std::uint32_t database) const;
  // `databases` are sorted, and `note` is the cluster's progress marker. Fails with already_exists
  // if that would open a database that another restore has begun to load, or if restored keys may
  // have been lost.
  [[nodiscard]] base::Status close(std::vector<std::uint32_t> databases, const std::string& note);
  // Takes back close(), if the cluster answers. Nothing may have been written since.
  void undo();
  // Fails if the restore was abandoned or replaced meanwhile, or may have lost keys.
  [[nodiscard]] base::Status check();
  [[nodiscard]] base::Status open();

 private:
  BackupClient& client_;
  std::optional<std::vector<std::uint32_t>> before_;  // none: the cluster cannot close databases
  std::vector<std::uint32_t> closed_;
  bool has_made_note_ = false;
};

// `ostraka backup abandon`. Prints its results and returns the exit code.
[[nodiscard]] int abandon_restore(BackupClient& client, bool keeps_keys);

}  // namespace ostraka::cli
