// The subcommand `import`: copies keys into a cluster from Redis files, Redis or etcd.
#include "cli/client/redis_server.h"
#include "cli/commands.h"
#include "cli/data/load_endpoints.h"
#include "cli/data/omitted_keyspaces.h"
#include "cli/etcd_import/import_etcd.h"
#include "cli/flags/number_validators.h"
#include "cli/flags/redis_flags.h"
#include "cli/flags/tls_flags.h"
#include "cli/migrate/expiry/expiry_release.h"
#include "cli/migrate/follow/aof_replay.h"
#include "cli/migrate/follow/live_import.h"
#include "cli/migrate/load/key_loader.h"
#include "cli/migrate/load/rejections.h"
#include "cli/migrate/source/file_source.h"
#include "cli/migrate/source/member_ttls.h"
#include "cli/migrate/source/redis_cluster.h"
#include "cli/migrate/source/server_source.h"
#include "cli/migrate/source/survey.h"
#include "cli/terminal/printable.h"
#include "cli/terminal/progress.h"
#include "codec/rdb/file.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <initializer_list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

namespace ostraka::cli {

namespace {

class ImportCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("import", "Import keys from Redis or etcd");
    CLI::Option* source = app->add_option(
        "source", source_,
        "An RDB file, an append-only file or its directory, an etcd snapshot, "
        "redis[s]://[[USER]:PASSWORD@]HOST:PORT, or etcd[s]://[USER[:PASSWORD]@]HOST:PORT");
    target_.declare(*app);
    endpoints_.declare(*app);
    source_tls_.declare(*app);
    app->add_option("--db", databases_.only,
                    "Import database 0 of the source into this database or keyspace number")
        ->check(non_negative_number());
    declare_etcd_flags(*app);
    app->add_flag("--replace", replaces_,
                  "Allow non-empty target databases and overwrite keys with the same name");
    app->add_flag(
        "--follow", follows_,
        "After the initial load, keep replicating writes from the running source until Ctrl-C");
    app->add_flag("--one-node", takes_one_node_,
                  "Import only the named server of a Redis Cluster instead of all masters");
    app->add_flag("--key-by-key", is_key_by_key_,
                  "Read a Redis without a snapshot; stop its writers first");
    app->add_flag("--skip-module-values", skips_module_values_,
                  "Import a Redis source without the keys and the auxiliary data of modules");
    app->add_flag("--skip-member-ttls", skips_member_ttls_,
                  "Import KeyDB's sets and sorted sets without the TTLs of their members");
    app->add_flag("--finish", finishes_,
                  "Release the TTLs that an interrupted --follow deferred; takes no source")
        ->excludes(source);
    app->add_option(
        "--spool", spool_,
        "Temporary directory with space for the dump of a running Redis (default: TMPDIR or /tmp)");
    app->footer(
        "The whole source is validated before anything is written. A running Redis provides a\n"
        "consistent snapshot if this user may replicate from it; otherwise the import needs\n"
        "--key-by-key. The source password can also be set in OSTRAKA_SOURCE_PASSWORD.\n"
        "With --follow, only the source expires keys until the command ends. Keep the\n"
        "source running until then: its replication offset proves that no write is missing.\n"
        "An etcd is copied with its revisions and leases. The keyspace refuses clients until the\n"
        "copy is complete; with --follow, stop etcd's clients and then press Ctrl-C. Copied users\n"
        "have no passwords, except the user in the URL, and root from OSTRAKA_ETCD_ROOT_PASSWORD.\n"
        "Exit codes: 0 success, 1 failed or incomplete, 2 invalid flags or input, 3 server "
        "unreachable.\n"
        "Examples:\n"
        "  ostraka import /var/lib/redis/dump.rdb\n"
        "  ostraka import /var/lib/redis/appendonlydir\n"
        "  ostraka import redis://10.0.0.7:6379 --endpoint 10.0.0.1:6379 --follow\n"
        "  ostraka import etcd://10.0.0.7:2379 --endpoint 10.0.0.1:6379 --follow\n"
        "  ostraka import snapshot.db --keyspace k8s");
    return app;
  }

  int run() override {
    if (const int code = target_.load(); code != kExitOk) {
      return code;
    }
    if (is_target_read_only()) {
      print_error(
          "the target cluster is not a primary, so it accepts no writes: import into the primary, "
          "and see 'ostraka standby status'; nothing was written");
      return kExitFailed;
    }
    // With a flag for etcd, a damaged snapshot gets the error of etcd's reader.
    const bool has_etcd_flags = !etcd_.keyspace.empty() || etcd_.copies_users.has_value();
    if (is_etcd_source(source_) ||
        (has_etcd_flags && !source_.empty() && !source_.contains("://"))) {
      return run_for_etcd();
    }
    if (has_etcd_flags) {
      print_error("--keyspace, --users and --no-users require an etcd source; for Redis, use --db");
      return kExitUsage;
    }
    if (finishes_) {
      client::RedisClient client;
      const int code = target_.connect(client);
      return code == kExitOk ? release(held_expiries(/*of_all_kinds=*/true)) : code;
    }
    if (source_.empty()) {
      print_error("source is required: an RDB file, an append-only file, or redis://HOST:PORT");
      return kExitUsage;
    }
    if (const int code = source_.contains("://") ? fetch() : open_files(); code != kExitOk) {
      return code;
    }
    auto survey = migrate::survey_source(parts_, databases_);
    if (!survey.has_value()) {
      print_error(console::printable(survey.error().context) + "; nothing was written");
      return kExitUsage;
    }
    survey_ = *std::move(survey);
    if (!report_module_values() || !report_module_data() || !accepts_member_ttls()) {
      return kExitUsage;
    }
    if (const int code = inspect_target(); code != kExitOk) {
      return code;
    }
    if (const int code = endpoints_.choose(target_); code != kExitOk) {
      return code;
    }
    const int code = applies_commands() ? load_and_apply() : load(nullptr);
    return code == kExitOk && lacks_some_ ? kExitFailed : code;
  }

 private:
  void declare_etcd_flags(CLI::App& app) {
    app.add_option("--keyspace", etcd_.keyspace,
                   "The empty etcd keyspace that receives an etcd source (default: etcd)");
    app.add_option("--etcd-max-request-bytes", etcd_.request_bytes_max,
                   "The nodes' limit, which each key of an etcd source must fit (default: 1572864)")
        ->check(CLI::Range(1024, 16 << 20));
    app.add_flag("--skip-hash-check", etcd_.skips_hash_check,
                 "Accept an etcd file without a checksum, such as a copy of member/snap/db");
    app.add_flag_function(
        "--users,!--no-users", [this](std::int64_t count) { etcd_.copies_users = count > 0; },
        "Whether to copy etcd's users, roles and authentication setting (default: yes for a "
        "snapshot and with --follow)");
  }

  // Returns whether the import may go on.
  [[nodiscard]] bool report_module_values() const {
    std::uint64_t total = 0;
    std::vector<std::string> types;
    for (const auto& [type, count] : survey_.module_values) {
      total += count;
      types.push_back(fmt::format("{} of type {}", count, type));
    }
    if (total == 0) {
      return true;
    }
    const std::uint64_t unlisted = total - survey_.first_module_keys.size();
    print_error(fmt::format(
        "{}{} keys have the value of a module, which cannot be imported ({}):\n  {}{}",
        skips_module_values_ ? "warning: " : "", total, fmt::join(types, ", "),
        fmt::join(survey_.first_module_keys, "\n  "),
        unlisted > 0 ? fmt::format("\n  and {} more; SCAN with TYPE lists them", unlisted) : ""));
    print_error(skips_module_values_
                    ? "these keys are skipped"
                    : "nothing was written; --skip-module-values imports the other keys");
    return skips_module_values_;
  }

  // Likewise.
  [[nodiscard]] bool report_module_data() const {
    if (survey_.modules_with_data.empty()) {
      return true;
    }
    print_error(fmt::format(
        "{}the auxiliary data of modules, such as index definitions, cannot be imported ({}){}",
        skips_module_values_ ? "warning: " : "", fmt::join(survey_.modules_with_data, ", "),
        skips_module_values_ ? ""
                             : "; nothing was written. --skip-module-values imports the keys"));
    return skips_module_values_;
  }

  [[nodiscard]] bool accepts_member_ttls() const {
    if (survey_.with_member_ttls == 0 || skips_member_ttls_) {
      return true;
    }
    print_error(fmt::format(
        "{} keys, such as {}, have members with a TTL, which only the fields of a hash can have "
        "here; nothing was written. --skip-member-ttls imports those members without expiry",
        survey_.with_member_ttls, survey_.first_with_member_ttls));
    return false;
  }

  // Comes before the source is fetched, which may take long. If the target does not answer, or the
  // user may not run ROLE, the later steps report what goes wrong.
  [[nodiscard]] bool is_target_read_only() const {
    for (const client::RedisServer& server : target_.servers()) {
      if (auto client = server.connect(base::Duration::seconds(2)); client.has_value()) {
        const base::Result<client::Reply> role = client->call({"ROLE"});
        if (!role.has_value() || role->items.empty() || role->items.front().text != "slave") {
          return false;
        }
        // With --sentinel-roles, a primary's nodes report that role too, but take writes.
        const base::Result<client::Reply> info = client->call({"INFO", "replication"});
        return !info.has_value() || !info->text.contains("slave_read_only:0");
      }
    }
    return false;
  }

  int run_for_etcd() {
    if (databases_.only.has_value() || replaces_ || skips_module_values_ || takes_one_node_ ||
        endpoints_.uses_all() || !spool_.empty()) {
      print_error(
          "--all-endpoints, --db, --replace, --skip-module-values, --one-node and --spool do not "
          "apply to an etcd source");
      return kExitUsage;
    }
    etcd_.source = source_;
    etcd_.follows = follows_;
    return import_etcd(etcd_, source_tls_, target_);
  }

  // A later command may renew a key that has expired in the snapshot, so such keys are loaded too.
  [[nodiscard]] bool applies_commands() const { return follows_ || survey_.commands > 0; }

  [[nodiscard]] migrate::DeferredExpiries held_expiries(bool of_all_kinds) const {
    return {.of_keys = of_all_kinds, .of_fields = of_all_kinds, .databases = databases_};
  }

  [[nodiscard]] std::set<std::uint64_t> written_databases() const {
    std::set<std::uint64_t> all = applies_commands() ? survey_.databases : survey_.live_databases;
    all.insert(survey_.command_databases.begin(), survey_.command_databases.end());
    return all;
  }

  // Expiry times are restored even after a failure. They then match the source as of the last
  // applied command, as on a promoted replica.
  int load_and_apply() {
    migrate::LiveImport::catch_signals();
    migrate::LiveImport::catch_hangups();
    print_error(migrate::how_to_release(databases_));
    if (const base::Status told = migrate::announce_deferral(target_.server(), databases_);
        !told.has_value()) {
      print_error(told.error().context + "; nothing was written");
      return kExitFailed;
    }
    migrate::DeferredExpiries held = held_expiries(/*of_all_kinds=*/finds_unfinished_);
    int code = kExitFailed;
    try {
      const int loaded = load(&held);
      std::fflush(stdout);
      code = loaded != kExitOk ? loaded
             : follows_
                 ? follow(held)
                 : migrate::replay_commands(parts_, target_.server(), written_databases(), held);
      std::fflush(stdout);
    } catch (const std::system_error& failed) {  // thrown by fmt::print if the output is closed
      print_error(failed.what());
    }
    const int released = release(held);
    return code == kExitOk ? released : code;
  }

  int follow(migrate::DeferredExpiries& held) {
    const int code = following_.run(target_.server(), survey_.stream_databases, held);
    return code == kExitOk ? check_slots_stayed() : code;
  }

  [[nodiscard]] int check_slots_stayed() const {
    const base::Status same = migrate::confirm_topology(seed_, topology_);
    if (!same.has_value()) {
      print_error(fmt::format("{}: {}", seed_.address, same.error().context));
    }
    return same.has_value() ? kExitOk : kExitFailed;
  }

  int release(migrate::DeferredExpiries held) const {
    const auto released = migrate::release_expiries(target_.server(), held);
    if (!released.has_value()) {
      print_error(fmt::format("{}; keys do not expire until you run {}", released.error().context,
                              migrate::release_command(databases_)));
      return kExitFailed;
    }
    fmt::print("released: {} TTLs\n", *released);
    return kExitOk;
  }

  base::Result<client::RedisServer> source_server() const {
    OSTRAKA_ASSIGN(client::RedisServer server, client::parse_redis_url(source_));
    if (const char* password = std::getenv("OSTRAKA_SOURCE_PASSWORD");
        password != nullptr && server.password.empty()) {
      server.password = password;
    }
    if (client::asks_for_tls(source_)) {
      server.tls = target_.server().tls;
      if (server.tls == nullptr || source_tls_.is_given()) {
        OSTRAKA_ASSIGN(server.tls, source_tls_.load());
      }
    } else if (source_tls_.is_given()) {
      // Otherwise the password would be sent in plaintext while the user expects TLS.
      return base::fail(base::ErrorCode::invalid_argument,
                        "--source-cacert and --source-cert require a rediss://HOST:PORT source");
    }
    return server;
  }

  int open_files() {
    if (follows_) {
      print_error("--follow requires a running Redis: redis://HOST:PORT");
      return kExitUsage;
    }
    auto parts = migrate::open_source_files(source_);
    if (!parts.has_value()) {
      print_error(console::printable(parts.error().context));
      return kExitUsage;
    }
    parts_ = *std::move(parts);
    return kExitOk;
  }

  int fetch() {
    auto server = source_server();
    if (!server.has_value()) {
      print_error(server.error().context);
      return kExitUsage;
    }
    seed_ = *std::move(server);
    if (const char* const folder = std::getenv("TMPDIR"); spool_.empty()) {
      spool_ = folder != nullptr ? folder : "/tmp";
    }
    if (const base::Status fetched = fetch_from_masters(); !fetched.has_value()) {
      print_error(fetched.error().context);
      return fetched.error().code == base::ErrorCode::connection_refused ? kExitUnreachable
                                                                         : kExitFailed;
    }
    return check_slots_stayed();
  }

  base::Status fetch_from_masters() {
    // --db selects database 0 of the source.
    OSTRAKA_TRY(databases_.only.has_value() ? base::Status() : check_has_no_etcd_keyspace(seed_));
    auto topology = takes_one_node_ ? migrate::SourceTopology{.servers = {seed_}, .slot_map = {}}
                                    : migrate::discover_topology(seed_);
    if (!topology.has_value()) {
      return base::fail(topology.error().code, seed_.address + ": " + topology.error().context);
    }
    topology_ = *std::move(topology);
    if (topology_.servers.size() > 1) {
      print_error(fmt::format("{} belongs to a Redis Cluster: importing its {} masters",
                              seed_.address, topology_.servers.size()));
    }
    OSTRAKA_ASSIGN(parts_, migrate::fetch_dumps(topology_.servers, spool_,
                                                follows_ ? &following_ : nullptr, is_key_by_key_));
    return {};
  }

  // Checks that the target databases exist and, without --replace, are empty.
  int inspect_target() {
    client::RedisClient client;
    if (const int code = target_.connect(client); code != kExitOk) {
      return code;
    }
    client.set_limit(base::Duration::seconds(8));
    client::Reply reply;
    if (const int code =
            ask_in(client, databases_.marker_database(), {"EXISTS", migrate::kProgressKey}, reply);
        code != kExitOk) {
      return code;
    }
    finds_unfinished_ = reply.is_error() || reply.integer != 0;  // if in doubt, scan all keys
    if (reply.integer != 0) {
      print_error(
          fmt::format("an earlier import did not finish: {}", migrate::how_to_release(databases_)));
    }
    for (const std::uint64_t database : written_databases()) {
      if (const int code = ask_in(client, database, {"RANDOMKEY"}, reply); code != kExitOk) {
        return code;
      }
      if (reply.is_error()) {
        return refuse_database(database, reply);
      }
      // INCR or RPUSH would build on an existing key, and FLUSHDB would delete unrelated keys.
      if (reply.kind != client::Reply::Kind::nil && (!replaces_ || survey_.commands > 0)) {
        print_error(fmt::format(
            "database {} already has keys, such as '{}': {}", database,
            console::printable(reply.text),
            survey_.commands > 0
                ? "replaying an append-only file requires an empty database: empty it in the "
                  "cluster, or run BGREWRITEAOF on the source first and use --replace"
                : "use --replace to overwrite keys with the same name and keep the others"));
        return kExitFailed;
      }
    }
    return kExitOk;
  }

  // `reply` may be an error.
  int ask_in(client::RedisClient& client, std::uint64_t database,
             std::initializer_list<std::string_view> words, client::Reply& reply) const {
    auto answer = client.call({"SELECT", std::to_string(database)});
    if (answer.has_value() && answer->is_error()) {
      return refuse_database(database, *answer);
    }
    if (answer.has_value()) {
      answer = client.call(words);
    }
    if (!answer.has_value()) {
      target_.print_error(answer.error());
      return kExitUnreachable;
    }
    reply = *std::move(answer);
    return kExitOk;
  }

  static int refuse_database(std::uint64_t database, const client::Reply& error) {
    print_error(fmt::format("database {}: {}; nothing was written", database, error.text));
    return kExitFailed;
  }

  int load(migrate::DeferredExpiries* held) {
    console::Progress progress;
    migrate::Rejections refusals(progress);
    migrate::KeyLoader loader(
        endpoints_.servers(), migrate::KeyLoader::KeyOrder::arbitrary, held,
        {.on_refused = [&refusals](const std::string& key,
                                   const std::string& reason) { refusals.add(key, reason); },
         .on_waiting =
             [&progress](const std::string& problem) {
               if (progress.is_due()) {
                 progress.show("waiting for the cluster: " + problem);
               }
             }});
    base::Status status;
    for (const std::uint64_t database : written_databases()) {
      status = status.has_value() ? endpoints_.await_database(database) : status;
    }
    for (const migrate::SourcePart& part : parts_) {
      if (status.has_value() && part.has_snapshot) {
        status = load_snapshot(part.bytes, loader, progress);
      }
    }
    status = status.has_value() ? loader.finish() : status;
    progress.end();
    if (!status.has_value()) {
      print_error(fmt::format("failed after sending {} of {} keys: {}; {}", sent_,
                              survey_.keys - expired_, status.error().context,
                              survey_.commands > 0 ? "empty the target databases and import again"
                                                   : "import again with --replace"));
      return kExitFailed;
    }
    fmt::print("imported: {} keys, databases: {}, function libraries: {}, already expired: {}\n",
               sent_, written_databases().size(), survey_.libraries.size(), expired_);
    lacks_some_ = refusals.count() > 0;
    if (lacks_some_) {
      print_error(fmt::format("{} of them were rejected", refusals.count()));
    }
    return kExitOk;
  }

  base::Status load_snapshot(base::ByteView dump, migrate::KeyLoader& loader,
                             console::Progress& progress) {
    rdb::FileReader reader(dump, /*compares=*/false);
    reader.skip_module_values([](const rdb::FileItem&, const std::string&) {});  // already reported
    for (;;) {
      OSTRAKA_ASSIGN(std::optional<rdb::FileItem> piece, reader.next());
      if (!piece.has_value()) {
        return {};
      }
      if (migrate::LiveImport::is_stop_requested()) {
        return base::fail(base::ErrorCode::cancelled, "interrupted");
      }
      if (!applies_commands() && migrate::has_expired(*piece)) {
        ++expired_;
        continue;
      }
      const migrate::MemberTtls ttls = migrate::read_member_ttls(dump.substr(reader.offset()));
      const auto hash = ttls.empty() ? std::nullopt : migrate::with_field_ttls(*piece, ttls);
      if (hash.has_value()) {
        piece->form = static_cast<std::uint8_t>(hash->front());
        piece->value = base::ByteView(*hash).substr(1);
      }
      piece->database = databases_.only.value_or(piece->database);
      OSTRAKA_TRY(loader.add(*piece));
      sent_ += piece->kind == rdb::FileItem::Kind::key ? 1 : 0;
      if (progress.is_due()) {
        progress.show(
            fmt::format("{} of {} keys, {} %", sent_, survey_.keys - expired_,
                        (sent_ + expired_) * 100 / std::max<std::uint64_t>(survey_.keys, 1)));
      }
    }
  }

  std::string source_;
  EtcdImportOptions etcd_;
  SourceTlsFlags source_tls_;
  RedisFlags target_;
  LoadEndpoints endpoints_;
  migrate::TargetDatabases databases_;
  bool takes_one_node_ = false;
  bool is_key_by_key_ = false;
  bool replaces_ = false;
  bool skips_module_values_ = false;
  bool skips_member_ttls_ = false;
  bool follows_ = false;
  bool finishes_ = false;
  bool finds_unfinished_ = false;  // an earlier run left kProgressKey behind
  std::string spool_;
  client::RedisServer seed_;  // the source, if it is a server
  migrate::SourceTopology topology_;
  migrate::SourceParts parts_;
  migrate::Survey survey_;
  migrate::LiveImport following_;
  std::uint64_t sent_ = 0;
  std::uint64_t expired_ = 0;
  bool lacks_some_ = false;
};

}  // namespace

std::unique_ptr<Command> make_import_command() { return std::make_unique<ImportCommand>(); }

}  // namespace ostraka::cli
