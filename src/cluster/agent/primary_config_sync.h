// Connects the local primary-backup replicas to the directory, which stores their configurations.
// It passes each replica its recorded PrimaryConfig, and commits a requested configuration only if
// the record that the request was based on is still current. Simultaneous requests, as after a node
// failure, are batched into one directory change. It also offers each primary the rules that its
// keyspace wants (model/wanted_rules.h).
//
// It makes no decisions and does not retry: a replica repeats its request for as long as it wants
// the change.
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "model/directory.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "replication/replica/listener.h"
#include "replication/replica_store/store.h"

#include <map>
#include <memory>
#include <vector>

namespace ostraka::cluster {

class PrimaryConfigSync final : public replica::PrimaryConfigAuthority {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    DirectoryAccess& directory;
    Log& log;
    model::NodeId self;
  };

  explicit PrimaryConfigSync(const Parts& parts) : parts_(parts) {}

  // The directory may be stale.
  void on_directory(const model::Directory& directory);
  void on_shard(const model::ShardRecord& shard);
  // Includes replicas that were opened since the last call.
  void notify_replicas();
  // The primary-backup shards that are assigned to this node.
  [[nodiscard]] std::vector<model::ShardId> shards() const;
  void stop();

  void on_wanted(model::ShardId shard,
                 std::shared_ptr<const model::PrimaryConfig> primary_config) override;

 private:
  using Shared = std::shared_ptr<const model::PrimaryConfig>;
  struct KnownShard {
    Shared primary_config;  // the newest
    model::KeyspaceId keyspace;
  };
  struct ConfigRequest {
    Shared primary_config;
    base::Instant at;
  };

  port::Task<> serve_requests();
  port::Task<> record_batch();
  void learn(const model::ShardRecord& shard);
  void log_config(model::ShardId shard, const model::PrimaryConfig& recorded) const;

  Parts parts_;
  std::map<model::ShardId, KnownShard> known_;
  std::map<model::KeyspaceId, Shared> offers_;
  std::map<model::ShardId, ConfigRequest> config_requests_;
  bool is_stopped_ = false;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
