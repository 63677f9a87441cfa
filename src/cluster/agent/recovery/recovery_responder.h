// This node's side of unsafe recovery (controller/unsafe_recovery.h). It reports the state of its
// replicas to the controller, and on request continues a replica as a new shard.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/task/task_group.h"
#include "replication/replica_store/store.h"

#include <cstdint>
#include <functional>
#include <set>
#include <string>

namespace ostraka::cluster {

class AdminService;

class RecoveryResponder {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;

  RecoveryResponder(port::Executor& executor, store::Store& store, port::LogStore& log,
                    model::NodeId self)
      : store_(store), log_(log), self_(self), tasks_(executor) {}

  void attach(AdminService& admin) { admin_ = &admin; }
  void stop() { tasks_.cancel(); }

  // {"shards":[…]} returns the state of the local replicas of those shards.
  // {"shard":…,"successor":…} continues the local replica as the successor shard.
  // {"log_of":…,"first":…} returns a page of the local log (log_tail.h).
  void answer(const std::string& body, OnReply on_reply);

 private:
  port::Task<base::Result<std::string>> recover_locally(model::ShardId shard,
                                                        model::ShardId successor);

  store::Store& store_;
  port::LogStore& log_;
  model::NodeId self_;
  AdminService* admin_ = nullptr;
  std::set<model::ShardId> fetching_;
  port::TaskGroup tasks_;
};

}  // namespace ostraka::cluster
