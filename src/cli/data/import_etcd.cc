#include "cli/data/import_etcd.h"

#include "cli/backup/backup_client.h"
#include "cli/backup/etcd_loader.h"
#include "cli/commands.h"
#include "cli/migrate/source/etcd_source.h"
#include "cli/terminal/printable.h"
#include "cli/terminal/progress.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <random>
#include <utility>
#include <vector>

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

base::Result<model::KeyspaceRecord> find_empty_keyspace(BackupClient& client,
                                                        const std::string& name) {
  OSTRAKA_ASSIGN(const auto keyspaces, client.keyspaces(0));
  const auto keyspace = std::ranges::find(keyspaces, name, &model::KeyspaceRecord::name);
  if (keyspace == keyspaces.end() || !is_etcd(*keyspace)) {
    return base::fail(
        base::ErrorCode::not_found,
        fmt::format("the cluster has no etcd keyspace '{}': name one with --keyspace, "
                    "or run 'ostraka keyspace create NAME --api etcd'",
                    console::printable(name)));
  }
  OSTRAKA_ASSIGN(const etcd::StoreStatus status, etcd_status(client, keyspace->id));
  if (is_in_use(status)) {
    return base::fail(base::ErrorCode::already_exists,
                      fmt::format("keyspace '{}' is not empty: it has {} keys and {} leases", name,
                                  status.key_count, status.lease_count));
  }
  return *keyspace;
}

std::uint64_t random_load_id() {
  std::random_device device;
  return (std::uint64_t{device()} << 32) | device() | 1;
}

// Clients could read a larger value, but never write it again.
base::Status check_request_sizes(const etcd::LoadRequest& part, std::size_t bytes_max) {
  for (const etcd::KeyValue& kv : part.kvs) {
    const std::size_t bytes =
        etcd::encode(etcd::PutRequest{.key = kv.key, .value = kv.value, .lease = kv.lease}).size();
    if (bytes > bytes_max) {
      return base::fail(
          base::ErrorCode::too_large,
          fmt::format("writing key '{}' takes a request of {} bytes, and the limit is {}: give the "
                      "nodes and this command a higher --etcd-max-request-bytes",
                      console::printable(kv.key), bytes, bytes_max));
    }
  }
  return {};
}

class EtcdImport {
 public:
  EtcdImport(migrate::EtcdServer server, EtcdLoader& loader, console::Progress& progress)
      : address_(server.address),
        source_(std::move(server)),
        loader_(loader),
        progress_(progress) {}

  base::Status run(std::size_t request_bytes_max) {
    OSTRAKA_TRY(from_source(source_.open()));
    for (bool has_more = true; has_more;) {
      etcd::LoadRequest part;
      OSTRAKA_ASSIGN(has_more, from_source(source_.next(part)));
      OSTRAKA_TRY(check_request_sizes(part, request_bytes_max));
      OSTRAKA_TRY(loader_.add(std::move(part)));
      if (progress_.is_due()) {
        progress_.show(fmt::format("{} of {} keys, {} leases", loader_.keys(), source_.key_count(),
                                   loader_.leases()));
      }
    }
    // The target has no events of the copied revision, so it starts one later and refuses a watch
    // from that revision. Clients of a source that is still written have seen changes that the copy
    // lacks; a far higher revision makes them list their keys again.
    const std::int64_t copied = source_.header().revision;
    OSTRAKA_ASSIGN(const std::int64_t latest, from_source(source_.current_revision()));
    OSTRAKA_TRY(loader_.add(
        {.revision = std::max(copied + 1, latest), .generation = source_.header().raft_term}));
    std::vector<etcd::KnownRevision> lost;
    if (latest != copied) {
      lost.push_back({.revision = latest, .at_ms = client::now_ms(), .may_be_long = false});
    }
    OSTRAKA_ASSIGN(const etcd::StoreStatus status, loader_.finish(lost));
    progress_.end();
    fmt::print("imported: {} keys and {} leases as of revision {}, now at revision {}\n",
               loader_.keys(), loader_.leases(), copied, status.header.revision);
    if (latest != copied) {
      print_error(
          fmt::format("warning: the source has moved on to revision {}; the changes after "
                      "revision {} were not copied",
                      latest, copied));
    }
    if (source_.has_users()) {
      print_error(
          "warning: users and roles were not copied, because etcd does not reveal passwords: "
          "create them again and run 'etcdctl auth enable'");
    }
    return {};
  }

 private:
  template <typename T>
  [[nodiscard]] base::Result<T> from_source(base::Result<T> result) const {
    if (!result.has_value()) {
      return base::fail(result.error().code, address_ + ": " + result.error().context);
    }
    return result;
  }

  std::string address_;
  migrate::EtcdSource source_;
  EtcdLoader& loader_;
  console::Progress& progress_;
};

int fail_import(const base::Error& error, bool has_written) {
  print_error(error.context + (has_written ? "; the import is incomplete, and the keyspace refuses "
                                             "clients until an import succeeds"
                                           : "; nothing was imported"));
  return error.code == base::ErrorCode::connection_refused ? kExitUnreachable : kExitFailed;
}

}  // namespace

int import_etcd(const std::string& url, const SourceTlsFlags& source_tls, RedisFlags& target,
                const std::string& keyspace, std::size_t request_bytes_max) {
  auto server = parse_etcd_url(url, source_tls);
  if (!server.has_value()) {
    print_error(server.error().context);
    return kExitUsage;
  }
  client::RedisClient probe;
  if (const int code = target.connect(probe); code != kExitOk) {
    return code;
  }
  console::Progress progress;
  BackupClient client(target.server(), {}, progress);
  const auto record = find_empty_keyspace(client, keyspace);
  if (!record.has_value()) {
    progress.end();
    return fail_import(record.error(), /*has_written=*/false);
  }
  EtcdLoader loader(client, *record, random_load_id());
  const base::Status imported =
      EtcdImport(*std::move(server), loader, progress).run(request_bytes_max);
  progress.end();
  return imported.has_value() ? kExitOk : fail_import(imported.error(), loader.has_begun());
}

}  // namespace ostraka::cli
