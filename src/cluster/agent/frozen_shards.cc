#include "cluster/agent/frozen_shards.h"

#include "base/planted_bug.h"
#include "cluster/rpc/admin_service.h"

#include <string>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

constexpr base::Duration kFrozenCheckInterval = base::Duration::milliseconds(500);
// A normal merge takes tens of milliseconds.
constexpr base::Duration kFrozenMax = base::Duration::milliseconds(1500);

// The shard that ends where the frozen shard begins, or that has absorbed its keys.
const model::ShardRecord* neighbour_of(model::ShardId shard, const model::ShardBounds& bounds,
                                       const model::Directory& directory) {
  const model::ShardRecord* found = nullptr;
  for (const model::ShardRecord& record : directory.shards) {
    if (record.id != shard && record.bounds.keyspace == bounds.keyspace && !record.expected &&
        !record.merged && record.bounds.lower < bounds.lower) {
      found = &record;
    }
  }
  return found;
}

}  // namespace

FrozenShards::FrozenShards(Parts parts)
    : parts_(std::move(parts)), timer_(parts_.executor.make_timer([this] { tick(); })) {}

void FrozenShards::begin(AdminService& admin) {
  admin_ = &admin;
  tick();
}

void FrozenShards::stop() {
  timer_->disarm();
  tasks_.cancel();
}

void FrozenShards::tick() {
  const base::Instant now = parts_.executor.now();
  timer_->arm(now + kFrozenCheckInterval);
  std::map<model::ShardId, base::Instant> since;
  for (const model::ShardId shard : parts_.store.shards()) {
    replica::Replica& replica = *parts_.store.find(shard);
    const std::optional<model::ShardFreeze>& freeze = replica.state_machine().freeze();
    if (!freeze.has_value() || freeze->absorbed || !replica.leads()) {
      continue;
    }
    const auto before = since_.find(shard);
    since[shard] = before == since_.end() ? now : before->second;
    if (planted(base::PlantedBug::node_thaws_unasked)) {
      thaw(shard, *freeze);
    } else if (now - since[shard] >= kFrozenMax) {
      ask(shard, *freeze, *replica.state_machine().bounds());
    }
  }
  since_ = std::move(since);
}

void FrozenShards::ask(model::ShardId shard, const model::ShardFreeze& freeze,
                       const model::ShardBounds& bounds) {
  const model::ShardRecord* neighbour = neighbour_of(shard, bounds, parts_.directory());
  const model::NodeId leader =
      neighbour == nullptr ? model::NodeId() : parts_.reports.leader_of(neighbour->id);
  if (leader.is_none()) {
    return;  // retried on the next tick
  }
  ShardStep step{.kind = ShardStepKind::merge,
                 .shard = neighbour->id,
                 .nodes = {},
                 .child = freeze.left,
                 .position = bounds.lower};
  step.merge = {.step = codec::MergeStep::renounce, .other = shard, .epoch = freeze.left_epoch};
  admin_->request_step(leader, step,
                       tasks_.guard([this, shard, freeze](const base::Result<std::string>& answer) {
                         if (answer.has_value() && *answer == kRenounced) {
                           thaw(shard, freeze);
                         }
                       }));
}

void FrozenShards::thaw(model::ShardId shard, const model::ShardFreeze& freeze) {
  replica::Replica* replica = parts_.store.find(shard);
  if (replica != nullptr && replica->state_machine().freeze() == std::optional(freeze)) {
    // If the proposal is rejected or lost, the next tick retries.
    static_cast<void>(replica->merge({.step = codec::MergeStep::thaw,
                                      .other = freeze.left,
                                      .epoch = freeze.left_epoch,
                                      .frozen_at = freeze.at}));
  }
}

}  // namespace ostraka::cluster
