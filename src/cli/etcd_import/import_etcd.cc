#include "cli/etcd_import/import_etcd.h"

#include "cli/backup/backup_client.h"
#include "cli/commands.h"
#include "cli/etcd_import/import_target.h"
#include "cli/etcd_import/running_source.h"
#include "cli/migrate/dump/dump_file.h"
#include "cli/terminal/printable.h"
#include "cli/terminal/progress.h"
#include "codec/etcd/snapshot/snapshot_reader.h"

#include <fmt/format.h>

#include <cstdlib>
#include <filesystem>
#include <functional>
#include <system_error>
#include <utility>

namespace ostraka::cli {
namespace {

base::Result<migrate::EtcdServer> parse_etcd_url(const std::string& url,
                                                 const SourceTlsFlags& source_tls) {
  // The user and the address are written as in a Redis URL, where a user needs a colon.
  std::string rest = url.substr(url.find("//") + 2);
  if (const std::size_t at = rest.rfind('@'); at != std::string::npos && rest.find(':') > at) {
    rest.insert(at, ":");
  }
  auto parsed = client::parse_redis_url("redis://" + rest);
  if (!parsed.has_value() || (parsed->user.empty() && !parsed->password.empty())) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "expected etcd[s]://[USER[:PASSWORD]@]HOST:PORT");
  }
  migrate::EtcdServer server{
      .address = parsed->address, .user = parsed->user, .password = parsed->password, .tls = {}};
  if (const char* password = std::getenv("OSTRAKA_SOURCE_PASSWORD");
      password != nullptr && server.password.empty()) {
    server.password = password;
  }
  if (url.starts_with("etcds://")) {
    OSTRAKA_ASSIGN(server.tls, source_tls.load());
  } else if (source_tls.is_given()) {
    // Otherwise the password would be sent in plaintext while the user expects TLS.
    return base::fail(base::ErrorCode::invalid_argument,
                      "--source-cacert and --source-cert require an etcds://HOST:PORT source");
  }
  return server;
}

int import_into_cluster(RedisFlags& cluster, const EtcdImportOptions& options,
                        const std::function<base::Status(EtcdImportTarget&)>& copy) {
  client::RedisClient probe;
  if (const int code = cluster.connect(probe); code != kExitOk) {
    return code;
  }
  console::Progress progress;
  BackupClient client(cluster.server(), {}, progress);
  EtcdImportTarget target(client, options, progress);
  base::Status imported = target.open();
  if (imported.has_value()) {
    imported = copy(target);
  }
  progress.end();
  if (imported.has_value()) {
    return kExitOk;
  }
  print_error(imported.error().context +
              (target.has_begun() ? "; the import is incomplete, and the keyspace refuses "
                                    "clients until an import succeeds"
                                  : "; nothing was imported"));
  return imported.error().code == base::ErrorCode::connection_refused ? kExitUnreachable
                                                                      : kExitFailed;
}

base::Status copy_snapshot(const etcd::SnapshotReader& snapshot, bool copies_users,
                           EtcdImportTarget& target) {
  std::uint64_t key_count = 0;
  OSTRAKA_TRY(snapshot.for_each_key([&](const etcd::KeyValue& kv) {
    ++key_count;
    return target.check_size(kv);
  }));
  const etcd::UsersAndRoles auth = copies_users ? snapshot.auth() : etcd::UsersAndRoles();
  OSTRAKA_TRY(target.begin(auth, key_count, snapshot.revision()));
  OSTRAKA_TRY(target.add_leases(snapshot.leases()));
  OSTRAKA_TRY(snapshot.for_each_key([&](etcd::KeyValue kv) { return target.add(std::move(kv)); }));
  // Nobody knows how far the source went on after the snapshot.
  return target.finish({.revision = snapshot.revision(),
                        .term = snapshot.term(),
                        .later_revision = snapshot.revision(),
                        .auth = auth,
                        .omits_users = !copies_users && !snapshot.auth().is_empty()});
}

int import_snapshot(const EtcdImportOptions& options, RedisFlags& cluster) {
  if (options.follows) {
    print_error("--follow requires a running etcd: etcd://HOST:PORT");
    return kExitUsage;
  }
  auto file = migrate::DumpFile::open(options.source);
  const auto bytes = file.has_value() ? file->map() : std::unexpected(file.error());
  if (!bytes.has_value()) {
    print_error(console::printable(bytes.error().context));
    return kExitUsage;
  }
  const auto snapshot = etcd::SnapshotReader::open(*bytes);
  if (!snapshot.has_value()) {
    print_error(fmt::format("{} is not a valid etcd snapshot: {}; nothing was imported",
                            console::printable(options.source), snapshot.error().context));
    return kExitUsage;
  }
  if (!snapshot->has_checksum() && !options.skips_hash_check) {
    print_error(
        "the file has no checksum, so damaged values cannot be detected, and a copy of "
        "member/snap/db lacks the writes that are only in etcd's log; nothing was imported. Use a "
        "file from 'etcdctl snapshot save', or accept this with --skip-hash-check");
    return kExitUsage;
  }
  return import_into_cluster(cluster, options, [&](EtcdImportTarget& target) {
    return copy_snapshot(*snapshot, options.copies_users.value_or(true), target);
  });
}

bool is_etcd_url(std::string_view source) {
  return source.starts_with("etcd://") || source.starts_with("etcds://");
}

}  // namespace

bool is_etcd_source(const std::string& source) {
  if (std::error_code ignored; !std::filesystem::is_regular_file(source, ignored)) {
    return is_etcd_url(source);
  }
  auto file = migrate::DumpFile::open(source);
  return file.has_value() && etcd::bolt::has_magic(file->map().value_or(""));
}

int import_etcd(const EtcdImportOptions& options, const SourceTlsFlags& source_tls,
                RedisFlags& cluster) {
  if (!is_etcd_url(options.source)) {
    return import_snapshot(options, cluster);
  }
  const auto server = parse_etcd_url(options.source, source_tls);
  if (!server.has_value()) {
    print_error(server.error().context);
    return kExitUsage;
  }
  return import_into_cluster(cluster, options, [&](EtcdImportTarget& target) {
    return copy_running_etcd(*server, options, target);
  });
}

}  // namespace ostraka::cli
