// backup: the whole cluster as of one moment into a folder, and back.
#include "backup/create.h"
#include "backup/folder.h"
#include "cli/commands.h"
#include "cli/internal/backup_client.h"
#include "cli/internal/backup_report.h"
#include "cli/internal/password_flags.h"
#include "cli/internal/redis_flags.h"
#include "cli/internal/restore.h"
#include "client/endpoint_list.h"
#include "codec/time_text.h"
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

// Shows how far it is, and keeps the pace.
class BackupWatcher final : public backup::Watcher {
 public:
  BackupWatcher(console::Progress& progress, double mb_per_second)
      : progress_(progress), mb_per_second_(mb_per_second) {}

  std::int64_t now_ms() override { return client::now_ms(); }
  void tell(const std::string& line) override {
    progress_.end();
    complain(line);
  }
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
      // Time that was lost is not made up for: that would be a burst for the clients. And a large
      // value must not outlast the lease.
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
    CLI::App* app = root.add_subcommand("backup", "The whole cluster as of one moment, and back");
    app->require_subcommand(1);
    create_ = app->add_subcommand("create", "Add a point to a folder, while the cluster serves");
    list_ = app->add_subcommand("list", "Show the points, and for which times --at works");
    verify_ = app->add_subcommand("verify", "Read all files and compare their checksums");
    restore_ = app->add_subcommand("restore", "Write a point into an empty cluster of any size");
    for (CLI::App* each : {create_, list_, verify_, restore_}) {
      each->add_option("folder", path_, "The folder of the backups of one cluster")->required();
    }
    server_.declare(*create_);
    server_.declare(*restore_);
    for (CLI::App* each : {verify_, restore_}) {
      each->add_option("--point", restoring_.wish.point,
                       each == verify_ ? "Only this one, and what it stands on"
                                       : "Its number, as 'backup list' shows it (the latest)")
          ->check(CLI::Range(1, std::numeric_limits<int>::max()));
    }
    list_->add_flag("--json", as_json_, "Print JSON");
    list_->footer("Example: ostraka backup list /backups/shop");
    verify_->footer(
        "Exit codes: 0 all is whole, 1 not, 2 wrong flags or no such folder.\n"
        "Example: ostraka backup verify /backups/shop");
    declare_create();
    declare_restore();
    app->footer(
        "Exit codes: 0 done, 1 failed or refused, 2 wrong flags or input, 3 no server answered.\n"
        "Examples:\n  ostraka backup create /backups/shop --endpoint 10.0.0.1:6379\n"
        "  ostraka backup list /backups/shop\n  ostraka backup verify /backups/shop\n"
        "  ostraka backup restore /backups/shop --endpoint 10.0.1.1:6379 --http 10.0.1.1:8379");
    return app;
  }

  int run() override {
    if (create_->parsed()) {
      return create();
    }
    if (const int code = restore_->parsed() ? read_restore_flags() : kExitOk; code != kExitOk) {
      return code;
    }
    if (std::error_code unused; !std::filesystem::is_directory(path_, unused)) {
      complain(fmt::format("{} is no folder", path_));
      return kExitUsage;
    }
    const auto files = file::open_file_system(path_);
    const auto folder =
        files.has_value() ? backup::read_folder(**files) : std::unexpected(files.error());
    if (!folder.has_value()) {
      complain(folder.error().context);
      return kExitFailed;
    }
    if (list_->parsed()) {
      return list_backups(*folder, as_json_);
    }
    if (verify_->parsed()) {
      return verify_backups(**files, *folder, restoring_.wish.point);
    }
    if (const int code = reach(); code != kExitOk) {
      return code;
    }
    if (const int code = choose_http(); code != kExitOk) {
      return code;
    }
    BackupClient client(server_.server(), client_options(), progress_);
    return restore_backup(**files, *folder, client, progress_, restoring_);
  }

 private:
  void declare_create() {
    create_->add_flag("--full", creating_.is_full, "Everything, so that it needs no earlier point");
    create_
        ->add_option("--rate-mb", rate_mb_, "MB a second read from the cluster (8); 0 = no bound")
        ->check(CLI::Range(0.0, 1e6));
    create_->add_option("--file-mb", file_mb_, "MB read for each file, before compression (64)")
        ->check(CLI::Range(0.01, 1024.0));
    create_
        ->add_option("--lease", lease_seconds_,
                     "Seconds for which the cluster keeps the moment for a broken-off backup (600)")
        ->check(CLI::Range(5, 86'400));
    create_
        ->add_option("--patience", patience_seconds_,
                     "Seconds for which a cluster that does not serve is asked again (60)")
        ->check(CLI::Range(0, 86'400));
    create_->add_flag("--any-clocks", takes_any_clocks_,
                      "Also when a shard's clock is far ahead; history then has a gap that long");
    create_->add_flag("--skip-absent", skips_absent_,
                      "Read leaderless keyspaces without members that are away, and their writes");
    create_->footer(
        "The first point has everything, later ones what has changed. After a break the same\n"
        "command goes on where it was, through any node. Leaderless keyspaces have no one moment:\n"
        "they are read from all members, with every write that was acknowledged before.\n"
        "Exit codes: 0 done, 1 failed or refused, 2 wrong flags, 3 no server answered.\n"
        "Example: ostraka backup create /backups/shop --endpoint 10.0.0.1:6379");
  }

  void declare_restore() {
    restore_->add_option(
        "--http", http_,
        "HTTP address or URL of any node; needed to make keyspaces and set history");
    add_http_password_flags(*restore_, restoring_.http.password);
    restore_->add_option("--at", at_,
                         "As of this time, where history was kept: 2026-03-01T14:30:00Z, or "
                         "milliseconds since 1970. Not of leaderless keyspaces");
    restore_->add_option("--keyspace", restoring_.wish.keyspaces, "Only these keyspaces")
        ->delimiter(',')
        ->allow_extra_args(false);
    restore_->add_option("--db", restoring_.wish.databases, "Only these databases")
        ->delimiter(',')
        ->allow_extra_args(false);
    restore_
        ->add_option("--spool", restoring_.spool,
                     "Folder with room for the largest value (TMPDIR, or /tmp)")
        ->check(CLI::ExistingDirectory);
    restore_->footer(
        "The files are verified before anything is written. With --keyspace or --db only those\n"
        "have to be empty, and functions and scripts are left out. After a break the same command\n"
        "goes on where it was. Keys whose deadline has passed since do not come back.\n"
        "Exit codes: 0 done, 1 failed or refused, 2 wrong flags or time, 3 no server answered.\n"
        "Examples:\n"
        "  ostraka backup restore /backups/shop --endpoint 10.0.1.1:6379 --http 10.0.1.1:8379\n"
        "  ostraka backup restore /backups/shop --db 0 --at 2026-03-01T14:30:00Z");
  }

  int read_restore_flags() {
    if (!http_.empty()) {
      const auto listed = client::parse_endpoints(http_, client::PortKind::http, "--http");
      if (!listed.has_value() || listed->size() > 1) {
        complain(listed.has_value() ? "--http takes one address" : listed.error().context);
        return kExitUsage;
      }
      http_endpoint_ = listed->front();
    }
    if (const char* const folder = std::getenv("TMPDIR"); restoring_.spool.empty()) {
      restoring_.spool = folder != nullptr ? folder : "/tmp";
    }
    if (!at_.has_value()) {
      return kExitOk;
    }
    const auto time = codec::parse_time(*at_, base::WallTime::from_milliseconds(client::now_ms()));
    if (!time.has_value()) {
      complain(fmt::format("--at '{}' is no time: give {}", *at_, codec::kTimeForms));
      return kExitUsage;
    }
    restoring_.wish.at_ms = time->as_milliseconds();
    return kExitOk;
  }

  // What is not given for the HTTP port is as for the Redis port.
  int choose_http() {
    RestoreHttp& http = restoring_.http;
    const auto tls =
        server_.tls().load(http_endpoint_.uses_tls.value_or(server_.server().tls != nullptr));
    if (!tls.has_value()) {
      complain(tls.error().context);
      return kExitUsage;
    }
    http.address = http_endpoint_.address;
    http.tls = *tls;
    for (const std::string& password : {http_endpoint_.password, server_.server().password}) {
      http.password = http.password.empty() ? password : http.password;
    }
    return kExitOk;
  }

  // A wrong address is told at once, not after all patience.
  int reach() {
    const int code = server_.load();
    client::RedisClient client;
    return code == kExitOk ? server_.connect(client) : code;
  }

  [[nodiscard]] BackupClient::Options client_options() const {
    return {.patience = std::chrono::seconds(patience_seconds_),
            .lease_ms = std::int64_t{lease_seconds_} * 1000,
            .takes_any_clocks = takes_any_clocks_,
            .skips_absent = skips_absent_};
  }

  int create() {
    if (const int code = reach(); code != kExitOk) {
      return code;
    }
    const auto files = file::open_file_system(path_);
    if (!files.has_value()) {
      complain(files.error().context);
      return kExitUsage;
    }
    if (const base::Status locked = (*files)->lock(); !locked.has_value()) {
      complain(locked.error().code == base::ErrorCode::busy
                   ? fmt::format("{} is locked: another backup is being made into it", path_)
                   : locked.error().context);
      return kExitFailed;
    }
    creating_.file_bytes = static_cast<std::uint64_t>(file_mb_ * kBytesOfMb);
    creating_.lease_ms = client_options().lease_ms;
    BackupClient client(server_.server(), client_options(), progress_);
    BackupWatcher watcher(progress_, rate_mb_);
    const auto point = backup::create(**files, client, watcher, creating_);
    progress_.end();
    if (point.has_value()) {
      for (const backup::Part& part : point->parts) {
        warn_of_absent(part);
      }
      fmt::print("{}\n", describe_point(*point));
      return kExitOk;
    }
    return refuse_creation(point.error());
  }

  [[nodiscard]] int refuse_creation(const base::Error& error) const {
    if (error.code == base::ErrorCode::no_quorum) {
      // A member that is there, and cannot give what it has, is not absent.
      const char* const way_out =
          !error.context.contains("away: ")
              ? "; or with --skip-absent when they are stopped, without what only they have"
          : skips_absent_ ? ""
                          : "; with --skip-absent at once, without what only they have";
      complain(error.context +
               ". The same command goes on with this backup when they are back or removed" +
               way_out);
      return kExitFailed;
    }
    if (error.code == base::ErrorCode::connection_refused) {
      complain(error.context + "; the same command goes on with this backup, through any node");
      return kExitUnreachable;
    }
    if (error.code == base::ErrorCode::clocks_differ) {
      complain(error.context +
               "; run a time service on every node. --any-clocks makes the backup all the same, "
               "but for that long no read or restore at a time has what is written behind it");
      return kExitFailed;
    }
    complain(error.code == base::ErrorCode::corruption
                 ? error.context + "; --full makes a point that needs no earlier one"
                 : error.context);
    return kExitFailed;
  }

  std::string path_;
  RedisFlags server_;
  console::Progress progress_;
  backup::CreateOptions creating_;
  RestoreOptions restoring_;
  std::string http_;
  client::ListedEndpoint http_endpoint_;
  std::optional<std::string> at_;
  double rate_mb_ = 8;
  double file_mb_ = 64;
  int lease_seconds_ = 600;
  int patience_seconds_ = 60;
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
