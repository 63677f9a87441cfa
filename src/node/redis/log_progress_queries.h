// Asks shard leaders for the log progress of their replicas, for WAIT.
//
// Threads: one reactor.
#pragma once

#include "cluster/rpc/log_progress.h"
#include "model/ids.h"

#include <functional>
#include <map>
#include <optional>
#include <vector>

namespace ostraka::node {

struct NodeContext;

// Clients that wait for the same shard share one request, and the number of requests is bounded:
// administrative commands use the same slots.
class LogProgressQueries {
 public:
  // None: the leader did not answer.
  using OnProgress = std::move_only_function<void(const std::optional<cluster::LogProgress>&)>;

  explicit LogProgressQueries(NodeContext& node) : node_(node) {}

  // The answer comes from a request sent after this call. `done` may run within the call.
  void ask(model::ShardId shard, OnProgress done);

 private:
  void send(model::ShardId shard, std::vector<OnProgress> askers);

  NodeContext& node_;
  // Shards with a request in flight, and the callbacks waiting for the next request.
  std::map<model::ShardId, std::vector<OnProgress>> next_;
};

}  // namespace ostraka::node
