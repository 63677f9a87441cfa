#include "node/redis/log_progress_queries.h"

#include "node/lifecycle/node_context.h"

#include <utility>

namespace ostraka::node {
namespace {

constexpr std::size_t kProgressRequestsMax = 64;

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
  const model::ShardRecord* const record = node_.parts.router()->map().shard(shard);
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
  if (record == nullptr || !record->primary_config || !node_.serving) {
    on_reply(base::fail(base::ErrorCode::no_leader));
  } else {
    node_.parts.admin->request_log_progress(record->primary_config->primary, shard,
                                            node_.tasks.guard(std::move(on_reply)));
  }
}

}  // namespace ostraka::node
