#include "kv/mvcc/mvcc_operations.h"

#include "base/hash.h"
#include "codec/txn/mvcc.h"

#include <algorithm>

namespace ostraka::kv {
namespace {

void tell_past_status(const ShardState& state, codec::ResultWriter& out) {
  const std::optional<model::ShardBounds>& bounds = state.meta.extent.bounds();
  codec::write_past_status({.upper = bounds.has_value() ? bounds->upper : std::string(),
                            .now = state.past.now(),
                            .since = state.past.since(),
                            .held_ms = state.past.held_ms(state.log_time_of_read()),
                            .policy_ms = state.past.policy_ms()},
                           out);
}

void hold_past(ShardState& state, const codec::Operation& operation) {
  state.past.hold(operation.number2, operation.number,
                  operation.key2.empty() ? 0 : base::hash64(operation.key2));
}

void keep_past(ShardState& state, const codec::Operation& operation, codec::ResultWriter& out) {
  const codec::Moment closed = Past::bounded(operation.deadline_ms);
  if ((operation.flags & codec::kPastAnyDistance) == 0 && !state.past.is_near(closed)) {
    out.failure(codec::Failure::clocks_differ);
    return;
  }
  if ((operation.flags & codec::kPastPolicy) != 0) {
    state.past.set_policy(operation.number);
  } else {
    hold_past(state, operation);
  }
  state.past.reach(closed + 1);
  tell_past_status(state, out);
}

// The shards of other keyspaces are sealed meanwhile: `deadline_ms` is the latest moment of those.
void fix_moment(ShardState& state, const codec::Operation& operation, codec::ResultWriter& out) {
  hold_past(state, operation);
  codec::FixedMoment fixed{.since = state.past.since()};
  if ((operation.flags & codec::kPastRenews) == 0) {
    fixed.moment = std::max(state.past.now(), Past::bounded(operation.deadline_ms));
    state.past.reach(fixed.moment + 1);
  }
  codec::write_fixed_moment(fixed, out);
}

}  // namespace

void perform_about_past(ShardState& state, const codec::Operation& operation,
                        codec::ResultWriter& out) {
  if (operation.code == codec::OpCode::past_status) {
    tell_past_status(state, out);
    return;
  }
  // The past has no overlay. And only its router can fix a moment of a keyspace that is cut.
  const bool fixes = operation.code == codec::OpCode::fix_moment;
  if (state.is_trying() || (fixes && state.options.learns_bounds)) {
    out.failure(codec::Failure::bad_arguments);
    return;
  }
  fixes ? fix_moment(state, operation, out) : keep_past(state, operation, out);
  state.write_at(state.past.now());
}

}  // namespace ostraka::kv
