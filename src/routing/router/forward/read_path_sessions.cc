// Session consistency: a replica may answer a session's read only if it has everything that the
// session has written or seen. Design: docs/design/0023.
#include "base/planted_bug.h"
#include "routing/router/forward/read_path.h"

#include <algorithm>

namespace ostraka::router {
namespace {

constexpr base::Duration kAnyStaleness = base::Duration::seconds(86'400);  // the most in a frame

}  // namespace

ReplicaProgress ReadPath::state_here() const {
  const std::optional<replica::LogPosition> applied = context_.shard.applied();
  if (!applied.has_value()) {
    return {};
  }
  return {.shard = context_.options.shard, .term = applied->term, .index = applied->index};
}

bool ReadPath::has_last_read(const SessionProgress& mark, const ReplicaProgress& state) const {
  if (mark.last_read.shard.is_none()) {
    return false;
  }
  if (planted(base::PlantedBug::router_session_in_any_copy)) {
    return mark.last_read.shard == context_.options.shard;
  }
  return state.has_reached(mark.last_read) ||
         (planted(base::PlantedBug::router_session_of_one_shard) &&
          mark.last_read.shard != context_.options.shard);
}

bool ReadPath::ask_for_session(ReadSlot& slot) {
  const Consistency& wanted = slot.call->consistency;
  const SessionProgress& mark = *wanted.mark;
  const base::Instant now = context_.executor.now();
  if (now < mark.leader_until) {
    slot.redirected = true;
    return false;
  }
  if (!mark.restricts_replicas) {
    return false;
  }
  const bool is_unbounded = wanted.kind == ConsistencyKind::stale;
  if (!are_replicas_near_ && has_last_read(mark, state_here())) {
    // A transaction that the session has seen in another shard may still be a write intent here.
    slot.checks_intents = true;
    ask_replica(slot,
                is_unbounded ? replica::ReadKind::stale : replica::ReadKind::bounded_staleness);
    return true;
  }
  const base::Duration since = std::max(now - mark.seen_by, base::Duration());
  slot.fresh_for = mark.seen_by;
  slot.max_staleness = is_unbounded ? since : std::min(since, wanted.max_staleness);
  if (!are_replicas_near_ || !ask_any(slot)) {
    ask_replica(slot, replica::ReadKind::bounded_staleness);
  }
  return true;
}

// The receiver counts `max_staleness` from a later instant, which only makes the bound stricter.
ForwardedRead ReadPath::as_session_read(const ReadSlot& slot) const {
  const Consistency& wanted = slot.call->consistency;
  const bool is_unbounded = wanted.kind == ConsistencyKind::stale;
  ForwardedRead read{
      .id = slot.number, .command = slot.command.view(), .max_staleness = slot.max_staleness};
  if (!slot.fresh_for.has_value()) {  // no session restricts it
    read.max_staleness = is_unbounded ? kAnyStaleness : wanted.max_staleness;
  } else if (wanted.mark->last_read.shard == context_.options.shard) {
    read.term = wanted.mark->last_read.term;
    read.index = wanted.mark->last_read.index;
    read.bound_if_reached = is_unbounded ? std::nullopt : std::optional(wanted.max_staleness);
  }
  return read;
}

bool ReadPath::takes_for_session(ReadSlot& slot) {
  Consistency& wanted = slot.call->consistency;
  SessionProgress& mark = *wanted.mark;
  if (slot.redirected) {
    wanted.kind = ConsistencyKind::linearizable;
  }
  if (wanted.kind == ConsistencyKind::linearizable || !mark.restricts_replicas) {
    return true;
  }
  // Other calls of a pipeline may have advanced the session while this read waited.
  const ReplicaProgress here = slot.served_at.shard.is_none() ? state_here() : slot.served_at;
  if (!has_last_read(mark, here) &&
      !(slot.fresh_for.has_value() && mark.seen_by <= *slot.fresh_for)) {
    return false;
  }
  // Uses the time at which this state was first seen, not the current time, so that a session needs
  // no further contact with a leader while nothing is written.
  if (here != noticed_) {
    noticed_ = here;
    noticed_at_ = context_.executor.now();
  }
  mark.seen_by = std::max(mark.seen_by, noticed_at_);
  mark.last_read = noticed_;
  wanted.is_progress_updated = true;
  return true;
}

}  // namespace ostraka::router
