// Clients of an etcd keyspace: they read and write keys, watch them, compact the history, renew
// leases until they abandon them, and take backups and snapshots. etcd_history.h has the checks.
//
// Threads: one. Ownership: the world outlives it.
#pragma once

#include "sim/workloads/client_workload.h"
#include "sim/workloads/etcd/etcd_backup_client.h"
#include "sim/workloads/etcd/etcd_client.h"
#include "sim/workloads/etcd/etcd_history.h"
#include "sim/workloads/etcd/etcd_watcher.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

class EtcdWorkload final : public ClientWorkload {
 public:
  // Removes the parameters that it knows.
  EtcdWorkload(World& world, Parameters& parameters);

  void start() override;
  void stop() override;
  void read_final_state() override;
  [[nodiscard]] std::string judge() override;
  [[nodiscard]] std::uint64_t writes_ok() const override { return writes_ok_; }

 private:
  void after(EtcdClient& client, std::int64_t ms_max, port::Closure then);
  void call(EtcdClient& client, const std::string& path, std::string request,
            EtcdClient::Connection::OnResponse on_response);

  void use_keys(EtcdClient& client);
  [[nodiscard]] EtcdOperation draw_operation();
  void issue(EtcdClient& client, EtcdOperation operation, port::Closure then);
  void record(EtcdOperation& operation, const gateway::grpc::Status& status, base::ByteView body);
  [[nodiscard]] std::string unique_value();

  void compact(EtcdClient& client);
  void save_snapshot(EtcdClient& client);
  void record_snapshot(base::ByteView file);
  void grant(EtcdClient& client);
  void renew(EtcdClient& client, std::int64_t id);
  void read_last(int attempts);

  std::int64_t keys_;
  std::int64_t think_ms_max_;
  std::int64_t value_bytes_;
  std::int64_t compact_ms_;
  std::int64_t snapshot_ms_;
  EtcdTolerances tolerances_;
  EtcdHistory history_;
  std::vector<std::unique_ptr<EtcdClient>> key_clients_;
  std::vector<std::unique_ptr<EtcdClient>> lease_clients_;
  EtcdClient compactor_;                                // also saves the snapshots
  std::unique_ptr<EtcdBackupClient> backups_;           // null: none
  std::vector<std::unique_ptr<EtcdWatcher>> watchers_;  // the first is the auditor
  std::map<std::string, std::int64_t> mod_revisions_;   // as last seen, for compares
  std::uint64_t values_ = 0;
  std::uint64_t writes_ok_ = 0;
};

}  // namespace ostraka::sim::internal
