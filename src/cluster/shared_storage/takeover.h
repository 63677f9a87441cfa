// Loads the checkpoint of a shard whose full replicas are gone into this node's log-only replica,
// which then applies the rest of its log and serves. Design: docs/design/0060.
//
// While the store fails, the shard waits. Threads: one reactor. Limits: eight loads at a time.
#pragma once

#include "cluster/shared_storage/parts.h"
#include "port/task/task_group.h"

#include <map>
#include <optional>
#include <string>

namespace ostraka::cluster {

class Takeover {
 public:
  explicit Takeover(SharedStorageParts& parts) : parts_(parts) {}

  void tick();
  void stop() { tasks_.cancel(); }

  // Why a shard on this node still waits for its checkpoint; empty if none does.
  [[nodiscard]] std::string warning() const;

 private:
  struct Attempts {
    base::Instant next_at = {};  // never() during an attempt
    std::optional<base::Error> error = {};
  };

  port::Task<base::Status> load(model::ShardId shard, unsigned lane);
  void on_end(model::ShardId shard, const base::Status& status);

  SharedStorageParts& parts_;
  std::map<model::ShardId, Attempts> shards_;
  unsigned running_ = 0;
  unsigned started_ = 0;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
