// Fills an empty etcd keyspace through OSTRAKA.BACKUP ETCD, for a restore or an import.
//
// Invariant: from begin() until finish() succeeds, the keyspace refuses its clients, so nobody sees
// a part of the data. Every request names its load and may be repeated. A load that begins while
// another is unfinished discards the other's data, and the other's later requests fail.
//
// Threads: one. Errors: those of the client.
#pragma once

#include "cli/backup/backup_client.h"
#include "codec/etcd/internal_messages.h"
#include "model/directory.h"
#include "storage/etcd/revision_clock.h"

#include <cstdint>
#include <span>
#include <utility>

namespace ostraka::cli {

[[nodiscard]] inline bool is_etcd(const model::KeyspaceRecord& keyspace) {
  return keyspace.api == model::KeyspaceApi::etcd;
}

[[nodiscard]] base::Result<etcd::StoreStatus> etcd_status(BackupClient& client,
                                                          model::KeyspaceId keyspace);
// Whether clients have keys or leases there. The data of an unfinished load does not count.
[[nodiscard]] inline bool is_in_use(const etcd::StoreStatus& status) {
  return !status.is_loading && (status.key_count > 0 || status.lease_count > 0);
}

class EtcdLoader {
 public:
  // Loads with the same `load_id`, which is not 0, must write the same data.
  EtcdLoader(BackupClient& client, model::KeyspaceRecord keyspace, std::uint64_t load_id)
      : client_(client), keyspace_(std::move(keyspace)), load_id_(load_id) {}

  // The first batch calls it if the caller has not. `has_auth`: users or roles will be added.
  [[nodiscard]] base::Status begin(bool has_auth);
  // Queues the part's leases, keys and auth rows. Add a lease before its keys, and each item once.
  [[nodiscard]] base::Status add(etcd::LoadRequest part);
  // Sends the queued items. Call it between updates of different revisions.
  [[nodiscard]] base::Result<etcd::StoreStatus> flush();
  // After updates, which name a key or a lease repeatedly: the totals that finish() must find.
  void expect(std::uint64_t keys, std::uint64_t leases) {
    keys_ = keys;
    leases_ = leases;
  }
  // Opens the keyspace to clients and returns its status. The revision exceeds those that the
  // `lost` histories may have reached; see also etcd::LoadRequest.
  [[nodiscard]] base::Result<etcd::StoreStatus> finish(std::span<const etcd::KnownRevision> lost);

  [[nodiscard]] bool has_begun() const { return has_begun_; }
  [[nodiscard]] std::uint64_t keys() const { return keys_; }
  [[nodiscard]] std::uint64_t leases() const { return leases_; }

 private:
  [[nodiscard]] base::Result<etcd::StoreStatus> send(etcd::LoadRequest request);
  [[nodiscard]] base::Status make_room(std::size_t bytes);

  BackupClient& client_;
  model::KeyspaceRecord keyspace_;
  std::uint64_t load_id_;
  bool has_begun_ = false;
  etcd::LoadRequest batch_;
  std::size_t batch_bytes_ = 0;
  std::uint64_t keys_ = 0;
  std::uint64_t leases_ = 0;
};

}  // namespace ostraka::cli
