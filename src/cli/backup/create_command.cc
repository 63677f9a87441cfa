#include "cli/backup/create_command.h"

#include "base/hash.h"
#include "cli/backup/backup_report.h"
#include "cli/backup/real_time_listener.h"
#include "cli/commands.h"
#include "cli/store/store_url.h"
#include "codec/command/store_failure.h"
#include "gateway/resp/backup/backup_keys.h"

#include <fmt/format.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <thread>
#include <vector>

namespace ostraka::cli {
namespace {

constexpr double kBytesOfMb = 1 << 20;
constexpr std::int64_t kContinuousMsMax = std::int64_t{24} * 3600 * 1000;  // the longest lease

// A backup that a node has started must not outlive that node. It would hold the lock while it
// waits for the node's return, and keep the next leader from resuming. False if it is too late.
bool tie_to_parent_node() {
  const char* const parent = std::getenv("OSTRAKA_PARENT_PID");
  return parent == nullptr ||
         (::prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && parent == std::to_string(::getppid()));
}

// Shows progress and enforces the rate limit.
class BackupWatcher final : public RealTimeListener {
 public:
  BackupWatcher(console::Progress& progress, double mb_per_second)
      : progress_(progress), mb_per_second_(mb_per_second) {}

  void report(const std::string& line) override {
    progress_.end();
    print_error(line);
  }
  void report_method(const std::string& line) override { report(line); }

  void on_rows(const backup::Manifest& point, std::size_t bytes) override {
    bytes_ += bytes;
    if (progress_.is_due()) {
      const std::size_t number = point.unfinished->part;
      const backup::Part& part = point.parts[number];
      progress_.show(fmt::format("{} of {}, {}: {} rows; {} read", number + 1, point.parts.size(),
                                 backup::name_of(part.keyspace), part.rows,
                                 backup_size_text(bytes_)));
    }
    if (mb_per_second_ > 0) {
      // Do not catch up on lost time, because the burst would delay clients. Cap the pause, so that
      // a large value cannot make the retention lease expire.
      const std::chrono::duration<double> due(
          std::min(static_cast<double>(bytes) / (mb_per_second_ * kBytesOfMb), 2.0));
      std::this_thread::sleep_until(asked_ + due);
      asked_ = std::chrono::steady_clock::now();
    }
  }

 private:
  console::Progress& progress_;
  double mb_per_second_;
  std::uint64_t bytes_ = 0;
  std::chrono::steady_clock::time_point asked_ = std::chrono::steady_clock::now();
};

}  // namespace

void BackupCreation::declare(CLI::App& app) {
  location_.declare(app, /*creates=*/true);
  server_.declare(app);
  app.add_flag("--full", options_.is_full, "Create a full backup instead of an incremental backup");
  add_period_option(app, "--full-every", options_.full_every_ms,
                    "Create a full backup if the last one is older than this (default: as --keep; "
                    "without --continuous, at least every hundredth backup is full)");
  add_period_option(app, "--continuous", options_.continuous_ms,
                    "Make the cluster retain all changes for this long (at most 24h), so that the "
                    "next backup can be restored to any time since this one");
  app.add_option("--keyspace", options_.keyspaces, "Back up only these keyspaces")
      ->delimiter(',')
      ->allow_extra_args(false);
  retention_.declare(app);
  app.add_flag("--scheduled", is_scheduled_,
               "Count this backup as a run of the servers' --backup-every schedule");
  app.add_flag("--compare", options_.compares_all,
               "Read all keys and compare them with the previous backup, even where a "
               "change stream names the changed keys");
  app.add_option("--changes-memory-mb", changes_memory_mb_,
                 "Memory for a keyspace's changed keys; beyond it, all keys are read "
                 "(default: 512)")
      ->check(CLI::Range(0.0, 1e6));
  app.add_option("--rate-mb", rate_mb_,
                 "Read rate limit in MB per second; 0 = unlimited (default: 8)")
      ->check(CLI::Range(0.0, 1e6));
  app.add_option("--file-mb", file_mb_, "Uncompressed MB per backup file (default: 64)")
      ->check(CLI::Range(0.01, 1024.0));
  app.add_option("--resume-window,--lease", lease_seconds_,
                 "Seconds for which an interrupted backup can be resumed (default: 600)")
      ->check(CLI::Range(5, 86'400));
  app.add_option("--retry-timeout,--patience", timeout_seconds_,
                 "Seconds to keep retrying while the cluster is unavailable (default: 60)")
      ->check(CLI::Range(0, 86'400));
  app.add_flag(
      "--allow-clock-skew,--any-clocks", allows_clock_skew_,
      "Back up even if a shard's clock is far ahead; leaves a gap of that length in the history");
  app.add_flag(
      "--skip-absent", skips_absent_,
      "Skip unreachable replicas of leaderless keyspaces; writes stored only there are omitted");
  app.add_flag(
      "--skip-unreadable", options_.skips_unreadable,
      "Omit keyspaces whose shared storage cannot be read, store the rest, and exit with 1");
  app.footer(
      "The first backup is full; later backups are incremental. They read only the changed keys\n"
      "of a keyspace whose change stream covers the interval. To resume an interrupted backup,\n"
      "run the same command against any node. Leaderless keyspaces have no consistent snapshot:\n"
      "they are read from all replicas and include every write acknowledged before the backup.\n" +
      std::string(kStoreUrlHelp) +
      "Exit codes: 0 success, 1 failed or rejected, 2 invalid flags, 3 server or store "
      "unreachable.\n"
      "Examples:\n"
      "  ostraka backup create /backups/shop --endpoint 10.0.0.1:6379\n"
      "  ostraka backup create s3://backups/shop --keep 7d --endpoint 10.0.0.1:6379");
}

int BackupCreation::run() {
  if (!tie_to_parent_node()) {
    print_error("the node that started this backup has ended");
    return kExitFailed;
  }
  if (options_.continuous_ms > kContinuousMsMax) {
    print_error("--continuous must be at most 24h");
    return kExitUsage;
  }
  if (const int code = location_.load_keys(); code != kExitOk) {
    return code;
  }
  if (const int code = reach_cluster(server_); code != kExitOk) {
    return code;
  }
  options_.file_bytes = static_cast<std::uint64_t>(file_mb_ * kBytesOfMb);
  options_.changes_memory_bytes = static_cast<std::size_t>(changes_memory_mb_ * kBytesOfMb);
  options_.lease_ms = std::int64_t{lease_seconds_} * 1000;
  options_.defers_removal = location_.is_object_store();
  // Only whole chains expire, so retention needs regular full backups.
  if (options_.full_every_ms == 0) {
    options_.full_every_ms = retention_.period_ms();
  }
  options_.replaces_damaged_chain = is_scheduled_ || options_.full_every_ms > 0;
  BackupClient client(server_.server(),
                      {.wait_timeout = std::chrono::seconds(timeout_seconds_),
                       .lease_ms = options_.lease_ms,
                       .continuous_ms = options_.continuous_ms,
                       .location_hash = base::hash64(location_.text()),
                       .allows_clock_skew = allows_clock_skew_,
                       .skips_absent = skips_absent_,
                       .waits_for_keyspaces = false},
                      progress_);
  if (const int code = refuse_own_cluster(client); code != kExitOk) {
    return code;
  }
  if (const int code = location_.open(encryption::Access::create); code != kExitOk) {
    return code;
  }
  const auto point = create(client);
  progress_.end();
  return point.has_value() ? finish(client, *point) : refuse(point.error());
}

base::Result<backup::Manifest> BackupCreation::create(BackupClient& client) {
  OSTRAKA_ASSIGN(const std::string cluster, client.identity());
  OSTRAKA_TRY(check_version(client));
  OSTRAKA_TRY(location_.rotate_keys(cluster));
  BackupWatcher watcher(progress_, rate_mb_);
  return backup::create(location_.files(), client, watcher, options_);
}

// Nodes of earlier releases could not continue a schedule after an incomplete point.
base::Status BackupCreation::check_version(BackupClient& client) {
  const auto version = client.call({kBackupCommand, "VERSION"});
  if (version.has_value()) {
    options_.skips_unreadable = options_.skips_unreadable || is_scheduled_;
  } else if (version.error().code != base::ErrorCode::invalid_argument) {
    return std::unexpected(version.error());
  } else if (options_.skips_unreadable) {
    return base::fail(
        base::ErrorCode::unsupported,
        fmt::format("--skip-unreadable needs cluster version 6 and OSTRAKA.BACKUP VERSION ({})",
                    version.error().context));
  }
  return {};
}

int BackupCreation::finish(BackupClient& client, const backup::Manifest& point) const {
  for (const backup::Part& part : point.parts) {
    warn_of_absent(part);
  }
  record_completion(client, point);
  fmt::print("{}\n", describe_restore_point(point));
  const int code =
      retention_.is_given() ? retention_.prune(location_.files(), /*is_dry_run=*/false) : kExitOk;
  std::fflush(stdout);  // a node logs only the last lines
  for (const backup::Omission& omission : point.omitted) {
    print_error(fmt::format("{}; {}", omission.problem, gateway::resp::kIncompletePointText));
  }
  return point.omitted.empty() ? code : kExitFailed;
}

// Such a backup would be lost together with the data, and each would contain all earlier ones.
int BackupCreation::refuse_own_cluster(BackupClient& client) const {
  const auto store = chunk_store_options(location_.text()).value_or(std::nullopt);
  if (!store.has_value()) {
    return kExitOk;
  }
  // If no node answers or the store's user may not ask, opening the store decides.
  for (const client::RedisServer& server : store->servers) {
    auto other = server.connect(base::Duration::seconds(5));
    const auto identity = other.has_value()
                              ? client::call_checked(*other, {kBackupCommand, "IDENTITY"})
                              : std::unexpected(other.error());
    if (!identity.has_value()) {
      continue;
    }
    if (client.identity() != identity->text) {
      break;
    }
    print_error(location_.text() +
                " is in the cluster that would be backed up: use another cluster");
    return kExitUsage;
  }
  return kExitOk;
}

// The backup is complete whatever happens here. A backup that lacks data is not recorded, because
// its age would say that all data is safe.
void BackupCreation::record_completion(BackupClient& client, const backup::Manifest& point) const {
  const auto lacks_members = [](const backup::Part& part) { return !part.absent.empty(); };
  if (!point.selected.empty() || !point.omitted.empty() ||
      std::ranges::any_of(point.parts, lacks_members)) {
    return;
  }
  std::vector<std::string> words{kBackupCommand, "COMPLETED",
                                 std::to_string(point.timestamp / codec::kTimestampsPerMs)};
  if (is_scheduled_) {
    words.emplace_back("SCHEDULED");
  }
  const auto reply = client.call(words);
  // That error means that the cluster version is below 5.
  if (!reply.has_value() && !reply.error().context.starts_with("ERR syntax error")) {
    print_error("warning: 'ostraka status' will not show this backup: " + reply.error().context);
  }
}

int BackupCreation::refuse(const base::Error& error) const {
  if (error.code == base::ErrorCode::no_quorum) {
    // --skip-absent does not skip a member that is reachable but cannot provide its data.
    const char* const way_out =
        !error.context.contains("away: ")
            ? ", or stop them and use --skip-absent to omit the writes that only they store"
        : skips_absent_ ? ""
                        : ", or use --skip-absent now to omit the writes that only they store";
    print_error(
        error.context +
        ". Run the same command to resume this backup when those nodes are back or removed" +
        way_out);
    return kExitFailed;
  }
  if (codec::is_store_error(error.code)) {
    print_error(error.context +
                "; run the same command to resume this backup, or add --skip-unreadable to back up "
                "the other keyspaces");
    return error.code == base::ErrorCode::store_unavailable ? kExitUnreachable : kExitFailed;
  }
  if (error.code == base::ErrorCode::connection_refused) {
    print_error(error.context + "; run the same command against any node to resume this backup");
    return kExitUnreachable;
  }
  if (error.code == base::ErrorCode::deadline_exceeded) {
    print_error(error.context + "; run the same command to resume this backup");
    return kExitUnreachable;
  }
  if (error.code == base::ErrorCode::clocks_differ) {
    print_error(
        error.context +
        "; synchronize the clocks of all nodes. --allow-clock-skew creates the backup "
        "anyway, but for that length of time later writes are invisible to historical reads "
        "and point-in-time restores");
    return kExitFailed;
  }
  print_error(
      error.code == base::ErrorCode::corruption
          ? error.context +
                "; use --full to create a backup that does not depend on earlier restore points"
          : error.context);
  return kExitFailed;
}

}  // namespace ostraka::cli
