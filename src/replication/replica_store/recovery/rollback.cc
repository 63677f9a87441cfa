#include "replication/replica_store/recovery/rollback.h"

#include "replication/replica/initial_log.h"
#include "replication/replica_store/internal/checkpointer.h"
#include "replication/replica_store/repair/repair.h"
#include "replication/replica_store/snapshot/snapshot_bounds.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::store {
namespace {

constexpr base::Duration kCheckInterval = base::Duration::milliseconds(20);
constexpr base::Duration kCheckpointRetry = base::Duration::seconds(1);
constexpr base::Duration kSnapshotRequestRetry = base::Duration::seconds(2);

}  // namespace

base::Result<bool> engine_holds(Context& context, model::ShardId shard,
                                const kv::StateMachine& state) {
  kv::StateMachineOptions options;
  options.learns_bounds = shard != model::kMetaShard;
  options.cache_bytes = 0;
  options.version_known = std::max(options.version_known, state.cluster_version());
  kv::StateMachine stored(shard, context.environment().engine, context.options().sessions, options);
  OSTRAKA_TRY(stored.load());
  return stored.applied() == state.applied() && stored.bounds() == state.bounds() &&
         stored.freeze() == state.freeze();
}

Rollback::Rollback(Context& context, Delete delete_now)
    : context_(context),
      delete_now_(std::move(delete_now)),
      timer_(context.environment().executor.make_timer([this] { look(); })) {}

Rollback::~Rollback() = default;

void Rollback::note_split(model::ShardId parent, model::ShardId child, model::LogIndex index) {
  note_change({.shard = parent, .other = child, .index = index, .is_split = true});
}

void Rollback::note_merge(model::ShardId left, model::ShardId right, model::LogIndex index) {
  note_change({.shard = left, .other = right, .index = index, .is_split = false});
}

void Rollback::note_change(const Change& change) {
  drop_durable_changes();
  changes_.insert(change);
}

// After an undone merge the right shard owns its keys again. If it still counted as absorbed,
// another shard's snapshot could take them over, and the replayed merge would overwrite that shard.
void Rollback::on_apply_undone(model::ShardId shard) {
  for (const Change& change : std::set(changes_)) {
    replica::Replica* const right = context_.find(change.other);
    if (change.shard == shard && !change.is_split && right != nullptr &&
        context_.find(shard)->applied() < change.index && is_absorbed(right->state_machine()) &&
        !right->reload_state()) {
      context_.checkpoints().reload();  // tries again until the engine answers
    }
  }
}

void Rollback::on_closed(model::ShardId shard) {
  std::erase_if(changes_, [shard](const Change& change) { return change.shard == shard; });
  stateless_.erase(shard);
}

void Rollback::drop_durable_changes() {
  std::erase_if(changes_, [this](const Change& change) {
    return context_.checkpoints().flushed(change.shard) >= change.index;
  });
}

// The change was undone, and its replica is damaged, diverged or without state, or the right shard
// of the merge is gone.
bool Rollback::cannot_replay(const Change& change) const {
  const bool lacks_right =
      !change.is_split && (context_.find(change.other) == nullptr || wants_snapshot(change.other));
  return context_.checkpoints().is_loaded() &&
         context_.find(change.shard)->applied() < change.index &&
         (context_.is_damaged() || context_.is_diverged(change.shard) ||
          wants_snapshot(change.shard) || lacks_right);
}

// A deletion does not wait for a change that cannot be replayed: the repair would wait for a
// snapshot that a replica outside its group never gets. A child's deletion always waits, because
// its parent may recover and replay the split, which would recreate a voter without its log.
bool Rollback::is_in_change(model::ShardId shard) const {
  return std::ranges::any_of(changes_, [&](const Change& change) {
    const bool is_child = change.is_split && change.other == shard;
    return is_child || ((change.shard == shard || change.other == shard) && !cannot_replay(change));
  });
}

// After a restart, the replay recreates one generation of children at a time. Until the last child
// is open, any closed shard may be the child of a split that is still to be replayed.
bool Rollback::blocks_deletion(model::ShardId shard) const {
  return context_.find(shard) == nullptr ? context_.awaits_child() : is_in_change(shard);
}

bool Rollback::reload(const std::set<model::ShardId>& pieces) {
  if (context_.engine_replacement().is_running()) {
    return false;
  }
  // Replicas that are installing a snapshot load later, and rely on an engine that answers.
  const base::Result<bool> probe =
      kv::has_replica_tombstone(context_.environment().engine, model::kMetaShard);
  bool all = probe.has_value() || probe.error().code == base::ErrorCode::corruption;
  for (const model::ShardId shard : context_.shards()) {
    replica::Replica* const replica = context_.find(shard);
    all = (replica == nullptr || context_.is_installing(shard) || replica->reload_state()) && all;
  }
  if (!all) {
    return false;
  }
  for (const model::ShardId piece : pieces) {
    const replica::Replica& replica = *context_.find(piece);
    if (replica.applied().is_none() &&
        replica.protocol().status().first_index.prev() > replica::kBootstrapIndex) {
      stateless_.try_emplace(piece);
      check_after(kCheckInterval);
    }
  }
  return true;
}

bool Rollback::wants_snapshot(model::ShardId shard) const {
  const auto found = stateless_.find(shard);
  return found != stateless_.end() && found->second.has_value();
}

// An applied change may still be undone, and the snapshot would then overlap another shard. A
// change that awaits replay must not be skipped by a snapshot of the same shard, because nothing
// would recreate the child. That is accepted only when the replay cannot proceed.
//
// A parent that was rolled back to before its creation has no bounds, so no other check sees that
// the snapshot may be of a descendant. The replay would overwrite that snapshot with older keys.
bool Rollback::blocks_snapshot(model::ShardId shard) {
  drop_durable_changes();
  const bool can_replay = !context_.wants_snapshot(shard) && !context_.is_damaged();
  return !context_.checkpoints().is_loaded() ||
         std::ranges::any_of(changes_, [&](const Change& change) {
           replica::Replica& changed = *context_.find(change.shard);
           const bool hides_keys = change.is_split && !cannot_replay(change) &&
                                   !changed.state_machine().bounds().has_value();
           return changed.applied() >= change.index ||
                  ((change.shard == shard || hides_keys) && can_replay);
         });
}

void Rollback::delete_when_safe(model::ShardId shard, bool leaves_tombstone) {
  drop_durable_changes();
  if (blocks_deletion(shard) || (context_.find(shard) != nullptr && deferred_.contains(shard))) {
    deferred_.try_emplace(shard, leaves_tombstone);
    check_after({});
  } else {
    deferred_.erase(shard);
    delete_now_(shard, leaves_tombstone);
  }
}

void Rollback::check_after(base::Duration delay) {
  if (timer_ != nullptr) {
    timer_->arm(context_.environment().executor.now() + delay);
  }
}

void Rollback::look() {
  drop_durable_changes();
  if (context_.checkpoints().is_loaded()) {
    for (auto each = stateless_.begin(); each != stateless_.end();) {
      each = restore(each->first, each->second) ? stateless_.erase(each) : std::next(each);
    }
  }
  finish_deletions();
  if (!stateless_.empty() || !deferred_.empty()) {
    check_after(kCheckInterval);
  }
}

bool Rollback::restore(model::ShardId shard, std::optional<base::Instant>& requested_at) {
  replica::Replica& child = *context_.find(shard);
  if (context_.is_installing(shard)) {
    return false;
  }
  bool has_parent = false;
  for (const Change& change : changes_) {
    if (change.other == shard) {
      has_parent = true;
      context_.find(change.shard)->write_out();
    }
  }
  if (child.applied().is_none() && !child.reload_state()) {
    return false;
  }
  if (!child.applied().is_none()) {
    if (requested_at.has_value()) {
      child.set_damaged(context_.is_damaged());
    }
    return true;
  }
  const base::Instant now = context_.environment().executor.now();
  if (!has_parent && (!requested_at.has_value() || now - *requested_at >= kSnapshotRequestRetry)) {
    requested_at = now;
    child.set_damaged(true);  // a leader transfers leadership: only followers get snapshots
    if (!child.leads() && !child.leader().is_none()) {
      ask_for_snapshot(context_, shard, child.protocol().status().first_index.prev());
    }
  }
  return false;
}

void Rollback::finish_deletions() {
  for (const auto& [shard, leaves_tombstone] : std::map(deferred_)) {
    if (!blocks_deletion(shard)) {
      deferred_.erase(shard);
      delete_now_(shard, leaves_tombstone);
    }
  }
  if (deferred_.empty() || context_.environment().executor.now() < next_checkpoint_) {
    return;
  }
  next_checkpoint_ = base::Instant::never();
  context_.checkpoints().flush(guard_.wrap([this](const base::Status&) {
    next_checkpoint_ = context_.environment().executor.now() + kCheckpointRetry;
  }));
}

}  // namespace ostraka::store
