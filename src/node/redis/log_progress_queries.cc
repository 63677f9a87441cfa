#include "node/redis/log_progress_queries.h"

#include "node/lifecycle/node_context.h"

#include <utility>

namespace ostraka::node {
namespace {

constexpr std::size_t kProgressRequestsMax = 64;

// With consensus, the leader to which this node sends writes. An earlier one would lack them.
model::NodeId leader_of(NodeContext& node, model::ShardId shard) {
  const model::ShardRecord* const record = node.parts.router()->map().shard(shard);
  if (record != nullptr && record->primary_config) {
    return record->primary_config->primary;
  }
  return node.parts.agent->shard(shard).leader();
}

}  // namespace

void LogProgressQueries::ask(model::ShardId shard, OnProgress done) {
  if (const auto waiting = next_.find(shard); waiting != next_.end()) {
    waiting->second.push_back(std::move(done));
  } else if (next_.size() >= kProgressRequestsMax) {
    done(std::nullopt);
  } else {
    std::vector<OnProgress> askers;
    askers.push_back(std::move(done));
    send(shard, std::move(askers));
  }
}

void LogProgressQueries::send(model::ShardId shard, std::vector<OnProgress> askers) {
  next_.try_emplace(shard);
  auto on_reply = [this, shard,
                   all = std::move(askers)](const base::Result<std::string>& reply) mutable {
    std::vector<OnProgress> next = std::move(next_.extract(shard).mapped());
    if (!next.empty()) {
      send(shard, std::move(next));
    }
    const auto progress = reply.has_value() ? cluster::decode_log_progress(*reply) : std::nullopt;
    for (OnProgress& done : all) {
      done(progress);
    }
  };
  const model::NodeId leader = node_.serving ? leader_of(node_, shard) : model::NodeId();
  if (leader.is_none()) {
    on_reply(base::fail(base::ErrorCode::no_leader));
  } else {
    node_.parts.admin->request_log_progress(leader, shard, node_.tasks.guard(std::move(on_reply)));
  }
}

}  // namespace ostraka::node
