// `ostraka backup create`: its flags, and the run from the connection to the pruning.
//
// Threads: one.
#pragma once

#include "cli/backup/backup_client.h"
#include "cli/backup/backup_location.h"
#include "cli/backup/backup_retention.h"
#include "cli/flags/redis_flags.h"
#include "cli/terminal/progress.h"
#include "storage/backup/create.h"

#include <CLI/CLI.hpp>

namespace ostraka::cli {

class BackupCreation {
 public:
  // This object outlives the parsing.
  void declare(CLI::App& app);
  // Prints the result and returns the exit code.
  [[nodiscard]] int run();

 private:
  [[nodiscard]] int refuse_own_cluster(BackupClient& client) const;
  [[nodiscard]] base::Result<backup::Manifest> create(BackupClient& client);
  [[nodiscard]] base::Status check_version(BackupClient& client);
  [[nodiscard]] int finish(BackupClient& client, const backup::Manifest& point) const;
  void record_completion(BackupClient& client, const backup::Manifest& point) const;
  [[nodiscard]] int refuse(const base::Error& error) const;

  BackupLocation location_;
  BackupRetention retention_;
  RedisFlags server_;
  console::Progress progress_;
  backup::CreateOptions options_;
  double rate_mb_ = 8;
  double file_mb_ = 64;
  double changes_memory_mb_ = 512;
  int lease_seconds_ = 600;
  int timeout_seconds_ = 60;
  bool allows_clock_skew_ = false;
  bool skips_absent_ = false;
  bool is_scheduled_ = false;
};

}  // namespace ostraka::cli
