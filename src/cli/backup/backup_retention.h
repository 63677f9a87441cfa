// The retention flags of `ostraka backup create` and `prune`, and the pruning that they request.
//
// Threads: one.
#pragma once

#include "port/file_system.h"
#include "storage/backup/prune.h"

#include <CLI/CLI.hpp>

#include <cstdint>
#include <string>

namespace ostraka::cli {

// Adds an option whose value is a duration above zero, such as 7d. `ms` outlives the parsing.
void add_period_option(CLI::App& app, const std::string& name, std::int64_t& ms,
                       const std::string& help);

class BackupRetention {
 public:
  // This object outlives the parsing.
  void declare(CLI::App& app);
  [[nodiscard]] bool is_given() const { return period_ms_ != 0 || latest_points_ != 0; }
  [[nodiscard]] std::int64_t period_ms() const { return period_ms_; }
  // Prints each deleted point, and returns the exit code. Unless it is a dry run, `files` is
  // locked.
  [[nodiscard]] int prune(port::FileSystem& files, bool is_dry_run) const;

 private:
  [[nodiscard]] base::Status delete_expired(port::FileSystem& files, bool is_dry_run) const;

  std::int64_t period_ms_ = 0;
  std::uint32_t latest_points_ = 0;
};

}  // namespace ostraka::cli
