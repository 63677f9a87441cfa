#include "kv/reshard/fence_operations.h"

#include "codec/cluster/migration_fence.h"
#include "codec/txn/transaction.h"

#include <algorithm>
#include <limits>

namespace ostraka::kv {
namespace {

using codec::GateState;

// What has closed never serves the same keys again, and what has opened takes no more pieces.
GateState state_behind(const Gate& gate, const codec::GateOrder& order) {
  const bool is_shut = gate.state == GateState::closed || gate.state == GateState::vacated;
  if (order.state == GateState::filling) {
    return gate.state == GateState::open && gate.attempt == order.attempt ? GateState::open
                                                                          : GateState::filling;
  }
  return is_shut && order.state != GateState::vacated ? gate.state : order.state;
}

// The record of a commit would go with the keyspace, while another shard may still ask for it.
// Those of the home shard stay where they are.
// Only what is from before the log time `until_ms` counts.
bool is_drained(const ShardState& state, std::int64_t until_ms) {
  const Claims& claims = state.claims;
  const auto is_staged = [until_ms](const KeyClaim& claim) {
    return claim.is_staged() && claim.heard_ms < until_ms;
  };
  return !state.meta.extent.bounds().has_value() ||
         (!(claims.seal().has_value() && is_staged(*claims.seal())) &&
          std::ranges::none_of(claims.queues().all(),
                               [&](const auto& row) { return is_staged(row->value.front()); }) &&
          std::ranges::none_of(claims.decisions().all(), [until_ms](const auto& row) {
            return row->value.is_committed && row->value.taken_ms < until_ms;
          }));
}

// Of a gate that marks. Who begins a round has ended the pass over the last but one.
void begin_round(ShardState& state, model::KeyspaceId keyspace, const Gate& before,
                 const codec::GateOrder& order, Gate& gate) {
  const bool goes_on = before.marks() && before.attempt == order.attempt;
  gate.round = std::max<std::uint64_t>(order.round, goes_on ? before.round : 1);
  gate.marked = goes_on ? before.marked : state.prefix(keyspace);
  if (!goes_on && before.marks()) {
    state.gates.drop_marks_before(keyspace, before.round + 1);
  } else if (goes_on && gate.round > before.round) {
    state.gates.drop_marks_before(keyspace, gate.round - 1);
  }
}

void open_filled(ShardState& state, const codec::GateOrder& order) {
  // What had expired in its old place must not come back.
  state.meta.applied.log_time =
      std::max(state.meta.applied.log_time, base::WallTime::from_milliseconds(order.log_time_ms));
  state.begin_moment();
  state.past.reach(Past::bounded(order.moment) + 1);  // behind the transactions that it holds
  state.write_at(state.past.now());
  state.past.begin_anew();  // pieces leave no former rows
  state.note_removals();
  state.awaited.note_all();
}

}  // namespace

base::Status FenceOperations::set_gate(const Operation& operation, bool in_script, Writer& out) {
  const std::optional<codec::GateOrder> order = codec::read_gate_order(operation);
  if (!order.has_value() || in_script) {
    out.failure(codec::Failure::bad_arguments);
    return {};
  }
  const model::KeyspaceId keyspace = operation.keyspace;
  const bool is_first = state_.gates.find(keyspace) == nullptr;
  const Gate before = is_first ? Gate() : *state_.gates.find(keyspace);
  if (order->epoch < before.epoch) {
    out.nil();
    return {};
  }
  const bool is_anew = before.attempt != order->attempt;
  // As a copy that went on by force without ever having heard of the attempt.
  const bool has_lost_pieces = order->state == GateState::filling && order->round != 0;
  Gate gate{.state = state_behind(before, *order),
            .epoch = order->epoch,
            .attempt = order->attempt,
            .is_spoiled = is_anew ? has_lost_pieces : before.is_spoiled};
  if (gate.marks()) {
    begin_round(state_, keyspace, before, *order, gate);
  } else if (before.marks()) {
    state_.gates.drop_marks_before(keyspace, before.round + 1);
  }
  if ((gate.state == GateState::filling && is_anew && !is_first) ||
      (gate.state == GateState::vacated && before.state != gate.state)) {
    std::string result;
    Writer dropped(result);
    key_operations_.flush_keyspace({.code = codec::OpCode::flush_keyspace, .keyspace = keyspace},
                                   dropped);
  }
  if (gate.state == GateState::open && before.state == GateState::filling) {
    open_filled(state_, *order);
  }
  state_.gates.set(keyspace, gate);
  const std::int64_t log_time_ms = state_.meta.applied.log_time.as_milliseconds();
  const std::int64_t drained_until_ms = gate.state == GateState::leaving
                                            ? log_time_ms - codec::kClaimLeaseMs
                                            : std::numeric_limits<std::int64_t>::max();
  const auto& bounds = state_.meta.extent.bounds();
  codec::write_gate_report({.upper = bounds.has_value() ? bounds->upper : std::string(),
                            .state = gate.state,
                            .round = gate.round,
                            .is_spoiled = state_.gates.is_spoiled(keyspace, gate),
                            .is_drained = is_drained(state_, drained_until_ms),
                            .log_time_ms = log_time_ms,
                            .moment = state_.past.now()},
                           out);
  return {};
}

}  // namespace ostraka::kv
