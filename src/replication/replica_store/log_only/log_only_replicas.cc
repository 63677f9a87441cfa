#include "replication/replica_store/log_only/log_only_replicas.h"

#include "model/shard_id_ranges.h"
#include "protocol/core/membership.h"
#include "replication/replica/log/log_retention.h"
#include "replication/replica_store/internal/checkpointer.h"
#include "replication/replica_store/recovery/rollback.h"
#include "replication/replica_store/repair/repair.h"
#include "replication/replica_store/snapshot/snapshot_bounds.h"

#include <algorithm>
#include <memory>

namespace ostraka::store {
namespace {

constexpr base::Duration kRoleCheckInterval = base::Duration::milliseconds(200);
constexpr base::Duration kRoleRequestInterval = base::Duration::milliseconds(400);
// By then a log-only leader has handed over, if any replica with data responds.
constexpr base::Duration kHandOverTime = base::Duration::milliseconds(400);
// Longer than an election. The leader's log may not reach back to the checkpoint, or the shard may
// have lost its quorum and need this replica for an unsafe recovery.
constexpr base::Duration kUnledMax = base::Duration::seconds(5);

}  // namespace

LogOnlyReplicas::LogOnlyReplicas(Context& context)
    : context_(context), timer_(context.environment().executor.make_timer([this] { tick(); })) {}

void LogOnlyReplicas::on_members(model::ShardId shard) {
  if (timer_ != nullptr) {
    if (watched_.empty()) {
      timer_->arm(context_.environment().executor.now() + kRoleCheckInterval);
    }
    watched_[shard].ask_at = {};
  }
}

void LogOnlyReplicas::on_missing_table(model::ShardId shard) {
  if (timer_ != nullptr &&
      context_.find(shard)->protocol().configuration().has_log_only_majority()) {
    on_members(shard);
    watched_[shard].lacks_table = true;
  }
}

void LogOnlyReplicas::tick() {
  for (auto each = watched_.begin(); each != watched_.end();) {
    each = follow_role(each->first, each->second) ? std::next(each) : watched_.erase(each);
  }
  if (!watched_.empty()) {
    timer_->arm(context_.environment().executor.now() + kRoleCheckInterval);
  }
}

bool LogOnlyReplicas::wants_snapshot(const replica::Replica& replica) const {
  const model::Configuration& members = replica.protocol().configuration();
  const model::NodeId self = context_.options().self;
  return replica.is_log_only() && !members.is_log_only(self) &&
         (protocol::find_member(members.voters, self) != nullptr ||
          protocol::find_member(members.learners, self) != nullptr);
}

bool LogOnlyReplicas::follow_role(model::ShardId shard, Watched& watched) {
  replica::Replica* const replica = context_.find(shard);
  if (replica == nullptr) {
    return false;
  }
  const bool is_meant = replica->protocol().configuration().is_log_only(context_.options().self);
  watched.lacks_table = watched.lacks_table && replica->lacks_table();
  if (!is_meant && !replica->is_log_only() && !watched.lacks_table) {
    return false;
  }
  watch_leader(*replica, watched);
  if (replica->log_retention().may_drop_data() && may_change_state(shard)) {
    drop_data(*replica);
  }
  const base::Instant now = context_.environment().executor.now();
  if (now < watched.ask_at || replica->leader().is_none() || replica->leads()) {
    return true;
  }
  watched.ask_at = now + kRoleRequestInterval;
  if (is_meant) {
    replica->log_retention().ask();
  } else if (wants_snapshot(*replica) && !context_.is_receiving(shard)) {
    ask_for_snapshot(context_, shard, replica->protocol().status().first_index.prev());
  }
  return true;
}

// After an error the replica keeps its data, and a later attempt follows.
void LogOnlyReplicas::drop_data(replica::Replica& replica) {
  if (replica.state_machine().become_log_only().has_value() && !replica.reload_state()) {
    context_.checkpoints().reload();
  }
}

void LogOnlyReplicas::watch_leader(const replica::Replica& replica, Watched& watched) const {
  const base::Instant now = context_.environment().executor.now();
  const bool is_active = replica.is_log_only() && !replica.quiesced() && !context_.is_suspended();
  const bool is_unled = replica.leader().is_none() || replica.leads() ||
                        replica.protocol().configuration().is_log_only(replica.leader());
  const auto since = [now](bool holds, base::Instant before) {
    return holds ? std::min(before, now) : base::Instant::never();
  };
  watched.unled_since = since(is_active && is_unled, watched.unled_since);
  watched.leads_since = since(is_active && replica.leads(), watched.leads_since);
}

bool LogOnlyReplicas::may_change_state(model::ShardId shard) {
  return !context_.is_receiving(shard) && !context_.is_installing(shard) &&
         !context_.is_damaged() && !context_.is_diverged(shard) && !context_.awaits_child() &&
         !context_.is_erasing_replicas() && !context_.rollback().blocks_snapshot(shard);
}

// Where full replicas are the majority, a log-only replica may be on a witness, which must never
// hold the keys.
bool LogOnlyReplicas::needs_checkpoint(model::ShardId shard) {
  const auto watched = watched_.find(shard);
  const replica::Replica* const replica = context_.find(shard);
  if (watched == watched_.end() || replica == nullptr) {
    return false;
  }
  if (watched->second.lacks_table && replica->lacks_table()) {
    return true;
  }
  if (!replica->is_log_only() || !model::has_shared_storage(shard) ||
      !(replica->protocol().configuration().has_log_only_majority() || wants_snapshot(*replica))) {
    return false;
  }
  const base::Instant now = context_.environment().executor.now();
  return watched->second.leads_since <= now - kHandOverTime ||
         watched->second.unled_since <= now - kUnledMax;
}

std::vector<model::ShardId> LogOnlyReplicas::shards_needing_checkpoint() {
  std::vector<model::ShardId> shards;
  for (const auto& [shard, watched] : watched_) {
    if ((watched.unled_since != base::Instant::never() || watched.lacks_table) &&
        needs_checkpoint(shard)) {
      shards.push_back(shard);
    }
  }
  return shards;
}

base::Status LogOnlyReplicas::load_checkpoint(
    model::ShardId shard, replica::LogPosition position, const model::ShardBounds& bounds,
    const std::function<void(port::WriteBatch&)>& put_rows) {
  if (!needs_checkpoint(shard)) {
    return base::fail(base::ErrorCode::not_found, "the replica needs no checkpoint");
  }
  replica::Replica& replica = *context_.find(shard);
  if (!replica.is_log_only() && position.index <= replica.applied()) {
    return base::fail(base::ErrorCode::not_found, "the replica's own state is newer");
  }
  if (replica.protocol().term_at(position.index) != position.term ||
      position.index > replica.protocol().status().durable_index) {
    return base::fail(base::ErrorCode::snapshot_required,
                      "the replica's log does not continue the checkpoint");
  }
  const ReplacedRanges replaced = replaced_by(context_, shard, bounds);
  if (replica.state_machine().freeze().has_value() || !may_change_state(shard) ||
      !may_replace(context_, shard, bounds) || !replaced.merged.empty() ||
      replica.write_out() != replica.applied()) {
    return base::fail(base::ErrorCode::busy, "the node's replicas are changing");
  }
  // One batch, so that a replica with data never gives it up without getting the checkpoint.
  const std::unique_ptr<port::WriteBatch> batch = context_.environment().engine.new_batch();
  if (!replica.is_log_only()) {
    for (const port::FamilyRange& range : replaced.ranges) {
      batch->remove_range(range.family, range.lower, range.upper);
    }
  }
  put_rows(*batch);
  OSTRAKA_TRY(context_.environment().engine.write(*batch));
  // The rows are not durable yet, so a restart may find either state. The log must continue both.
  context_.on_replaced(shard, std::min(position.index, context_.checkpoints().flushed(shard)));
  if (!replica.reload_state()) {
    context_.checkpoints().reload();  // tries again until the engine answers
  }
  return {};
}

}  // namespace ostraka::store
