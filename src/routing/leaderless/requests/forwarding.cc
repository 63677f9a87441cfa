// Coordinator: both ends of forwarding a request to an owner of its key, and the write lease.
#include "base/assert.h"
#include "model/cluster_version.h"
#include "routing/leaderless/requests/coordinator.h"
#include "routing/leaderless/requests/key_scan.h"

#include <algorithm>

namespace ostraka::leaderless {
namespace {

// Packs two small numbers into the single number field of a message.
constexpr std::uint64_t kByteValues = 256;
// As long as a silent node counts as live. It must cover the round trips to the forwarding node and
// to the other owners. A client waits this long for UNKNOWN when the coordinator fails.
constexpr base::Duration kWriteLease = base::Duration::milliseconds(800);
// The holder leaves this fraction of a lease unused, to allow for clock drift.
constexpr std::int64_t kLeaseDriftParts = 16;

// The cause is that owner's own disk or load, so another owner may succeed.
bool is_local_to_owner(base::ErrorCode code) {
  return code == base::ErrorCode::disk_full || code == base::ErrorCode::busy;
}

}  // namespace

void Coordinator::on_forward(model::NodeId from, const Message& message) {
  const std::uint64_t level = message.number % kByteValues;
  const auto left_ms = static_cast<std::uint32_t>(message.number / kByteValues);
  Request request{.command = base::Buffer::copy(message.body),
                  .operation = {},
                  .deadline = context_.now() + base::Duration::milliseconds(left_ms),
                  .is_forwarded = true};
  if (!codec::CommandReader(request.command.view()).next(request.operation).value_or(false) ||
      request.operation.keyspace != message.keyspace ||
      level > static_cast<std::uint64_t>(router::ConsistencyLevel::session_all)) {
    context_.refuse(from, message.id, {base::ErrorCode::malformed, "forwarded command"});
    return;
  }
  request.level = static_cast<router::ConsistencyLevel>(level);
  if (message.key == kNeedsLease) {
    request.grantor = from;
    request.grantor_id = message.id;
  }
  start(std::move(request), [this, from, id = message.id](base::Result<std::string> results,
                                                          router::QuorumAcks reached) {
    if (results.has_value()) {
      const std::uint64_t replicas = reached.owners + kByteValues * reached.fallback_replicas;
      context_.answer(from, 0, {.id = id, .number = replicas, .body = *results});
    } else {
      context_.refuse(from, id, results.error());
    }
  });
}

// Prefers an owner, which has the record locally and is already among its actors.
model::NodeId Coordinator::better_coordinator(const Run& run, const Keyspace& keyspace) const {
  const Owners& owners = keyspace.owners;
  const Nodes now = owners.now(run.partition);
  const Nodes next = is_scan(run.request.operation) ? Nodes() : owners.next(run.partition);
  if (run.request.is_forwarded || is_among(now, context_.self()) ||
      is_among(next, context_.self())) {
    return {};
  }
  model::NodeId far;
  for (const Nodes group : {now, next}) {
    for (const model::NodeId owner : group) {
      if (context_.liveness.is_live(owner) && !is_among(run.unable, owner)) {
        if (owners.zone_of(owner) == owners.zone_of(context_.self())) {
          return owner;
        }
        far = far.is_none() ? owner : far;
      }
    }
  }
  const bool stays_near = run.request.level == router::ConsistencyLevel::local_quorum &&
                          !is_scan(run.request.operation);
  return stays_near ? model::NodeId() : far;
}

void Coordinator::forward(At at, const Keyspace& keyspace, model::NodeId to) {
  Run& run = at->second;
  OSTRAKA_ASSERT(!run.request.is_forwarded && to != context_.self(), "a request makes one hop");
  const bool needs_lease = may_write(run.request) && context_.environment.host.cluster_version() >=
                                                         model::kClusterVersionForwardLeases;
  run.phase = Phase::forwarded;
  run.forwarding = {.to = to,
                    .needs_lease = needs_lease,
                    .may_have_written = may_write(run.request) && !needs_lease};
  ++context_.counters.forwarded;
  codec::CommandBuilder command;
  command.add(run.request.operation);
  const auto left_ms = static_cast<std::uint64_t>(
      std::max<std::int64_t>((run.request.deadline - context_.now()).as_milliseconds(), 0));
  context_.send(to, keyspace,
                {.kind = Kind::forward,
                 .id = at->first,
                 .number = static_cast<std::uint64_t>(run.request.level) + kByteValues * left_ms,
                 .key = needs_lease ? kNeedsLease : base::ByteView(),
                 .body = command.take()});
}

void Coordinator::on_forwarded_answer(At at, const Message& answer) {
  Run& run = at->second;
  if (answer.kind == Kind::done) {
    finish(at, std::string(answer.body),
           {.owners = static_cast<std::uint8_t>(answer.number % kByteValues),
            .fallback_replicas = static_cast<std::uint8_t>(answer.number / kByteValues)});
    return;
  }
  base::Error error = error_in(answer);
  if (error.code == base::ErrorCode::stale_epoch || error.code == base::ErrorCode::shutting_down) {
    run.phase = Phase::resting;  // nothing was done; the next tick routes it again
  } else if (is_local_to_owner(error.code) && !is_scan(run.request.operation)) {
    run.unable.push_back(run.forwarding.to);
    run.refusal = std::move(error);
    begin(at);
  } else {
    finish(at, std::unexpected(std::move(error)), {});
  }
}

void Coordinator::on_coordinator_lost(At at) {
  Forwarding& forwarding = at->second.forwarding;
  OSTRAKA_ASSERT(at->second.phase == Phase::forwarded, "only a forwarded request has a lease");
  forwarding.is_lost = true;
  if (!forwarding.may_have_written) {
    begin(at);  // with a new identifier, so the old attempt never gets a lease
  } else if (context_.now() >= forwarding.leased_until) {
    ++context_.counters.without_quorum;
    give_up(at, {base::ErrorCode::no_quorum, "the node that coordinates it was lost"});
  }
}

void Coordinator::check_forwarded(At at) {
  const Run& run = at->second;
  const Forwarding& forwarding = run.forwarding;
  const bool is_overdue = context_.now() - run.requested_at >= kRetryInterval;
  if (is_overdue) {  // its last ack may have reset the failure detector
    context_.liveness.on_asked(forwarding.to);
  }
  if (context_.now() >= run.request.deadline) {
    OSTRAKA_ASSERT(forwarding.leased_until <= context_.now(), "no lease outlasts its request");
    ++context_.counters.without_quorum;
    give_up(at, {base::ErrorCode::no_quorum, {}});
  } else if (forwarding.is_lost || !context_.liveness.is_live(forwarding.to)) {
    on_coordinator_lost(at);
  } else if (is_overdue && !may_write(run.request) &&
             context_.now() - run.requested_at >= (run.requested_at - run.began) * 2) {
    // A new attempt discards the reply to this one, so each attempt waits longer than the last.
    // Otherwise a read whose two round trips exceed kRetryInterval would never finish.
    begin(at);
  }
}

// Sent together with the read round, so that it adds no round trip unless R is 1.
void Coordinator::request_lease(At at, const Keyspace& keyspace) {
  Run& run = at->second;
  run.lease_asked_at = context_.now();
  run.lease_ends = {};
  context_.send(run.request.grantor, keyspace,
                {.kind = Kind::lease_request, .id = at->first, .number = run.request.grantor_id});
}

void Coordinator::on_lease_request(model::NodeId from, const Message& request) {
  std::int64_t granted_ms = 0;
  if (const auto at = runs_.find(request.number); at != runs_.end()) {
    Run& run = at->second;
    Forwarding& forwarding = run.forwarding;
    if (run.phase == Phase::forwarded && forwarding.to == from && forwarding.needs_lease &&
        !forwarding.is_lost) {
      granted_ms = std::min(kWriteLease, run.request.deadline - context_.now()).as_milliseconds();
    }
    if (granted_ms > 0) {
      forwarding.may_have_written = true;
      forwarding.leased_until = std::max(forwarding.leased_until,
                                         context_.now() + base::Duration::milliseconds(granted_ms));
    }
  }
  context_.answer(from, 0,
                  {.kind = Kind::lease_reply,
                   .id = request.id,
                   .number = static_cast<std::uint64_t>(std::max<std::int64_t>(granted_ms, 0))});
}

void Coordinator::on_lease_reply(model::NodeId from, const Message& reply) {
  const auto at = runs_.find(reply.id);
  if (at == runs_.end() || at->second.phase != Phase::reading ||
      at->second.request.grantor != from) {
    return;
  }
  if (reply.number == 0) {
    give_up(at, {base::ErrorCode::no_quorum, "the node that forwarded it no longer waits"});
    return;
  }
  const auto longest_ms = static_cast<std::uint64_t>(kWriteLease.as_milliseconds());
  const base::Duration granted =
      base::Duration::milliseconds(static_cast<std::int64_t>(std::min(reply.number, longest_ms)));
  // Counted from the request, because the reply may have been delayed.
  at->second.lease_ends = at->second.lease_asked_at + (granted - granted / kLeaseDriftParts);
  advance(at);
}

bool Coordinator::lacks_lease(const Run& run) const {
  return !run.request.grantor.is_none() && context_.now() >= run.lease_ends;
}

bool Coordinator::has_waited_for_lease(const Run& run) const {
  return !run.request.grantor.is_none() && context_.now() - run.lease_asked_at >= kWriteLease;
}

}  // namespace ostraka::leaderless
