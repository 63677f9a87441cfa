// This node's side of unsafe recovery (controller/unsafe_recovery.h). It reports the state of its
// replicas to the controller, and on request continues a replica as a new shard.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "replication/replica_store/store.h"

#include <cstdint>
#include <functional>
#include <string>

namespace ostraka::cluster {

class RecoveryResponder {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;

  RecoveryResponder(store::Store& store, model::NodeId self) : store_(store), self_(self) {}

  // {"shards":[…]} returns the state of the local replicas of those shards.
  // {"shard":…,"successor":…} continues the local replica as the successor shard.
  void answer(const std::string& body, OnReply on_reply);

 private:
  void recover_locally(std::uint64_t shard, std::uint64_t successor, OnReply on_reply);

  store::Store& store_;
  model::NodeId self_;
};

}  // namespace ostraka::cluster
