#include "replication/replica_store/recovery/keyspace_shard_salvage.h"

#include "base/planted_bug.h"
#include "codec/command/store_failure.h"
#include "model/replication_descriptor.h"
#include "model/shard_id_ranges.h"
#include "protocol/engines/engines.h"
#include "replication/replica_store/recovery/log_tail_replay.h"
#include "replication/replica_store/recovery/recovery.h"
#include "replication/replica_store/recovery/salvage_entries.h"
#include "replication/replica_store/store.h"
#include "storage/kv/deferred_log.h"
#include "storage/tables/table_cache.h"

#include <set>
#include <utility>

namespace ostraka::store {

bool is_salvaged(const kv::StateMachine& state) {
  const std::shared_ptr<const model::Configuration> members = state.configuration();
  return state.bounds().has_value() && members != nullptr && members->voters.empty();
}

kv::StateMachine salvage_state(model::ShardId shard, port::Engine& engine,
                               tables::TableFetcher* tables, bool tolerates_log_gaps) {
  kv::StateMachineOptions options;
  options.learns_bounds = true;
  options.write_behind_bytes = 0;
  options.cache_bytes = 0;
  options.tolerates_log_gaps = tolerates_log_gaps;
  options.tables = tables;
  return kv::StateMachine(shard, engine, Options{}.sessions, options);
}

kv::StateMachine KeyspaceShardSalvage::state_of(model::ShardId shard) const {
  const auto replica = replicas_.find(shard);
  return salvage_state(shard, engine_, tables_,
                       replica != replicas_.end() && replica->second.has_gaps);
}

base::Result<KeyspaceShardSalvage::Found> KeyspaceShardSalvage::examine(
    port::LogStore& log, model::ShardId external_log) {
  OSTRAKA_ASSIGN(const std::vector<model::ShardId> stored, kv::shards_in(engine_));
  std::set<model::ShardId> shards(stored.begin(), stored.end());
  for (const model::ShardId shard : log.shards()) {
    shards.insert(shard);
  }
  shards.erase(model::kMetaShard);
  shards.erase(external_log);
  Found found;
  for (const model::ShardId shard : shards) {
    // Replaying the log of a merged shard would overwrite its neighbour's newer data.
    OSTRAKA_ASSIGN(const bool has_replica_tombstone, kv::has_replica_tombstone(engine_, shard));
    if (has_replica_tombstone) {
      continue;
    }
    kv::StateMachine state = state_of(shard);
    OSTRAKA_ASSIGN(const kv::AppliedState applied, state.load());
    if (state.is_log_only()) {
      continue;  // it has no keys, so the operator must not count on it
    }
    OSTRAKA_ASSIGN(port::RecoveredLog recovered, log.take_recovered(shard));
    if (applied.index.is_none() && recovered.start.is_none() && recovered.entries.empty()) {
      continue;  // a new replica that has not received anything
    }
    OSTRAKA_ASSIGN(found[shard], newest_write(applied.log_time, recovered.entries));
    OSTRAKA_ASSIGN(const bool is_deferred, kv::has_deferred_log(engine_, shard));
    if (is_deferred) {
      gaps_.deferred[shard] = "an earlier recovery could not read its tables";
      continue;
    }
    OSTRAKA_TRY(take_log(shard, applied, std::move(recovered)));
  }
  return found;
}

base::Status KeyspaceShardSalvage::take_log(model::ShardId shard, const kv::AppliedState& applied,
                                            port::RecoveredLog log) {
  ShardReplica& piece = replicas_[shard];
  const bool is_whole = !log.entries.empty() && log.entries.front().meta.index.prev().is_none();
  if (applied.index.is_none() && !is_whole) {
    piece.waiting_log = std::move(log);
    return {};
  }
  const protocol::Engine* const chosen = protocol::find_engine(model::chosen_engine_of(shard));
  const bool keeps_slots = (chosen == nullptr ? keeps_slots_ : chosen->keeps_slots) &&
                           model::descriptor_of(shard).uses_consensus_engine;
  OSTRAKA_ASSIGN(Recovery recovery, recover(applied, std::move(log), nullptr, keeps_slots));
  // An interrupted run may have passed a missing slot. The log then no longer matches the state.
  piece.has_gaps = has_gaps(applied.index, recovery.unapplied) || recovery.reset_log.has_value();
  if (!planted(base::PlantedBug::store_recovers_checkpoint_only)) {
    piece.unapplied = std::move(recovery.unapplied);
  }
  return {};
}

// Applies as much of one log as possible; true when that changed something. A merge waits until
// the log of the right shard is applied, since that log holds the freeze.
base::Result<bool> KeyspaceShardSalvage::advance(model::ShardId shard, bool skips_blocked_merge) {
  ShardReplica& piece = replicas_.at(shard);
  if (!piece.waiting_log.has_value() && piece.unapplied.empty()) {
    return false;
  }
  kv::StateMachine state = state_of(shard);
  OSTRAKA_ASSIGN(const kv::AppliedState before, state.load());
  if (piece.waiting_log.has_value()) {
    if (before.index.is_none()) {
      return false;
    }
    OSTRAKA_TRY(take_log(shard, before, *std::exchange(piece.waiting_log, std::nullopt)));
    return true;  // the next round opens the state for this log
  }
  bool is_blocked = false;
  base::Status looked;
  const auto neighbour_state = [&](model::ShardId right, model::LogIndex frozen_at) {
    if (const auto deferred = gaps_.deferred.find(right); deferred != gaps_.deferred.end()) {
      looked = base::fail(base::ErrorCode::store_unavailable, deferred->second);
      return LogTailReplay::NeighbourState::coming;
    }
    const auto other = replicas_.find(right);
    const bool is_behind = other != replicas_.end() && (other->second.waiting_log.has_value() ||
                                                        !other->second.unapplied.empty());
    kv::StateMachine neighbour = state_of(right);
    if (auto loaded = neighbour.load(); !loaded.has_value()) {
      looked = std::unexpected(std::move(loaded).error());
      return LogTailReplay::NeighbourState::coming;
    }
    if (!is_behind && neighbour.freeze().has_value() && neighbour.freeze()->at == frozen_at) {
      return LogTailReplay::NeighbourState::frozen;
    }
    is_blocked = !std::exchange(skips_blocked_merge, false);
    return is_blocked ? LogTailReplay::NeighbourState::coming
                      : LogTailReplay::NeighbourState::never;
  };
  const base::Status applied =
      LogTailReplay(neighbour_state, [](model::ShardId) {}).apply(state, piece.unapplied);
  if (!applied.has_value() && !is_blocked) {
    OSTRAKA_TRY(step_around(shard, (looked.has_value() ? applied : looked).error()));
    return true;
  }
  OSTRAKA_TRY(state.write_out());
  if (!is_blocked) {
    piece.unapplied.clear();
  }
  return !is_blocked || state.applied() > before.index;
}

// The store may return, but damaged local data does not. Other errors concern the whole node.
base::Status KeyspaceShardSalvage::step_around(model::ShardId shard, const base::Error& error) {
  OSTRAKA_ASSIGN(const kv::AppliedState applied, state_of(shard).load());
  ShardReplica& piece = replicas_.at(shard);
  std::vector<port::LogEntry>& entries = piece.unapplied;
  const auto next = first_after(entries, applied.index);
  if (codec::is_store_error(error.code)) {
    entries.erase(entries.begin(), next);
    if (piece.has_gaps) {  // an entry with the index 0 tells the server
      entries.insert(entries.begin(), entry_of(protocol::EntryKind::noop, {}, {}, {}));
    }
    OSTRAKA_TRY(kv::defer_log(engine_, shard, applied.configuration_index, entries));
    gaps_.deferred[shard] = error.to_string();
    entries.clear();
  } else if (error.code == base::ErrorCode::corruption && next != entries.end()) {
    entries.erase(next);
    piece.has_gaps = true;
    ++gaps_.lost_entries[shard];
  } else {
    return std::unexpected(error);
  }
  return {};
}

base::Result<bool> KeyspaceShardSalvage::advance_all(bool skips_blocked_merge) {
  bool has_advanced = false;
  for (const auto& [shard, piece] : replicas_) {
    OSTRAKA_ASSIGN(const bool advanced, advance(shard, skips_blocked_merge && !has_advanced));
    has_advanced = has_advanced || advanced;
  }
  return has_advanced;
}

// Logs depend on each other through splits and merges, so they are applied in rounds. When no log
// can advance, the freeze that a merge waits for never reached this node: that merge is skipped and
// both shards keep their own keys.
base::Status KeyspaceShardSalvage::apply_logs() {
  for (bool has_advanced = true; has_advanced;) {
    OSTRAKA_ASSIGN(has_advanced, advance_all(/*skips_blocked_merge=*/false));
    if (!has_advanced) {
      OSTRAKA_ASSIGN(has_advanced, advance_all(/*skips_blocked_merge=*/true));
    }
  }
  return {};
}

base::Status KeyspaceShardSalvage::mark_replicas() {
  OSTRAKA_ASSIGN(const std::vector<model::ShardId> shards, kv::shards_in(engine_));
  for (const model::ShardId shard : shards) {
    if (shard == model::kMetaShard) {
      continue;
    }
    kv::StateMachine state = state_of(shard);
    OSTRAKA_ASSIGN(const kv::AppliedState applied, state.load());
    if (!is_salvaged(state)) {
      LogTailReplay rest(
          [](model::ShardId, model::LogIndex) { return LogTailReplay::NeighbourState::never; },
          [](model::ShardId) {});
      OSTRAKA_TRY(rest.apply(state, {configuration_entry({}, applied.index.next(), applied.term)}));
      OSTRAKA_TRY(state.write_out());
    }
  }
  return {};
}

void KeyspaceShardSalvage::carry_out(OnDone on_done) {
  const tables::AllowStoreWaits waits;
  base::Status status = apply_logs();
  if (status.has_value()) {
    status = mark_replicas();
  }
  // `busy` means that the memtables are full; the work continues after a flush.
  if (!status.has_value() && status.error().code != base::ErrorCode::busy) {
    on_done(std::move(status));
    return;
  }
  engine_.flush(guard_.wrap([this, is_complete = status.has_value(),
                             done = std::move(on_done)](const base::Status& flushed) mutable {
    if (is_complete || !flushed.has_value()) {
      done(flushed);
    } else {
      carry_out(std::move(done));
    }
  }));
}

}  // namespace ostraka::store
