#include "cli/backup/etcd_loader.h"

#include "cli/commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <string>
#include <vector>

namespace ostraka::cli {
namespace {

// A batch is one log entry, which the shard applies without a pause. Each item counts with a fixed
// overhead, which limits a batch to about 1,000 items.
constexpr std::size_t kEtcdBatchBytes = std::size_t{512} << 10;
constexpr std::size_t kEtcdItemBytes = 512;

base::Result<etcd::StoreStatus> ask_etcd(BackupClient& client,
                                         const std::vector<std::string>& words) {
  OSTRAKA_ASSIGN(const client::Reply reply, client.call(words));
  return etcd::decode<etcd::StoreStatus>(reply.text);
}

// Recoveries and promotions use the cluster's clock, so prefer it. The user may not be allowed to.
std::int64_t cluster_time_ms(BackupClient& client) {
  const base::Result<client::Reply> time = client.call({"TIME"});
  if (!time.has_value() || time->items.size() != 2) {
    return client::now_ms();
  }
  return (std::strtoll(time->items[0].text.c_str(), nullptr, 10) * 1000) +
         (std::strtoll(time->items[1].text.c_str(), nullptr, 10) / 1000);
}

}  // namespace

base::Result<etcd::StoreStatus> etcd_status(BackupClient& client, model::KeyspaceId keyspace) {
  return ask_etcd(client, {kBackupCommand, "ETCD", std::to_string(keyspace.value())});
}

base::Result<etcd::StoreStatus> EtcdLoader::send(etcd::LoadRequest request) {
  request.load_id = load_id_;
  auto status = ask_etcd(client_, {kBackupCommand, "ETCD", std::to_string(keyspace_.id.value()),
                                   etcd::encode(request)});
  if (!status.has_value()) {
    return base::fail(status.error().code,
                      fmt::format("keyspace '{}': {}", keyspace_.name, status.error().context));
  }
  return status;
}

base::Status EtcdLoader::begin(bool has_auth) {
  OSTRAKA_ASSIGN(etcd::StoreStatus status, etcd_status(client_, keyspace_.id));
  // A keyspace that was created for a restore is closed before any load has begun.
  const bool has_load = status.load_id != 0 || status.key_count > 0 || status.lease_count > 0;
  if (status.is_loading && has_load && status.load_id != load_id_) {
    print_error(
        fmt::format("keyspace '{}': discarding an unfinished restore or import", keyspace_.name));
    do {
      OSTRAKA_ASSIGN(status, send({.discard = true}));
    } while (status.load_id != load_id_ && (status.key_count > 0 || status.lease_count > 0));
  }
  OSTRAKA_TRY(send({.begin = true, .has_auth = has_auth}));
  has_begun_ = true;
  return {};
}

base::Result<etcd::StoreStatus> EtcdLoader::flush() {
  if (!has_begun_) {
    OSTRAKA_TRY(begin(/*has_auth=*/false));
  }
  batch_bytes_ = 0;
  return send(std::exchange(batch_, {.revision = batch_.revision,
                                     .generation = batch_.generation,
                                     .is_update = batch_.is_update}));
}

base::Status EtcdLoader::make_room(std::size_t bytes) {
  if (batch_bytes_ > 0 && batch_bytes_ + kEtcdItemBytes + bytes > kEtcdBatchBytes) {
    OSTRAKA_TRY(flush());
  }
  batch_bytes_ += kEtcdItemBytes + bytes;
  return {};
}

base::Status EtcdLoader::add(etcd::LoadRequest part) {
  batch_.revision = std::max(batch_.revision, part.revision);
  batch_.generation = std::max(batch_.generation, part.generation);
  batch_.is_update |= part.is_update;
  for (std::string& key : part.deleted_keys) {
    OSTRAKA_TRY(make_room(key.size()));
    batch_.deleted_keys.push_back(std::move(key));
  }
  for (const etcd::LeaseRecord& lease : part.leases) {
    OSTRAKA_TRY(make_room(0));
    batch_.leases.push_back(lease);
    ++leases_;
  }
  for (etcd::KeyValue& kv : part.kvs) {
    OSTRAKA_TRY(make_room(kv.key.size() + kv.value.size()));
    batch_.kvs.push_back(std::move(kv));
    ++keys_;
  }
  for (etcd::AuthRow& row : part.auth_rows) {
    OSTRAKA_TRY(make_room(row.key.size() + row.value.size()));
    batch_.auth_rows.push_back(std::move(row));
  }
  return {};
}

base::Result<etcd::StoreStatus> EtcdLoader::finish(std::span<const etcd::KnownRevision> lost) {
  OSTRAKA_ASSIGN(const etcd::StoreStatus loaded, flush());
  if (loaded.key_count != keys_ || loaded.lease_count != leases_) {
    return base::fail(
        base::ErrorCode::conflict,
        fmt::format("keyspace '{}' has {} keys and {} leases instead of {} and {}", keyspace_.name,
                    loaded.key_count, loaded.lease_count, keys_, leases_));
  }
  batch_.finish = true;
  const std::int64_t now_ms = lost.empty() ? 0 : cluster_time_ms(client_);
  for (const etcd::KnownRevision& known : lost) {
    batch_.revision = std::max(batch_.revision, etcd::unseen_revision(known, now_ms));
  }
  return flush();
}

}  // namespace ostraka::cli
