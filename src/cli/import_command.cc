// import: the keys of a Redis, from its file or from itself, into a cluster.
#include "cli/commands.h"
#include "cli/internal/deadline_release.h"
#include "cli/internal/dump_file.h"
#include "cli/internal/dump_keys.h"
#include "cli/internal/following.h"
#include "cli/internal/key_loader.h"
#include "cli/internal/progress.h"
#include "cli/internal/redis_flags.h"
#include "cli/internal/redis_server.h"
#include "cli/internal/refusals.h"
#include "cli/internal/replication_source.h"
#include "cli/internal/tls_flags.h"
#include "rdb/file.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <set>
#include <string>
#include <utility>

namespace ostraka::cli {

namespace {

constexpr HeldDeadlines kAllKindsHeld = {.of_keys = true, .of_fields = true};

// What a dump has in it.
struct Survey {
  std::uint64_t keys = 0;
  std::uint64_t expired = 0;
  std::uint64_t libraries = 0;
  std::set<std::uint64_t> databases;
  std::uint64_t database_of_commands = 0;
};

class ImportCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("import", "Copy the keys of a Redis into the cluster");
    CLI::Option* source = app->add_option(
        "source", source_, "A file dump.rdb, or redis[s]://[[USER]:PASSWORD@]HOST:PORT");
    target_.declare(*app);
    source_tls_.declare(*app);
    app->add_flag("--replace", replaces_,
                  "Databases may have keys already: those of the same name are replaced");
    app->add_flag("--follow", follows_,
                  "Go on behind a running Redis with all that it writes, until Ctrl-C");
    app->add_flag("--finish", finishes_,
                  "Without a source: release the deadlines that a broken-off --follow held back")
        ->excludes(source);
    app->add_option("--spool", spool_,
                    "Folder with room for the dump of a running Redis (TMPDIR, or /tmp)");
    app->footer(
        "The source is read to its end before anything is written. A running Redis gives its keys\n"
        "as they are at one moment when it takes replicas from this user, else each as it is when\n"
        "its turn comes. Its password may stand in OSTRAKA_SOURCE_PASSWORD instead.\n"
        "With --follow only the source lets keys expire, until the command has ended.\n"
        "Exit codes: 0 done, 1 not or not all, 2 wrong flags or input, 3 no server answered.\n"
        "Examples:\n  ostraka import /var/lib/redis/dump.rdb\n"
        "  ostraka import redis://10.0.0.7:6379 --endpoint 10.0.0.1:6379 --follow");
    return app;
  }

  int run() override {
    if (const int code = target_.load(); code != kExitOk) {
      return code;
    }
    if (finishes_) {
      RedisClient client;
      const int code = target_.connect(client);
      return code == kExitOk ? release(kAllKindsHeld) : code;
    }
    if (source_.empty()) {
      complain("source is required: a file dump.rdb, or redis://HOST:PORT");
      return kExitUsage;
    }
    DumpFile file;
    if (const int code = open(file); code != kExitOk) {
      return code;
    }
    const auto dump = file.map();
    if (!dump.has_value()) {
      complain(dump.error().context);
      return kExitUsage;
    }
    Survey survey;
    if (const base::Status checked = check(*dump, survey); !checked.has_value()) {
      complain(fmt::format("{}: {}; nothing was written", source_, checked.error().context));
      return kExitUsage;
    }
    if (const int code = look_at_target(survey); code != kExitOk) {
      return code;
    }
    bool lacks_some = false;
    const int code = follows_ ? load_and_follow(*dump, survey, lacks_some)
                              : load(*dump, survey, nullptr, lacks_some);
    return code == kExitOk && lacks_some ? kExitFailed : code;
  }

 private:
  // However it ends, deadlines are released: they are then those that the source had where its
  // commands end, as on a replica that takes over.
  int load_and_follow(base::ByteView dump, const Survey& survey, bool& lacks_some) {
    Following::catch_signals();
    complain(std::string(kHowToRelease));
    if (const base::Status told = announce_holding(target_.server()); !told.has_value()) {
      complain(told.error().context + "; nothing was written");
      return kExitFailed;
    }
    HeldDeadlines held = finds_unfinished_ ? kAllKindsHeld : HeldDeadlines();
    int code = load(dump, survey, &held, lacks_some);
    std::fflush(stdout);
    if (code == kExitOk) {
      code = following_.run(target_.server(), source_, survey.database_of_commands, held);
      std::fflush(stdout);
    }
    const int released = release(held);
    return code == kExitOk ? released : code;
  }

  int release(HeldDeadlines held) const {
    const auto released = release_deadlines(target_.server(), held);
    if (!released.has_value()) {
      complain(fmt::format("{}; keys do not expire until 'ostraka import --finish' has run",
                           released.error().context));
      return kExitFailed;
    }
    fmt::print("released: {} deadlines\n", *released);
    return kExitOk;
  }

  // A source that is followed may have renewed it since, and says so when it has not.
  bool has_expired(const rdb::Piece& piece) const {
    return !follows_ && piece.expires_ms.has_value() && *piece.expires_ms <= now_ms();
  }

  base::Result<RedisServer> source_server() const {
    OSTRAKA_ASSIGN(RedisServer server, parse_redis_url(source_));
    if (const char* password = std::getenv("OSTRAKA_SOURCE_PASSWORD");
        password != nullptr && server.password.empty()) {
      server.password = password;
    }
    if (asks_for_tls(source_)) {
      server.tls = target_.server().tls;
      if (server.tls == nullptr || source_tls_.is_given()) {
        OSTRAKA_ASSIGN(server.tls, source_tls_.load());
      }
    } else if (source_tls_.is_given()) {
      // Else the password would go in the clear for whoever thinks that it does not.
      return base::fail(base::ErrorCode::invalid_argument,
                        "--source-cacert and --source-cert need a source rediss://HOST:PORT");
    }
    return server;
  }

  int open(DumpFile& file) {
    if (source_.find("://") == std::string::npos) {
      if (follows_) {
        complain("--follow needs a running Redis: redis://HOST:PORT");
        return kExitUsage;
      }
      auto opened = DumpFile::open(source_);
      if (!opened.has_value()) {
        complain(opened.error().context);
        return kExitUsage;
      }
      file = *std::move(opened);
      return kExitOk;
    }
    auto server = source_server();
    if (!server.has_value()) {
      complain(server.error().context);
      return kExitUsage;
    }
    source_ = server->address;  // without the password
    if (const char* const folder = std::getenv("TMPDIR"); spool_.empty()) {
      spool_ = folder != nullptr ? folder : "/tmp";
    }
    auto made = DumpFile::make_temporary(spool_);
    if (!made.has_value()) {
      complain(made.error().context);
      return kExitFailed;
    }
    file = *std::move(made);
    const base::Status fetched = fetch(*server, file);
    if (!fetched.has_value()) {
      complain(fmt::format("{}: {}", source_, fetched.error().context));
      return fetched.error().code == base::ErrorCode::connection_refused ? kExitUnreachable
                                                                         : kExitFailed;
    }
    return kExitOk;
  }

  base::Status fetch(const RedisServer& server, DumpFile& file) {
    Progress progress;
    const auto write = [&file](base::ByteView bytes) { return file.write(bytes); };
    auto source = std::make_unique<ReplicationSource>();
    const base::Status begun = source->begin(server);
    if (begun.has_value()) {
      OSTRAKA_TRY(source->receive(write, [&](std::uint64_t bytes, std::uint64_t of) {
        if (progress.is_due()) {
          progress.show(fmt::format("{} MB of {} MB received", bytes >> 20U, of >> 20U));
        }
      }));
      return follows_ ? following_.begin(std::move(source), spool_) : base::Status();
    }
    if (begun.error().code != base::ErrorCode::unsupported) {
      return begun;
    }
    if (follows_) {
      return base::fail(base::ErrorCode::unsupported,
                        "it takes no replica, so it cannot be followed: " + begun.error().context);
    }
    complain(
        fmt::format("{} does not take a replica ({}): its keys are read one by one, each as "
                    "it is then",
                    source_, begun.error().context));
    OSTRAKA_ASSIGN(RedisClient client, server.connect(base::Duration::seconds(60)));
    rdb::FileWriter writer(write);
    OSTRAKA_TRY(
        copy_keys(client, writer, CopiedDatabases::all, [&progress](const CopiedKeys& copied) {
          if (progress.is_due()) {
            progress.show(fmt::format("{} keys read", copied.keys));
          }
        }));
    return writer.finish();
  }

  base::Status check(base::ByteView dump, Survey& survey) const {
    Progress progress;
    rdb::FileReader reader(dump, /*compares=*/true);
    for (;;) {
      OSTRAKA_ASSIGN(const auto piece, reader.next());
      if (!piece.has_value()) {
        survey.database_of_commands = reader.database_of_commands();
        return {};
      }
      if (piece->kind == rdb::Piece::Kind::library) {
        ++survey.libraries;
      } else if (has_expired(*piece)) {
        ++survey.expired;
      } else {
        ++survey.keys;
        survey.databases.insert(piece->database);
      }
      if (progress.is_due()) {
        progress.show(fmt::format("{} % checked", reader.offset() * 100 / dump.size()));
      }
    }
  }

  // Databases that are there and, unless --replace, have no key.
  int look_at_target(const Survey& survey) {
    RedisClient client;
    if (const int code = target_.connect(client); code != kExitOk) {
      return code;
    }
    client.set_limit(base::Duration::seconds(8));
    const auto place = client.call({"EXISTS", kPlaceKey});
    if (!place.has_value()) {
      target_.complain(place.error());
      return kExitUnreachable;
    }
    finds_unfinished_ = place->is_error() || place->integer != 0;  // in doubt, look at all keys
    if (place->integer != 0) {
      complain(fmt::format("an earlier --follow has not ended: {}", kHowToRelease));
    }
    for (const std::uint64_t database : survey.databases) {
      auto reply = client.call({"SELECT", std::to_string(database)});
      if (reply.has_value() && !reply->is_error()) {
        reply = client.call({"RANDOMKEY"});
      }
      if (!reply.has_value()) {
        target_.complain(reply.error());
        return kExitUnreachable;
      }
      if (reply->is_error()) {
        complain(fmt::format("database {}: {}; nothing was written", database, reply->text));
        return kExitFailed;
      }
      if (reply->kind != Reply::Kind::nil && !replaces_) {
        complain(
            fmt::format("database {} has keys already, such as '{}': with --replace those of "
                        "the same name are replaced, and the others stay",
                        database, reply->text));
        return kExitFailed;
      }
    }
    return kExitOk;
  }

  int load(base::ByteView dump, const Survey& survey, HeldDeadlines* held, bool& lacks_some) const {
    Progress progress;
    Refusals refusals(progress);
    KeyLoader loader(
        target_.server(), held,
        [&refusals](const std::string& key, const std::string& reason) {
          refusals.add(key, reason);
        },
        [&progress](const std::string& problem) {
          if (progress.is_due()) {
            progress.show("waiting for the cluster: " + problem);
          }
        });
    rdb::FileReader reader(dump, /*compares=*/false);
    std::uint64_t keys = 0;
    base::Status status;
    while (status.has_value()) {
      const auto piece = reader.next();
      if (!piece.has_value() || !piece->has_value()) {
        status = piece.has_value() ? loader.finish() : std::unexpected(piece.error());
        break;
      }
      if (Following::is_end_asked_for()) {
        status = base::fail(base::ErrorCode::cancelled, "asked to end");
        break;
      }
      if (has_expired(**piece)) {
        continue;
      }
      status = loader.add(**piece);
      keys += (*piece)->kind == rdb::Piece::Kind::key ? 1 : 0;
      if (progress.is_due()) {
        progress.show(fmt::format("{} of {} keys, {} %", keys, survey.keys,
                                  reader.offset() * 100 / dump.size()));
      }
    }
    progress.end();
    if (!status.has_value()) {
      complain(fmt::format("{} of {} keys were sent, then: {}; begin again with --replace", keys,
                           survey.keys, status.error().context));
      return kExitFailed;
    }
    fmt::print("imported: {} keys, databases: {}, libraries of functions: {}, expired before: {}\n",
               keys, survey.databases.size(), survey.libraries, survey.expired);
    lacks_some = refusals.count() > 0;
    if (lacks_some) {
      complain(fmt::format("{} of them were not taken", refusals.count()));
    }
    return kExitOk;
  }

  std::string source_;
  SourceTlsFlags source_tls_;
  RedisFlags target_;
  bool replaces_ = false;
  bool follows_ = false;
  bool finishes_ = false;
  bool finds_unfinished_ = false;  // kPlaceKey, of an earlier run
  std::string spool_;
  Following following_;
};

}  // namespace

std::unique_ptr<Command> make_import_command() { return std::make_unique<ImportCommand>(); }

}  // namespace ostraka::cli
