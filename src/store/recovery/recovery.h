// What a shard starts from: the engine's checkpoint, the log found on disk, and for a new shard the
// initial configuration. A pure function, so that every crash point can be tested as values.
#pragma once

#include "base/result.h"
#include "kv/state_machine.h"
#include "model/membership.h"
#include "model/shard.h"
#include "port/log_store.h"
#include "protocol/core/protocol.h"
#include "replica/initial_log.h"
#include "replica/replica.h"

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

// `keeps_slots`: of the engine (protocol::Protocol). `bounds`: what a new shard holds; none of the
// home shard.
// Errors: corruption (the log starts behind the checkpoint; a damaged configuration entry),
// format_unknown.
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

// Applies these two at once, and lets the protocol begin behind them: who has nothing then gets a
// snapshot from every leader, never the log from its first entry. Commands from before a split
// would overwrite what the other part has on the same node since.
[[nodiscard]] base::Status bootstrap_shard(kv::StateMachine& state, Recovery& recovery);

// What was split off and has a log here, but no state (`is_wanted`), was split off by an entry that
// is committed, or there would be no such log: everything up to there is applied at once. Waiting
// for the leader to say so could be in vain: it may have a snapshot only, and the beginning of the
// other shard, which nothing but this entry makes, would be lost here together with its votes. Keys
// that are to be taken from another shard end it: that one is open later only, and nothing was
// split off behind them before a checkpoint had them. Returns the shards.
using IsWanted = std::function<bool(model::ShardId)>;
[[nodiscard]] base::Result<std::vector<model::ShardId>> apply_splits(kv::StateMachine& state,
                                                                     Recovery& recovery,
                                                                     const IsWanted& is_wanted);

}  // namespace ostraka::store
