// Between the directory and the copies here whose shards are appointed: tells each what is
// recorded, and has recorded what they ask for, if the record is still the one that they judged by.
// What many shards want at once, as after the loss of a node, is one change.
//
// It decides nothing, and repeats nothing that has failed: a copy asks again as long as it wants
// to. Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "model/directory.h"
#include "port/executor.h"
#include "replica/listener.h"
#include "store/store.h"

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

  explicit PrimaryConfigSync(const Parts& parts);

  // Of any age.
  void on_directory(const model::Directory& directory);
  // Also those that were opened since.
  void notify_replicas();
  // That this node is to hold.
  [[nodiscard]] std::vector<model::ShardId> shards() const;
  void stop();

  void on_wanted(model::ShardId shard,
                 std::shared_ptr<const model::PrimaryConfig> primary_config) override;

 private:
  using Shared = std::shared_ptr<const model::PrimaryConfig>;
  struct ConfigRequest {
    Shared primary_config;
    base::Instant at;
  };

  void proceed();
  void record(const ReadDirectory& now);
  void learn(model::ShardId shard, const Shared& primary_config);
  void log_config(model::ShardId shard, const model::PrimaryConfig& recorded) const;
  void end_round();

  Parts parts_;
  std::map<model::ShardId, Shared> known_;  // the newest
  std::map<model::ShardId, ConfigRequest> config_requests_;
  std::unique_ptr<port::Timer> timer_;
  bool is_asking_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::cluster
