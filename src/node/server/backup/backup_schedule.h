// Decides when the leader of the meta shard starts a backup for --backup-every.
//
// The meta shard records the last scheduled backup, so the schedule continues across leaders and
// restarts. A former leader's backup may still run; the lock of the destination then makes the new
// leader's attempt fail, and its retry finds that no backup is due.
//
// Threads: one reactor.
#pragma once

#include "base/metrics_text.h"
#include "base/time.h"
#include "cluster/log.h"
#include "cluster/web_console/backup_runner.h"

#include <cstdint>
#include <optional>

namespace ostraka::server {

class BackupSchedule {
 public:
  // What only the leader knows.
  struct Duty {
    std::optional<base::WallTime> last_backup = {};
    web_console::BackupRequest request;
  };

  // `runner` and `log` outlive this object. Nobody else starts backups with `runner`.
  BackupSchedule(base::Duration interval, web_console::BackupRunner& runner, cluster::Log& log)
      : interval_(interval), runner_(runner), log_(log) {}

  // Call about once a second. `duty` is empty unless this node leads.
  void tick(base::Instant now, base::WallTime wall_now, const std::optional<Duty>& duty);
  void append_metrics(base::MetricsText& out) const;
  // Empty unless this node leads, and its last backup has failed.
  [[nodiscard]] const std::string& last_error() const { return last_error_; }

 private:
  void finish(base::Instant now, const web_console::BackupJob& job);

  const base::Duration interval_;
  web_console::BackupRunner& runner_;
  cluster::Log& log_;
  std::optional<base::Instant> started_at_;  // of the backup that is running
  std::optional<base::Instant> leading_since_;
  base::Instant not_before_;
  base::Duration retry_pause_;  // zero after a success
  std::uint64_t successes_ = 0;
  std::uint64_t failures_ = 0;
  std::string last_error_;
};

}  // namespace ostraka::server
