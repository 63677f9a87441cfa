#include "cluster/standby/roles/switchover.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "cluster/standby/shards/close_timestamp.h"
#include "port/task/combine.h"
#include "port/task/wait.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::standby {
namespace {

// Longer than an attempt.
constexpr base::Duration kDecisionOverdue = base::Duration::seconds(8);

// Returns the primary's last change.
port::Task<base::Result<codec::Timestamp>> demote_primary(Run* run) {
  const ControlRequest request{.kind = ControlKind::demote,
                               .pair = run->record.pairing.pair,
                               .attempt = run->record.state.attempt};
  const base::Instant sent_at = run->host.executor.now();
  OSTRAKA_CO_ASSIGN(const ControlReply reply,
                    co_await run->peer->send(request, run->switchover.deadline - sent_at));
  const std::int64_t waited_ms = (run->host.executor.now() - sent_at).as_milliseconds();
  const auto before_pause =
      base::Duration::milliseconds(std::clamp<std::int64_t>(reply.milliseconds, 0, waited_ms));
  // An earlier run may have paused the writes already.
  run->switchover.paused_at = std::min(run->switchover.paused_at, sent_at + before_pause);
  co_return reply.timestamp;
}

// Returns the timestamp of the takeover. `blocker` says what has failed if the time runs out.
port::Task<base::Result<codec::Timestamp>> prepare_takeover(Run* run, std::string* blocker) {
  *blocker = "the primary did not stop its writes";
  OSTRAKA_CO_ASSIGN(const codec::Timestamp last_change, co_await demote_primary(run));

  *blocker = "the standby did not apply the last changes";
  OSTRAKA_CO_TRY(co_await run->follower->reach(last_change));
  OSTRAKA_CO_TRY(co_await run->follower->stop());

  *blocker = "a shard of the standby did not answer";
  std::vector<model::KeyspaceId> parts;
  for (const PartMapping& part : run->store.progress().visible_parts()) {
    parts.push_back(part.local);
  }
  const FenceOutcome drained =
      co_await run->fence({.parts = parts,
                           .mode = codec::StandbyMode::read_only,
                           .retention_ms = run->record.pairing.retention_ms,
                           .expects_copy = true,
                           .drains = true});
  if (const Progress& progress = run->store.progress();
      !drained.lost_writes.empty() || progress.is_damaged || !progress.hidden_parts().empty()) {
    co_return base::fail(base::ErrorCode::corruption, "the standby's copy is incomplete");
  }

  // Every change that the follower has made is at or before the timestamp, and every client's write
  // will be after it. The old primary can therefore follow from exactly there.
  const codec::Timestamp timestamp = std::max(drained.latest_clock, drained.latest_change);
  OSTRAKA_CO_TRY(co_await close_timestamp(&run->host.router, std::move(parts), timestamp));
  co_return timestamp;
}

port::Task<base::Result<codec::Timestamp>> prepare_takeover_in_time(Run* run) {
  const base::Instant deadline = run->switchover.deadline;
  if (run->switchover.attempt != run->record.state.attempt ||
      run->host.executor.now() >= deadline) {
    // Nobody waits for this attempt, and a change of roles should never come as a surprise.
    co_return base::fail(base::ErrorCode::cancelled, "it was interrupted");
  }
  std::string blocker;
  const auto prepared = co_await port::until(deadline, prepare_takeover(run, &blocker));
  // The call to the primary has the same deadline, and may notice it first.
  if (prepared.has_value() && run->host.executor.now() < deadline) {
    co_return *prepared;
  }
  const std::string error = run->follower->status().error;
  co_return base::fail(base::ErrorCode::deadline_exceeded,
                       fmt::format("{} in time{}{}", blocker, error.empty() ? "" : ": ", error));
}

port::Task<> take_over_or_cancel(Run* run) {
  const std::uint64_t attempt = run->record.state.attempt;
  const base::Result<codec::Timestamp> timestamp = co_await prepare_takeover_in_time(run);
  if (timestamp.has_value()) {
    co_await run->commit([=](Draft& draft) { return take_over(draft, attempt, *timestamp); });
  } else {
    const std::string reason = reason_of(timestamp.error());
    if (run->switchover.attempt == attempt && run->switchover.failure.empty()) {
      run->switchover.failure = reason;
    }
    run->host.log.write(cluster::LogLevel::warning, "the switchover is cancelled: " + reason);
    co_await run->commit([attempt](Draft& draft) { return cancel_switchover(draft, attempt); });
  }
  OSTRAKA_UNREACHABLE("the commit that decides an attempt ends the run");
}

port::Task<> report_overdue_decision(Run* run) {
  co_await port::delay(kDecisionOverdue);
  run->blockers.emplace_back(
      "the standby has not ended the switchover; if it is lost for good, run 'ostraka standby "
      "detach --force'");
}

port::Task<> announce_cancellation(Run* run) {
  // A cluster that has left the pair needs no cancellation, so any outcome ends the attempt.
  (void)co_await run->peer->repeat({.kind = ControlKind::cancel,
                                    .pair = run->record.pairing.pair,
                                    .attempt = run->record.state.attempt});
  co_await run->commit([](Draft& draft) {
    draft.record.state.step = SwitchoverStep::none;
    return base::Status();
  });
}

}  // namespace

port::Task<> run_switchovers(Run* run) {
  while (true) {
    while (run->record.state.step == SwitchoverStep::none) {
      co_await run->changed.wait();
    }
    run->peer.emplace(run->host, run->record.pairing.peer_addresses);
    if (run->record.state.step == SwitchoverStep::cancelling) {
      co_await announce_cancellation(run);
    } else {
      co_await take_over_or_cancel(run);
    }
    run->peer.reset();
  }
}

port::Task<> run_demotion(Run* run, std::vector<model::KeyspaceId> parts) {
  run->tasks.spawn(report_overdue_decision(run));
  // A prepared transaction still commits behind the fence, after any change that is known before.
  const FenceOutcome drained =
      co_await run->fence({.parts = std::move(parts),
                           .mode = codec::StandbyMode::read_only,
                           .retention_ms = run->record.pairing.retention_ms,
                           .drains = !planted(base::PlantedBug::standby_switchover_undrained)});
  run->final_change = drained.latest_change;
}

}  // namespace ostraka::standby
