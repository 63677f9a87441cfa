#include "cluster/standby/roles/switchover.h"

#include "cluster/standby/parts.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::standby {

Switchover::Switchover(Run& run, Follower& follower)
    : run_(run),
      follower_(follower),
      attempt_(run.record.state.attempt),
      primary_(run.host, run.record.pairing.peer_addresses),
      deadline_(run.host.executor.make_timer([this] {
        const std::string error = follower_.status().error;
        cancel(fmt::format("{} in time{}{}", awaited_, error.empty() ? "" : ": ", error));
      })) {
  if (run.record.state.step == SwitchoverStep::cancelling) {
    announce_cancellation();
  } else if (run.switchover.attempt != attempt_ ||
             run.host.executor.now() >= run.switchover.deadline) {
    // Nobody waits for this attempt, and a change of roles should never come as a surprise.
    cancel("it was interrupted");
  } else {
    deadline_->arm(run.switchover.deadline);
    ask_to_demote();
  }
}

void Switchover::describe(Status& status) const {
  if (const std::string error = primary_.error_text(); !error.empty()) {
    status.error = "the primary has not confirmed that the switchover is cancelled: " + error;
  }
}

void Switchover::ask_to_demote() {
  awaited_ = "the primary did not stop its writes";
  const base::Instant sent_at = run_.host.executor.now();
  primary_.send(
      {.kind = ControlKind::demote, .pair = run_.record.pairing.pair, .attempt = attempt_},
      run_.switchover.deadline - sent_at, [this, sent_at](const base::Result<ControlReply>& reply) {
        if (!reply.has_value()) {
          cancel(reason_of(reply.error()));
          return;
        }
        const std::int64_t waited_ms = (run_.host.executor.now() - sent_at).as_milliseconds();
        // An earlier run may have paused the writes already.
        run_.switchover.paused_at =
            std::min(run_.switchover.paused_at,
                     sent_at + base::Duration::milliseconds(
                                   std::clamp<std::int64_t>(reply->milliseconds, 0, waited_ms)));
        catch_up(reply->timestamp);
      });
}

void Switchover::catch_up(codec::Timestamp last_change) {
  awaited_ = "the standby did not apply the last changes";
  follower_.await(last_change, [this](const base::Status& reached) {
    if (!has_passed(reached)) {
      return;
    }
    follower_.stop([this](const base::Status& stopped) {
      if (has_passed(stopped)) {
        close_fences();
      }
    });
  });
}

void Switchover::close_fences() {
  awaited_ = "a shard of the standby did not answer";
  for (const PartMapping& part : run_.store.progress().visible_parts()) {
    parts_.push_back(part.local);
  }
  fences_ = run_.fence({.parts = parts_,
                        .mode = codec::StandbyMode::read_only,
                        .retention_ms = run_.record.pairing.retention_ms,
                        .expects_copy = true,
                        .drains = true},
                       std::bind_front(&Switchover::close_timestamp_and_take_over, this));
}

// Every change that the follower has made is at or before the timestamp, and every client's write
// will be after it. The old primary can therefore follow from exactly there.
void Switchover::close_timestamp_and_take_over(const FenceOutcome& outcome) {
  const Progress& progress = run_.store.progress();
  if (!outcome.lost_writes.empty() || progress.is_damaged || !progress.hidden_parts().empty()) {
    cancel("the standby's copy is incomplete");
    return;
  }
  const codec::Timestamp timestamp = std::max(outcome.latest_clock, outcome.latest_change);
  closing_ = close_timestamp(run_.host.executor, run_.host.router, parts_, timestamp,
                             [this, timestamp](const base::Status& closed) {
                               if (has_passed(closed)) {
                                 is_decided_ = true;
                                 run_.commit(
                                     [attempt = attempt_, timestamp](Draft& draft) {
                                       return take_over(draft, attempt, timestamp);
                                     },
                                     nullptr);
                               }
                             });
}

bool Switchover::has_passed(const base::Status& step) {
  if (!step.has_value()) {
    cancel(reason_of(step.error()));
  }
  return !is_decided_;
}

void Switchover::cancel(const std::string& reason) {
  if (std::exchange(is_decided_, true)) {
    return;
  }
  if (run_.switchover.attempt == attempt_ && run_.switchover.failure.empty()) {
    run_.switchover.failure = reason;
  }
  run_.host.log.write(cluster::LogLevel::warning, "the switchover is cancelled: " + reason);
  run_.commit([attempt = attempt_](Draft& draft) { return cancel_switchover(draft, attempt); },
              nullptr);
}

// A cluster that has left the pair needs no cancellation, so any outcome ends the attempt.
void Switchover::announce_cancellation() {
  primary_.repeat(
      {.kind = ControlKind::cancel, .pair = run_.record.pairing.pair, .attempt = attempt_},
      [this](const base::Result<ControlReply>&) {
        run_.commit(
            [](Draft& draft) {
              draft.record.state.step = SwitchoverStep::none;
              return base::Status();
            },
            nullptr);
      });
}

}  // namespace ostraka::standby
