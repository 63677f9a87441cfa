#include "replication/replica_store/repair/repair.h"

#include "replication/replica_store/snapshot/snapshot_frame.h"

#include <string>
#include <utility>

namespace ostraka::store {
namespace {

// The interval between snapshot requests to the leader.
constexpr base::Duration kRepairRequestRetry = base::Duration::seconds(2);

}  // namespace

void ask_for_snapshot(Context& context, model::ShardId shard, model::LogIndex at_least) {
  SnapshotReply wanted;
  wanted.kind = ReplyKind::wanted;
  wanted.sequence = at_least.value();
  std::string frame;
  encode(wanted, frame);
  static_cast<void>(context.environment().transport.send_frame(
      context.find(shard)->leader(), peer::Channel::control, peer::FrameType::snapshot_reply, shard,
      frame));
}

Repair::Repair(Context& context, OnChange on_change)
    : context_(context),
      on_change_(std::move(on_change)),
      replacement_(context, [this] { end(); }),
      timer_(context.environment().executor.make_timer([this] { tick(); })) {}

void Repair::begin(const base::Error& damage) {
  if (!damage_.has_value() && timer_ != nullptr) {
    damage_ = damage;
    told_ = false;
    timer_->arm(context_.environment().executor.now());
  }
}

void Repair::end() {
  damage_.reset();
  ++completed_;
  if (timer_ != nullptr) {
    timer_->disarm();
  }
  for (const model::ShardId shard : context_.shards()) {
    context_.find(shard)->set_damaged(false);
  }
  on_change_(damage_);
}

void Repair::stop() { timer_.reset(); }

void Repair::tick() {
  if (!std::exchange(told_, true)) {
    on_change_(damage_);
  }
  for (const model::ShardId shard : context_.shards()) {
    context_.find(shard)->set_damaged(true);
  }
  replacement_.attempt();
  for (const model::ShardId shard : replacement_.shards_to_fetch()) {
    const replica::Replica& replica = *context_.find(shard);
    // A leader first transfers leadership, if it can.
    if (!replica.leads() && !replica.leader().is_none()) {
      // The index before the local log's start. An older snapshot would leave a gap.
      ask_for_snapshot(context_, shard, replica.protocol().status().first_index.prev());
    }
  }
  timer_->arm(context_.environment().executor.now() + kRepairRequestRetry);
}

}  // namespace ostraka::store
