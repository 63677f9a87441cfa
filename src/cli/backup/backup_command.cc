// The subcommand `backup`: writes a consistent snapshot of the cluster to a directory, and lists,
// verifies and restores backups.
#include "backup/create.h"
#include "backup/directory.h"
#include "cli/backup/backup_client.h"
#include "cli/backup/backup_report.h"
#include "cli/backup/restore.h"
#include "cli/commands.h"
#include "cli/flags/password_flags.h"
#include "cli/flags/redis_flags.h"
#include "client/endpoint_list.h"
#include "codec/time_text.h"
#include "encryption/directory.h"
#include "file/posix_file_system.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <limits>
#include <string>
#include <thread>

namespace ostraka::cli {
namespace {

constexpr double kBytesOfMb = 1 << 20;

// Shows progress and enforces the rate limit.
class BackupWatcher final : public backup::ProgressListener {
 public:
  BackupWatcher(console::Progress& progress, double mb_per_second)
      : progress_(progress), mb_per_second_(mb_per_second) {}

  std::int64_t now_ms() override { return client::now_ms(); }
  void report(const std::string& line) override {
    progress_.end();
    print_error(line);
  }
  void report_method(const std::string& line) override { report(line); }
  void pause() override { std::this_thread::sleep_for(std::chrono::milliseconds(500)); }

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

class BackupCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("backup", "Back up and restore a cluster");
    app->require_subcommand(1);
    create_ =
        app->add_subcommand("create", "Create a full or incremental backup of a running cluster");
    list_ =
        app->add_subcommand("list", "List restore points and the time ranges available to --at");
    verify_ = app->add_subcommand("verify", "Verify the checksums of all backup files");
    restore_ = app->add_subcommand("restore", "Restore a backup into an empty cluster of any size");
    for (CLI::App* each : {create_, list_, verify_, restore_}) {
      each->add_option("folder", path_, "Backup directory (one per cluster)")->required();
      each->add_option("--encryption-key-file", key_file_,
                       each == create_ ? "Encrypt the backup with the master key in this file"
                                       : "File with the master keys, if the backup is encrypted")
          ->check(CLI::ExistingPath);
    }
    server_.declare(*create_);
    server_.declare(*restore_);
    for (CLI::App* each : {verify_, restore_}) {
      each->add_option("--point", restoring_.request.point,
                       each == verify_
                           ? "Verify only this restore point and its base points"
                           : "Restore point number from 'backup list' (default: the latest)")
          ->check(CLI::Range(1, std::numeric_limits<int>::max()));
    }
    list_->add_flag("--json", as_json_, "Print JSON");
    list_->footer("Example: ostraka backup list /backups/shop");
    verify_->footer(
        "Exit codes: 0 intact, 1 damaged, 2 invalid flags or no such directory.\n"
        "Example: ostraka backup verify /backups/shop");
    declare_create();
    declare_restore();
    app->footer(
        "Exit codes: 0 success, 1 failed or rejected, 2 invalid flags or input, 3 server "
        "unreachable.\n"
        "Examples:\n"
        "  ostraka backup create /backups/shop --endpoint 10.0.0.1:6379\n"
        "  ostraka backup list /backups/shop\n"
        "  ostraka backup verify /backups/shop\n"
        "  ostraka backup restore /backups/shop --endpoint 10.0.1.1:6379 --http 10.0.1.1:8379");
    return app;
  }

  int run() override {
    if (const auto masters = encryption::read_master_keys(key_file_, path_); masters.has_value()) {
      masters_ = *masters;
    } else {
      print_error(masters.error().context);
      return kExitUsage;
    }
    if (create_->parsed()) {
      return create();
    }
    if (const int code = restore_->parsed() ? read_restore_flags() : kExitOk; code != kExitOk) {
      return code;
    }
    if (std::error_code unused; !std::filesystem::is_directory(path_, unused)) {
      print_error(fmt::format("{} is not a directory", path_));
      return kExitUsage;
    }
    const auto files = open_for_reading();
    const auto folder =
        files.has_value() ? backup::read_folder(**files) : std::unexpected(files.error());
    if (!folder.has_value()) {
      print_error(folder.error().context);
      return kExitFailed;
    }
    if (list_->parsed()) {
      return list_backups(*folder, as_json_);
    }
    if (verify_->parsed()) {
      return verify_backups(**files, *folder, restoring_.request.point);
    }
    if (const int code = reach(); code != kExitOk) {
      return code;
    }
    if (const int code = choose_http(); code != kExitOk) {
      return code;
    }
    if (const int code = restoring_.endpoints.choose(server_); code != kExitOk) {
      return code;
    }
    BackupClient client(server_.server(), client_options(), progress_);
    return restore_backup(**files, *folder, client, progress_, restoring_);
  }

 private:
  [[nodiscard]] base::Result<std::unique_ptr<port::FileSystem>> open_for_reading() const {
    OSTRAKA_ASSIGN(auto stored, file::open_file_system(path_));
    OSTRAKA_ASSIGN(auto directory, encryption::open_directory(std::move(stored), masters_,
                                                              encryption::Content::backup,
                                                              encryption::Access::read));
    return std::move(directory.files);
  }

  // `stored` is locked. Rotates the keys if the key file has a new master key.
  [[nodiscard]] base::Result<std::unique_ptr<port::FileSystem>> open_for_writing(
      std::unique_ptr<port::FileSystem> stored) const {
    OSTRAKA_ASSIGN(auto directory, encryption::open_directory(std::move(stored), masters_,
                                                              encryption::Content::backup,
                                                              encryption::Access::create));
    if (masters_.has_value()) {
      OSTRAKA_TRY(directory.keyring->rotate(*directory.files, *masters_));
    }
    return std::move(directory.files);
  }

  void declare_create() {
    create_->add_flag("--full", creating_.is_full,
                      "Create a full backup instead of an incremental backup");
    create_->add_flag("--compare", creating_.compares_all,
                      "Read all keys and compare them with the previous backup, even where a "
                      "change stream names the changed keys");
    create_
        ->add_option("--changes-memory-mb", changes_memory_mb_,
                     "Memory for a keyspace's changed keys; beyond it, all keys are read "
                     "(default: 512)")
        ->check(CLI::Range(0.0, 1e6));
    create_
        ->add_option("--rate-mb", rate_mb_,
                     "Read rate limit in MB per second; 0 = unlimited (default: 8)")
        ->check(CLI::Range(0.0, 1e6));
    create_->add_option("--file-mb", file_mb_, "Uncompressed MB per backup file (default: 64)")
        ->check(CLI::Range(0.01, 1024.0));
    create_
        ->add_option("--resume-window,--lease", lease_seconds_,
                     "Seconds for which an interrupted backup can be resumed (default: 600)")
        ->check(CLI::Range(5, 86'400));
    create_
        ->add_option("--retry-timeout,--patience", timeout_seconds_,
                     "Seconds to keep retrying while the cluster is unavailable (default: 60)")
        ->check(CLI::Range(0, 86'400));
    create_->add_flag(
        "--allow-clock-skew,--any-clocks", takes_any_clocks_,
        "Back up even if a shard's clock is far ahead; leaves a gap of that length in the history");
    create_->add_flag(
        "--skip-absent", skips_absent_,
        "Skip unreachable replicas of leaderless keyspaces; writes stored only there are omitted");
    create_->footer(
        "The first backup is full; later backups are incremental. They read only the changed keys\n"
        "of a keyspace whose change stream covers the interval. To resume an interrupted backup,\n"
        "run the same command against any node. Leaderless keyspaces have no consistent snapshot:\n"
        "they are read from all replicas and include every write acknowledged before the backup.\n"
        "Exit codes: 0 success, 1 failed or rejected, 2 invalid flags, 3 server unreachable.\n"
        "Example: ostraka backup create /backups/shop --endpoint 10.0.0.1:6379");
  }

  void declare_restore() {
    restore_->add_option("--http", http_,
                         "HTTP address or URL of any node; required to create keyspaces and set "
                         "their history retention and change streams");
    add_http_password_flags(*restore_, restoring_.http.password);
    restore_->add_option(
        "--at", at_,
        "Point-in-time restore: 2026-03-01T14:30:00Z or Unix time in milliseconds. Requires "
        "retained history; not supported for leaderless keyspaces");
    restore_->add_option("--keyspace", restoring_.request.keyspaces, "Restore only these keyspaces")
        ->delimiter(',')
        ->allow_extra_args(false);
    restore_->add_option("--db", restoring_.request.databases, "Restore only these databases")
        ->delimiter(',')
        ->allow_extra_args(false);
    restore_
        ->add_option("--spool", restoring_.spool,
                     "Temporary directory with space for the largest value (default: TMPDIR or "
                     "/tmp; for an encrypted backup, memory)")
        ->check(CLI::ExistingDirectory);
    restoring_.endpoints.declare(*restore_);
    restore_->footer(
        "The files are verified before anything is written. With --keyspace or --db, only the\n"
        "selected databases must be empty, and functions and scripts are skipped. To resume an\n"
        "interrupted restore, run the same command. Keys that have expired are not restored.\n"
        "Exit codes: 0 success, 1 failed or rejected, 2 invalid flags or time, 3 server "
        "unreachable.\n"
        "Examples:\n"
        "  ostraka backup restore /backups/shop --endpoint 10.0.1.1:6379 --http 10.0.1.1:8379\n"
        "  ostraka backup restore /backups/shop --db 0 --at 2026-03-01T14:30:00Z");
  }

  int read_restore_flags() {
    if (!http_.empty()) {
      const auto listed = client::parse_endpoints(http_, client::PortKind::http, "--http");
      if (!listed.has_value() || listed->size() > 1) {
        print_error(listed.has_value() ? "--http takes one address" : listed.error().context);
        return kExitUsage;
      }
      http_endpoint_ = listed->front();
    }
    // A temporary file would not be encrypted, so it is used for an encrypted backup only on
    // request.
    if (const char* const folder = std::getenv("TMPDIR");
        restoring_.spool.empty() && !masters_.has_value()) {
      restoring_.spool = folder != nullptr ? folder : "/tmp";
    }
    if (!at_.has_value()) {
      return kExitOk;
    }
    const auto time = codec::parse_time(*at_, base::WallTime::from_milliseconds(client::now_ms()));
    if (!time.has_value()) {
      print_error(
          fmt::format("--at '{}' is not a valid time: expected {}", *at_, codec::kTimeForms));
      return kExitUsage;
    }
    restoring_.request.at_ms = time->as_milliseconds();
    return kExitOk;
  }

  // HTTP settings that are not given default to those of the Redis port.
  int choose_http() {
    RestoreHttp& http = restoring_.http;
    const auto tls =
        server_.tls().load(http_endpoint_.uses_tls.value_or(server_.server().tls != nullptr));
    if (!tls.has_value()) {
      print_error(tls.error().context);
      return kExitUsage;
    }
    http.address = http_endpoint_.address;
    http.tls = *tls;
    // A separate HTTP password is the node's, unless the URL names a user.
    const bool has_own_password = !http.password.empty() || !http_endpoint_.password.empty();
    http.user = has_own_password ? http_endpoint_.user : server_.server().user;
    for (const std::string& password : {http_endpoint_.password, server_.server().password}) {
      http.password = http.password.empty() ? password : http.password;
    }
    return kExitOk;
  }

  // Reports a wrong address immediately instead of after the wait timeout.
  int reach() {
    const int code = server_.load();
    client::RedisClient client;
    return code == kExitOk ? server_.connect(client) : code;
  }

  [[nodiscard]] BackupClient::Options client_options() const {
    return {.wait_timeout = std::chrono::seconds(timeout_seconds_),
            .lease_ms = std::int64_t{lease_seconds_} * 1000,
            .allows_clock_skew = takes_any_clocks_,
            .skips_absent = skips_absent_};
  }

  int create() {
    if (const int code = reach(); code != kExitOk) {
      return code;
    }
    auto files = file::open_file_system(path_);
    if (!files.has_value()) {
      print_error(files.error().context);
      return kExitUsage;
    }
    if (const base::Status locked = (*files)->lock(); !locked.has_value()) {
      print_error(locked.error().code == base::ErrorCode::busy
                      ? fmt::format("{} is locked: another backup is writing to it", path_)
                      : locked.error().context);
      return kExitFailed;
    }
    files = open_for_writing(*std::move(files));
    if (!files.has_value()) {
      print_error(files.error().context);
      return kExitFailed;
    }
    creating_.file_bytes = static_cast<std::uint64_t>(file_mb_ * kBytesOfMb);
    creating_.changes_memory_bytes = static_cast<std::size_t>(changes_memory_mb_ * kBytesOfMb);
    creating_.lease_ms = client_options().lease_ms;
    BackupClient client(server_.server(), client_options(), progress_);
    BackupWatcher watcher(progress_, rate_mb_);
    const auto point = backup::create(**files, client, watcher, creating_);
    progress_.end();
    if (point.has_value()) {
      for (const backup::Part& part : point->parts) {
        warn_of_absent(part);
      }
      fmt::print("{}\n", describe_restore_point(*point));
      return kExitOk;
    }
    return refuse_creation(point.error());
  }

  [[nodiscard]] int refuse_creation(const base::Error& error) const {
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
    if (error.code == base::ErrorCode::connection_refused) {
      print_error(error.context + "; run the same command against any node to resume this backup");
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

  std::string path_;
  std::string key_file_;
  std::optional<encryption::MasterKeys> masters_;
  RedisFlags server_;
  console::Progress progress_;
  backup::CreateOptions creating_;
  RestoreOptions restoring_;
  std::string http_;
  client::ListedEndpoint http_endpoint_;
  std::optional<std::string> at_;
  double rate_mb_ = 8;
  double file_mb_ = 64;
  double changes_memory_mb_ = 512;
  int lease_seconds_ = 600;
  int timeout_seconds_ = 60;
  bool takes_any_clocks_ = false;
  bool skips_absent_ = false;
  bool as_json_ = false;
  CLI::App* create_ = nullptr;
  CLI::App* list_ = nullptr;
  CLI::App* verify_ = nullptr;
  CLI::App* restore_ = nullptr;
};

}  // namespace

std::unique_ptr<Command> make_backup_command() { return std::make_unique<BackupCommand>(); }

}  // namespace ostraka::cli
