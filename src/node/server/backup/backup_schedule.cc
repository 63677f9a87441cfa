#include "node/server/backup/backup_schedule.h"

#include "gateway/resp/backup/backup_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <string>

namespace ostraka::server {
namespace {

// A new leader may not have applied the last backup's record yet.
constexpr base::Duration kLeaderSettling = base::Duration::seconds(2);
constexpr base::Duration kFirstRetryPause = base::Duration::seconds(5);
constexpr base::Duration kLongestRetryPause = base::Duration::seconds(300);

// The tool prints its result or its error last.
std::string last_lines_of(std::string output) {
  constexpr std::size_t kLoggedBytesMax = 600;
  output.erase(output.find_last_not_of('\n') + 1);
  output.erase(0, output.size() - std::min(output.size(), kLoggedBytesMax));
  for (std::size_t at = output.find('\n'); at != std::string::npos; at = output.find('\n', at)) {
    output.replace(at, 1, "; ");
  }
  return output;
}

}  // namespace

void BackupSchedule::tick(base::Instant now, base::WallTime wall_now,
                          const std::optional<Duty>& duty) {
  leading_since_ = duty.has_value() ? std::optional(leading_since_.value_or(now)) : std::nullopt;
  if (!duty.has_value()) {
    last_error_.clear();
  }
  if (started_at_.has_value()) {
    if (const web_console::BackupJob job = runner_.job();
        job.state != web_console::BackupState::running) {
      finish(now, job);
    }
    return;
  }
  if (!duty.has_value() || now < std::max(not_before_, *leading_since_ + kLeaderSettling)) {
    return;
  }
  // The distance in either direction: a timestamp from a wrong clock must not stop the backups.
  if (duty->last_backup.has_value() &&
      std::abs(wall_now.as_milliseconds() - duty->last_backup->as_milliseconds()) <
          interval_.as_milliseconds()) {
    return;
  }
  started_at_ = now;
  if (const base::Status started = runner_.start(duty->request); !started.has_value()) {
    finish(now, {.state = web_console::BackupState::failed, .output = started.error().context});
  }
}

void BackupSchedule::finish(base::Instant now, const web_console::BackupJob& job) {
  if (job.state == web_console::BackupState::done) {
    ++successes_;
    last_error_.clear();
    retry_pause_ = {};
    not_before_ = *started_at_ + interval_;  // even if the backup could not be recorded
    log_.write(cluster::LogLevel::info, "scheduled backup: " + last_lines_of(job.output));
  } else {
    ++failures_;
    last_error_ = last_lines_of(job.output);
    if (last_error_.empty()) {
      last_error_ = "no error message";  // an empty error would count as a success
    }
    if (constexpr std::string_view kProgram = "ostraka: "; last_error_.starts_with(kProgram)) {
      last_error_.erase(0, kProgram.size());
    }
    // Each such attempt adds a point, and a table may be missing for weeks.
    const base::Duration longest =
        job.output.contains(gateway::resp::kIncompletePointText) ? interval_ : kLongestRetryPause;
    retry_pause_ = std::min({std::max(retry_pause_ * 2, kFirstRetryPause), longest, interval_});
    not_before_ = now + retry_pause_;
    log_.write(cluster::LogLevel::warning,
               fmt::format("the scheduled backup to {} failed: {}", runner_.directory(),
                           last_lines_of(job.output)));
  }
  started_at_.reset();
}

void BackupSchedule::append_metrics(base::MetricsText& out) const {
  out.gauge({"ostraka_backup_interval_seconds", "The interval of scheduled backups."},
            static_cast<double>(interval_.as_milliseconds()) / 1000);
  out.counter({"ostraka_backup_scheduled_total", "Scheduled backups that this node completed."},
              successes_);
  out.counter({"ostraka_backup_scheduled_failures_total",
               "Scheduled backups of this node that failed, or whose pruning failed."},
              failures_);
}

}  // namespace ostraka::server
