// Backs up the etcd keyspace again and again, with the requests of `ostraka backup create`. It
// decodes the rows as a restore does, and adds the result to the history. Once a backup has its
// snapshot timestamp, it must survive every fault and admin command.
//
// Threads: one. Ownership: the world and the history outlive it.
#pragma once

#include "base/bytes.h"
#include "base/prng.h"
#include "sim/client.h"
#include "sim/workloads/etcd/etcd_history.h"
#include "storage/etcd/backup_rows.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

class EtcdBackupClient {
 public:
  struct Options {
    std::uint32_t database = 0;  // of the etcd keyspace
    std::int64_t pause_ms = 0;   // the mean time between two backups
    // The timestamp also covers the meta shard, so choosing it locks both shards.
    bool includes_meta_shard = false;
  };

  EtcdBackupClient(World& world, EtcdHistory& history, Options options);

  void start();
  // Completes the current backup, or the first backup if none has begun.
  void stop() { is_stopped_ = true; }
  [[nodiscard]] bool is_finished() const { return is_finished_; }

 private:
  struct Progress {
    EtcdBackupRecord backup = {};
    std::string timestamp = {};
    std::string position = {};
    std::string cursor = {};
    std::string last_key = {};
    etcd::BackupRowDecoder decoder = {};
  };

  void after(std::int64_t ms_max, void (EtcdBackupClient::*step)());
  void choose_timestamp();
  void read_page();
  void on_page(const Reply& reply);
  [[nodiscard]] base::Status add_page(base::ByteView page);

  World& world_;
  EtcdHistory& history_;
  Options options_;
  base::Prng prng_;
  Client client_;
  std::string keyspace_;  // its ID, as an argument
  Progress current_;
  bool is_stopped_ = false;
  bool is_finished_ = false;
};

}  // namespace ostraka::sim::internal
