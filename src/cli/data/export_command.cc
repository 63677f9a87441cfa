// The subcommand `export`: writes the keys of a cluster to an RDB file.
#include "cli/commands.h"
#include "cli/data/omitted_keyspaces.h"
#include "cli/flags/redis_flags.h"
#include "console/progress.h"
#include "migrate/dump/dump_file.h"
#include "migrate/dump/dump_keys.h"
#include "rdb/file.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <filesystem>
#include <string>

namespace ostraka::cli {

namespace {

class ExportCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("export", "Export all keys to a Redis RDB file");
    app->add_option("file", path_, "Output file, such as dump.rdb")->required();
    server_.declare(*app);
    app->add_flag("--force", forces_, "Overwrite the file if it exists");
    app->add_option("--target", target_,
                    "Server that will read the file: 'old' (Redis before 8.8, Valkey before 9.1) "
                    "or 'new'. Required only for streams with fields of certain lengths")
        ->check(CLI::IsMember({"old", "new"}));
    app->footer(
        "Exports databases 0 to 15 and the function libraries in the Redis 7.0 format. The export\n"
        "is not a snapshot: clients keep running, and each key has the value that it had when it\n"
        "was read. The export fails if it finds fewer keys than the server counts.\n"
        "Exit codes: 0 success, 1 failed, 2 invalid flags, 3 server unreachable.\n"
        "Example: ostraka export dump.rdb --endpoint 10.0.0.1:6379");
    return app;
  }

  int run() override {
    int code = server_.load();
    if (code != kExitOk) {
      return code;
    }
    std::error_code unused;
    if (!forces_ && std::filesystem::exists(path_, unused)) {
      print_error(fmt::format("{} already exists: use --force to overwrite it", path_));
      return kExitUsage;
    }
    client::RedisClient client;
    code = server_.connect(client);
    if (code != kExitOk) {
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

 private:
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

  std::string path_;
  std::string target_;
  RedisFlags server_;
  bool forces_ = false;
};

}  // namespace

std::unique_ptr<Command> make_export_command() { return std::make_unique<ExportCommand>(); }

}  // namespace ostraka::cli
