#include "replication/replica_store/recovery/deferred_logs.h"

#include "model/shard_id_ranges.h"
#include "replication/replica_store/recovery/keyspace_shard_salvage.h"
#include "replication/replica_store/snapshot/snapshot_bounds.h"
#include "storage/kv/deferred_log.h"

#include <iterator>
#include <tuple>
#include <utility>

namespace ostraka::store {

DeferredLogs::DeferredLogs(Context& context, OpenChild open_child)
    : context_(context),
      open_child_(std::move(open_child)),
      timer_(context.environment().executor.make_timer([this] { work(); })) {}

bool DeferredLogs::is_deferred(model::ShardId shard) {
  return model::has_shared_storage(shard) &&
         kv::has_deferred_log(context_.environment().engine, shard).value_or(true);
}

bool DeferredLogs::complete(model::ShardId shard) {
  if (is_deferred(shard)) {
    if (replays_.try_emplace(shard, TableWait(context_.environment(), *timer_)).second) {
      timer_->arm(context_.environment().executor.now());
    }
    return false;
  }
  // The neighbour's entries may absorb this replica, and then write to its keys.
  const auto& freeze = context_.find(shard)->state_machine().freeze();
  return !freeze.has_value() || !is_deferred(freeze->left);
}

void DeferredLogs::add_waits(std::map<model::ShardId, TableWait*>& waits) {
  for (auto& [shard, replay] : replays_) {
    waits[shard] = &replay.tables;
  }
}

void DeferredLogs::work() {
  for (auto each = replays_.begin(); each != replays_.end();) {
    const replica::Replica* const replica = context_.find(each->first);
    const bool is_over = replica == nullptr || advance(each->first, each->second).has_value();
    each = is_over ? replays_.erase(each) : std::next(each);
  }
  if (!replays_.empty()) {
    timer_->arm(context_.environment().executor.now() + TableWait::kRetry);
  }
}

LogTailReplay::NeighbourState DeferredLogs::neighbour_state(model::ShardId right,
                                                            model::LogIndex frozen_at) {
  if (is_deferred(right)) {
    return LogTailReplay::NeighbourState::coming;
  }
  return context_.has_frozen(right, frozen_at) &&
                 context_.find(right)->state_machine().freeze()->at == frozen_at
             ? LogTailReplay::NeighbourState::frozen
             : LogTailReplay::NeighbourState::never;
}

base::Status DeferredLogs::advance(model::ShardId shard, Replay& replay) {
  if (!replay.tables.is_ready() || context_.is_damaged() || !context_.is_engine_settled() ||
      context_.is_installing(shard)) {
    return base::fail(base::ErrorCode::busy);
  }
  port::Engine& engine = context_.environment().engine;
  replica::Replica& replica = *context_.find(shard);
  if (is_absorbed(replica.state_machine())) {  // the snapshot of a live shard has replaced its keys
    return kv::remove_deferred_log(engine, shard);
  }
  if (replay.entries.empty()) {
    OSTRAKA_ASSIGN(replay.entries, kv::read_deferred_log(engine, shard));
  }
  OSTRAKA_TRY(replica.state_machine().write_out());
  const bool has_gap_marker =
      !replay.entries.empty() && replay.entries.front().meta.index.is_none();
  kv::StateMachine state =
      salvage_state(shard, engine, context_.environment().tables, has_gap_marker);
  OSTRAKA_TRY(state.load());
  std::vector<model::ShardId> changed{shard};
  LogTailReplay rest(std::bind_front(&DeferredLogs::neighbour_state, this),
                     [&changed](model::ShardId right) { changed.push_back(right); });
  const base::Status applied = replay.tables.apply(rest, state, replay.entries);
  // A child is open already if the engine has lost its split and the replay has repeated it.
  changed.insert(changed.end(), rest.children().begin(), rest.children().end());
  for (const model::ShardId each : changed) {
    if (replica::Replica* const open = context_.find(each)) {
      std::ignore = open->reload_state();  // an engine that reopens reloads all replicas
    } else {
      open_child_(shard, each);
    }
  }
  OSTRAKA_TRY(applied);
  return kv::remove_deferred_log(engine, shard);
}

}  // namespace ostraka::store
