#include "cli/etcd_import/import_target.h"

#include "cli/commands.h"
#include "cli/terminal/printable.h"
#include "codec/etcd/credentials.h"
#include "codec/etcd/protobuf.h"
#include "platform/tls/secrets.h"
#include "storage/etcd/auth/import_rows.h"
#include "storage/etcd/limits.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <random>
#include <utility>

namespace ostraka::cli {
namespace {

// A lease that has ended stays in the closed keyspace, so a long --follow accumulates them.
constexpr std::size_t kImportedLeasesMax = 5'000'000;

std::uint64_t random_load_id() {
  std::random_device device;
  return (std::uint64_t{device()} << 32) | device() | 1;
}

base::Result<std::string> credentials_for(const std::string& password) {
  port::Secrets& secrets = tls::secrets();
  etcd::Credentials credentials{.cost = etcd::kHashCost};
  OSTRAKA_ASSIGN(credentials.salt, secrets.random_bytes(etcd::kSaltBytes));
  OSTRAKA_ASSIGN(credentials.token_key, secrets.random_bytes(etcd::kTokenKeyBytes));
  OSTRAKA_ASSIGN(credentials.hash,
                 secrets.hash_password(password, credentials.salt, credentials.cost));
  return etcd::encode_credentials(credentials);
}

bool needs_password(const etcd::User& user) {
  return !user.options.has_value() || !user.options->no_password;
}

}  // namespace

EtcdImportTarget::EtcdImportTarget(BackupClient& client, const EtcdImportOptions& options,
                                   console::Progress& progress)
    : client_(client), options_(options), progress_(progress) {
  if (const char* password = std::getenv("OSTRAKA_ETCD_ROOT_PASSWORD");
      password != nullptr && *password != '\0') {
    passwords_["root"] = password;
  }
}

base::Status EtcdImportTarget::open() {
  const std::string name = options_.keyspace.empty() ? "etcd" : options_.keyspace;
  OSTRAKA_ASSIGN(const auto keyspaces, client_.keyspaces(0));
  const auto keyspace = std::ranges::find(keyspaces, name, &model::KeyspaceRecord::name);
  if (keyspace == keyspaces.end() || !is_etcd(*keyspace)) {
    return base::fail(
        base::ErrorCode::not_found,
        fmt::format("the cluster has no etcd keyspace '{}': name one with --keyspace, "
                    "or run 'ostraka keyspace create NAME --api etcd'",
                    console::printable(name)));
  }
  OSTRAKA_ASSIGN(const etcd::StoreStatus status, etcd_status(client_, keyspace->id));
  if (is_in_use(status)) {
    return base::fail(base::ErrorCode::already_exists,
                      fmt::format("keyspace '{}' is not empty: it has {} keys and {} leases", name,
                                  status.key_count, status.lease_count));
  }
  if (options_.follows && !status.accepts_updates) {
    return base::fail(base::ErrorCode::unsupported,
                      "--follow needs cluster version 6: see 'ostraka status'");
  }
  loader_.emplace(client_, *keyspace, random_load_id());
  return {};
}

base::Status EtcdImportTarget::check_size(const etcd::KeyValue& kv) const {
  const std::size_t bytes =
      etcd::encode(etcd::PutRequest{.key = kv.key, .value = kv.value, .lease = kv.lease}).size();
  if (bytes <= options_.request_bytes_max) {
    return {};
  }
  return base::fail(
      base::ErrorCode::too_large,
      fmt::format("writing key '{}' takes a request of {} bytes, and the limit is {}: give the "
                  "nodes and this command a higher --etcd-max-request-bytes",
                  console::printable(kv.key), bytes, options_.request_bytes_max));
}

base::Result<std::vector<etcd::AuthRow>> EtcdImportTarget::rows_of(etcd::UsersAndRoles auth) const {
  bool has_administrator = false;
  for (etcd::User& user : auth.users) {
    if (const auto known = passwords_.find(user.name); known != passwords_.end()) {
      OSTRAKA_ASSIGN(user.password, credentials_for(known->second));
    }
    has_administrator |= std::ranges::count(user.roles, "root") > 0 &&
                         (!user.password.empty() || !needs_password(user));
  }
  if (auth.is_enabled && !has_administrator) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "the source has authentication enabled, and its passwords cannot be copied: "
                      "set root's new password in OSTRAKA_ETCD_ROOT_PASSWORD, or pass --no-users");
  }
  auto rows = etcd::auth::import_rows(auth);
  if (!rows.has_value()) {
    return base::fail(rows.error().code, "cannot copy " + console::printable(rows.error().context));
  }
  return rows;
}

base::Status EtcdImportTarget::begin(const etcd::UsersAndRoles& auth, std::uint64_t key_count,
                                     std::int64_t revision) {
  OSTRAKA_TRY(rows_of(auth));
  key_count_ = key_count;
  OSTRAKA_TRY(loader_->begin(!auth.is_empty()));
  return loader_->add({.revision = revision, .is_update = options_.follows});
}

base::Status EtcdImportTarget::add_leases(const etcd::LeaseTtls& leases) {
  for (const auto& [id, ttl] : leases) {
    const std::int64_t granted = std::min(ttl, etcd::kLeaseTtlMax);
    leases_.insert(id);
    OSTRAKA_TRY(loader_->add(
        {.leases = {{.id = id, .granted_ttl = granted, .remaining_ms = granted * 1000}}}));
  }
  return {};
}

base::Status EtcdImportTarget::add(etcd::KeyValue kv) {
  OSTRAKA_TRY(check_size(kv));
  etcd::LoadRequest part;
  if (kv.lease != 0 && leases_.insert(kv.lease).second) {
    if (leases_.size() > kImportedLeasesMax) {
      return base::fail(
          base::ErrorCode::too_large,
          fmt::format("the source has used more than {} leases since the import began",
                      kImportedLeasesMax));
    }
    part.leases.push_back({.id = kv.lease, .granted_ttl = 1});
  }
  part.kvs.push_back(std::move(kv));
  if (!has_advanced_ && progress_.is_due()) {
    progress_.show(fmt::format("{} of {} keys", loader_->keys(), key_count_));
  }
  return loader_->add(std::move(part));
}

base::Status EtcdImportTarget::advance_to(std::int64_t revision) {
  has_advanced_ = true;
  OSTRAKA_TRY(loader_->flush());
  return loader_->add({.revision = revision});
}

base::Status EtcdImportTarget::remove(std::string key) {
  return loader_->add({.deleted_keys = {std::move(key)}});
}

// The keyspace has no events of the copied revision, so it starts one later and refuses a watch
// from that revision. Clients that have seen later changes get a far higher revision, which makes
// them list their keys again.
base::Status EtcdImportTarget::finish(const EtcdCopyPoint& point) {
  OSTRAKA_ASSIGN(std::vector<etcd::AuthRow> auth_rows, rows_of(point.auth));
  OSTRAKA_TRY(loader_->add({.auth_rows = std::move(auth_rows),
                            .revision = point.revision + 1,
                            .generation = point.term}));
  std::vector<etcd::KnownRevision> lost;
  if (point.later_revision.has_value()) {
    lost.push_back(
        {.revision = *point.later_revision, .at_ms = client::now_ms(), .may_be_long = false});
  }
  loader_->expect(key_count_, leases_.size());
  OSTRAKA_ASSIGN(const etcd::StoreStatus status, loader_->finish(lost));
  progress_.end();
  fmt::print("imported: {} keys and {} leases as of revision {}, now at revision {}\n", key_count_,
             leases_.size(), point.revision, status.header.revision);
  report_users(point);
  return {};
}

void EtcdImportTarget::report_users(const EtcdCopyPoint& point) const {
  if (point.omits_users) {
    print_error(
        "warning: users and roles were not copied, and authentication was not enabled: create "
        "them again and run 'etcdctl auth enable', or import with --users");
  }
  if (point.auth.is_empty()) {
    return;
  }
  fmt::print("copied: {} users and {} roles; authentication is {}\n", point.auth.users.size(),
             point.auth.roles.size(), point.auth.is_enabled ? "enabled" : "disabled");
  std::vector<std::string> names;
  for (const etcd::User& user : point.auth.users) {
    if (needs_password(user) && !passwords_.contains(user.name)) {
      names.push_back(console::printable(user.name));
    }
  }
  if (!names.empty()) {
    print_error(fmt::format("warning: these users have no password until 'etcdctl user passwd': {}",
                            fmt::join(names, ", ")));
  }
}

}  // namespace ostraka::cli
