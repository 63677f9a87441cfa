// The subcommand `export`: writes the keys of a cluster to an RDB file, or to JSON lines.
#include "cli/commands.h"
#include "cli/data/omitted_keyspaces.h"
#include "cli/flags/number_validators.h"
#include "cli/flags/redis_flags.h"
#include "cli/migrate/dump/dump_file.h"
#include "cli/migrate/dump/dump_keys.h"
#include "cli/scan/jsonl_export.h"
#include "cli/terminal/progress.h"
#include "codec/rdb/file.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

namespace ostraka::cli {

namespace {

class ExportCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app =
        root.add_subcommand("export", "Export keys to a Redis RDB file or to JSON lines");
    app_ = app;
    app->add_option("file", path_,
                    "Output file, such as dump.rdb; for jsonl, the directory to create")
        ->required();
    server_.declare(*app);
    app->add_flag("--force", forces_, "Overwrite the file if it exists");
    app->add_option("--target", target_,
                    "Server that will read the file: 'old' (Redis before 8.8, Valkey before 9.1) "
                    "or 'new'. Required only for streams with fields of certain lengths")
        ->check(CLI::IsMember({"old", "new"}));
    app->add_option("--format", format_, "rdb (default) or jsonl")
        ->check(CLI::IsMember({"rdb", "jsonl"}));
    app->add_option("--db", database_, "For jsonl: database or keyspace number (default: 0)")
        ->check(non_negative_number());
    app->add_option("--parallel", parts_, "For jsonl: files to write at once (default: 4)")
        ->check(CLI::Range(std::size_t{1}, kExportThreadsMax));
    app->add_option("--lease", lease_,
                    "For jsonl: how long the cluster retains the snapshot after losing contact "
                    "with this command (default: 10m)");
    app->add_option("--wait-timeout", wait_seconds_,
                    "For jsonl: seconds to wait for the cluster (default: 60)")
        ->check(non_negative_number());
    app->footer(
        "rdb: exports databases 0 to 15 and the function libraries in the Redis 7.0 format. This\n"
        "is not a snapshot: clients keep running, and each key has the value that it had when it\n"
        "was read. The export fails if it finds fewer keys than the server counts.\n"
        "jsonl: exports one keyspace of any kind as of one timestamp, while clients keep running.\n"
        "A leaderless keyspace has no common timestamp. The directory appears only when the\n"
        "export is complete. With several endpoints, the export survives the loss of a node.\n"
        "Exit codes: 0 success, 1 failed, 2 invalid flags, 3 server unreachable.\n"
        "Examples:\n  ostraka export dump.rdb --endpoint 10.0.0.1:6379\n"
        "  ostraka export orders --format jsonl --db 17 --parallel 8");
    return app;
  }

  int run() override {
    const bool is_jsonl = format_ == "jsonl";
    const std::vector<std::string> of_rdb{"--force", "--target"};
    const std::vector<std::string> of_jsonl{"--db", "--parallel", "--lease", "--wait-timeout"};
    for (const std::string& flag : is_jsonl ? of_rdb : of_jsonl) {
      if (app_->count(flag) > 0) {
        print_error(fmt::format("{} requires --format {}", flag, is_jsonl ? "rdb" : "jsonl"));
        return kExitUsage;
      }
    }
    if (const int code = server_.load(); code != kExitOk) {
      return code;
    }
    return is_jsonl ? run_jsonl() : run_rdb();
  }

 private:
  int run_jsonl() {
    const auto lease_ms = parse_scan_lease("--lease", lease_, 1000);
    if (!lease_ms.has_value()) {
      print_error(lease_ms.error().context);
      return kExitUsage;
    }
    // Reports a wrong address or password at once, instead of after the wait timeout.
    client::RedisClient client;
    if (const int code = server_.connect(client); code != kExitOk) {
      return code;
    }
    return export_json_lines({.cluster = {.servers = server_.servers(),
                                          .wait_timeout = std::chrono::seconds(wait_seconds_)},
                              .database = database_,
                              .parts = parts_,
                              .lease_ms = *lease_ms},
                             path_);
  }

  int run_rdb() {
    std::error_code unused;
    if (!forces_ && std::filesystem::exists(path_, unused)) {
      print_error(fmt::format("{} already exists: use --force to overwrite it", path_));
      return kExitUsage;
    }
    client::RedisClient client;
    if (const int code = server_.connect(client); code != kExitOk) {
      return code;
    }
    client.set_limit(base::Duration::seconds(30));
    const base::Result<migrate::CopiedKeys> copied = write(client);
    if (!copied.has_value()) {
      print_error(fmt::format("no file was written: {}", copied.error().context));
      return kExitFailed;
    }
    fmt::print("{}: {} keys, function libraries: {}\n", path_, copied->keys, copied->libraries);
    warn_of_etcd_keyspaces(server_.server(), "export");
    if (copied->timed_hashes != 0) {
      fmt::print("hashes with field TTLs: {}; this file requires Redis 7.4 or later\n",
                 copied->timed_hashes);
    }
    return kExitOk;
  }

  base::Result<migrate::CopiedKeys> write(client::RedisClient& client) {
    OSTRAKA_ASSIGN(migrate::DumpFile file, migrate::DumpFile::make(path_));
    rdb::FileWriter writer([&file](base::ByteView bytes) { return file.write(bytes); });
    console::Progress progress;
    migrate::CopyOptions options{.purpose = migrate::CopyPurpose::export_file};
    if (!target_.empty()) {
      options.back_length = target_ == "new" ? rdb::BackLength::minimal : rdb::BackLength::padded;
    }
    const base::Result<migrate::CopiedKeys> copied =
        migrate::copy_keys(client, writer, options, [&progress](const migrate::CopiedKeys& so_far) {
          if (progress.is_due()) {
            progress.show(fmt::format("{} keys", so_far.keys));
          }
        });
    progress.end();
    if (copied.has_value()) {
      OSTRAKA_TRY(writer.finish());
      OSTRAKA_TRY(file.keep());
    }
    return copied;
  }

  const CLI::App* app_ = nullptr;
  std::string path_;
  std::string format_ = "rdb";
  std::uint32_t database_ = 0;
  std::size_t parts_ = 4;
  std::string lease_ = "10m";
  std::uint32_t wait_seconds_ = 60;
  std::string target_;
  RedisFlags server_;
  bool forces_ = false;
};

}  // namespace

std::unique_ptr<Command> make_export_command() { return std::make_unique<ExportCommand>(); }

}  // namespace ostraka::cli
