// Computes a shard's starting state from the engine's checkpoint, the log on disk and, for a new
// shard, the initial configuration. recover() is pure, so every crash point can be tested as
// values.
#pragma once

#include "base/result.h"
#include "model/membership.h"
#include "model/shard.h"
#include "port/log_store.h"
#include "protocol/core/protocol.h"
#include "replication/replica/initial_log.h"
#include "replication/replica/replica.h"
#include "storage/kv/state_machine.h"

#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace ostraka::store {

struct Recovery {
  protocol::Recovered recovered;
  std::vector<port::LogEntry> unapplied;
  std::optional<replica::LogPosition> reset_log;
  std::optional<port::LogWrite> first_write;
};

// `keeps_slots` is as in protocol::Protocol. `bounds` is a new shard's key range; unset for the
// meta shard. Errors: corruption (the log starts after the checkpoint, or a configuration entry is
// damaged), format_unknown.
[[nodiscard]] base::Result<Recovery> recover(
    const kv::AppliedState& applied, port::RecoveredLog log,
    const std::shared_ptr<const model::Configuration>& initial, bool keeps_slots = false,
    const std::optional<model::ShardBounds>& bounds = {});

// Whether a shard without state can be rebuilt from its log. The log must begin at the first entry,
// and no split or merge may have given its keys to another shard in this engine: the replay would
// overwrite them. A crash loses the states of both shards, but damage can lose one alone.
// Errors: not_found (it cannot), those of reading the engine.
[[nodiscard]] base::Status check_replay_from_start(const port::RecoveredLog& log,
                                                   port::Engine& engine,
                                                   const kv::SessionLimits& sessions);

using replica::kBootstrapIndex;

// Applies the two bootstrap entries immediately and starts the protocol's log after them. An empty
// replica then always gets a snapshot, never the log from its first entry. Commands from before a
// split would overwrite the newer data of the other half on the same node.
[[nodiscard]] base::Status bootstrap_shard(kv::StateMachine& state, Recovery& recovery);

// Replays splits at start-up, and returns the children. If a child has a log here but no state
// (`is_wanted`), its split entry must be committed, so everything up to that entry is applied
// immediately. Waiting for the leader could fail: it may have only a snapshot, and the child's
// initial state, which only this entry creates, would be lost together with its votes.
//
// The replay stops at a merge. The right shard opens only later, and no child after a merge is
// opened until a checkpoint covers the merge.
using IsWanted = std::function<bool(model::ShardId)>;
[[nodiscard]] base::Result<std::vector<model::ShardId>> apply_splits(kv::StateMachine& state,
                                                                     Recovery& recovery,
                                                                     const IsWanted& is_wanted);

}  // namespace ostraka::store
