#include "cluster/standby/roles/orders.h"

#include <fmt/format.h>

#include <memory>
#include <utility>

namespace ostraka::standby {
namespace {

using base::Duration;

// Each order's limits add up to less than the limit of an operator's request.
constexpr Duration kCatchUpLimit = Duration::milliseconds(1500);
constexpr Duration kAttemptLimit = Duration::seconds(5);
constexpr Duration kAfterAttemptLimit = Duration::seconds(1);
constexpr Duration kHandoverLimit = Duration::seconds(1);
constexpr Duration kPrimaryProbeLimit = Duration::seconds(2);
constexpr Duration kRoleChangeLimit = Duration::seconds(6);

std::unexpected<base::Error> unfinished(const char* what, const Status& status) {
  return base::fail(base::ErrorCode::unknown_outcome,
                    fmt::format("{} has not finished yet{}{}; see 'ostraka standby status'", what,
                                status.error.empty() ? "" : ": ", status.error));
}

bool accepts_writes(const RoleRecord& record) {
  return record.role == model::ClusterRole::primary && !record.state.is_opening;
}

base::Status check_is_standby(const RoleRecord& record, const char* command) {
  if (record.role == model::ClusterRole::standby) {
    return {};
  }
  return base::fail(
      base::ErrorCode::invalid_argument,
      fmt::format("run 'ostraka standby {}' on the standby; this cluster's role is {}", command,
                  name_of(record.role)));
}

base::Status check_ready_for_switchover(const Status& status) {
  OSTRAKA_TRY(check_is_standby(status.record, "switchover"));
  if (status.is_ready_for_switchover) {
    return {};
  }
  std::string why = status.error;
  if (why.empty() && status.record.state.step != SwitchoverStep::none) {
    why = "another switchover is running or being cancelled";
  } else if (why.empty() && !status.copying.empty()) {
    why = "it is still copying";
  } else if (why.empty()) {
    why = status.lag_ms.has_value() ? fmt::format("it lags by {} ms", *status.lag_ms)
                                    : "it has not heard from the primary";
  }
  return base::fail(status.is_stopped ? base::ErrorCode::invalid_argument : base::ErrorCode::busy,
                    "the standby is not ready for a switchover: " + why);
}

base::Error switchover_failure(Agent& agent, PairId pair) {
  const Status status = agent.describe();
  const RoleRecord& record = status.record;
  const OrderedSwitchover& ordered = agent.switchover();
  if (record.role != model::ClusterRole::standby || record.pairing.pair != pair ||
      record.state.attempt != ordered.attempt || record.state.step == SwitchoverStep::running) {
    return unfinished("the switchover", status).error();
  }
  return {base::ErrorCode::transfer_failed,
          fmt::format("the switchover was cancelled: {}. {}",
                      ordered.failure.empty() ? "it was interrupted" : ordered.failure,
                      record.state.step == SwitchoverStep::none
                          ? "The roles are unchanged"
                          : "The primary may refuse writes until this cluster reaches it")};
}

void await_switchover(Control& control, PairId pair, std::vector<std::string> unfollowed,
                      const Answer<SwitchoverResult>& answer) {
  Agent& agent = control.agent;
  const auto has_switched = [&agent, pair] {
    const RoleRecord record = agent.record();
    return accepts_writes(record) && record.pairing.pair == PairId{pair.id, pair.term + 1};
  };
  const auto has_ended = [&agent, has_switched] {
    const RoleRecord record = agent.record();
    return has_switched() || (record.role == model::ClusterRole::standby &&
                              record.state.step == SwitchoverStep::none);
  };
  auto then = [&control, &agent, pair, has_switched, unfollowed = std::move(unfollowed), answer] {
    if (!has_switched()) {
      answer(std::unexpected(switchover_failure(agent, pair)));
      return;
    }
    const Duration pause = control.host.executor.now() - agent.switchover().paused_at;
    const SwitchoverResult result{
        .term = pair.term + 1, .pause_ms = pause.as_milliseconds(), .unfollowed = unfollowed};
    // The old primary is usually a standby by the time that the operator looks at it.
    control.waiters.until([&agent] { return !agent.record().state.takeover.has_value(); },
                          kHandoverLimit, [result, answer] { answer(result); });
  };
  control.waiters.until(has_ended, kAttemptLimit + kAfterAttemptLimit, std::move(then));
}

void start_switchover(Control& control, const Answer<SwitchoverResult>& answer) {
  Status status = control.agent.describe();
  if (base::Status ready = check_ready_for_switchover(status); !ready.has_value()) {
    answer(std::unexpected(std::move(ready).error()));
    return;
  }
  control.change(
      begin_switchover, answer,
      [&control, unfollowed = std::move(status.unfollowed), answer](const RoleRecord& record) {
        control.agent.switchover() = {.attempt = record.state.attempt,
                                      .deadline = control.host.executor.now() + kAttemptLimit,
                                      .paused_at = base::Instant::never()};
        await_switchover(control, record.pairing.pair, unfollowed, answer);
      });
}

// `awaits_fence`: the old primary has just answered, so it should be fenced in a moment.
void promote_now(Control& control, bool is_forced, bool awaits_fence,
                 const Answer<Status>& answer) {
  Agent& agent = control.agent;
  const auto has_ended = [&agent, awaits_fence] {
    const RoleRecord record = agent.record();
    return record.role != model::ClusterRole::promoting &&
           !(awaits_fence && record.must_fence_old_primary());
  };
  const auto report = [&agent, answer] {
    Status status = agent.describe();
    if (status.record.role == model::ClusterRole::standby) {
      answer(base::fail(base::ErrorCode::invalid_argument,
                        "the copy is damaged, see 'ostraka standby status'. Pass --force to "
                        "promote it anyway"));
    } else if (!accepts_writes(status.record)) {
      answer(unfinished("the promotion", status));
    } else {
      answer(std::move(status));
    }
  };
  control.change([is_forced](Draft& draft) { return begin_promotion(draft, is_forced); }, answer,
                 [&control, has_ended, report](const RoleRecord&) {
                   control.waiters.until(has_ended, kRoleChangeLimit, report);
                 });
}

// An answer shows that the primary is running, even if it refuses this cluster's login.
base::Status check_primary_is_gone(const base::Result<ControlReply>& greeting) {
  if (greeting.has_value()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "the primary is reachable: use 'ostraka standby switchover', which loses "
                      "nothing, or pass --force");
  }
  const base::ErrorCode code = greeting.error().code;
  if (code == base::ErrorCode::unauthenticated || code == base::ErrorCode::permission_denied) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "the primary is running, and could not be fenced (" +
                          reason_of(greeting.error()) + "): stop it, or pass --force");
  }
  return {};
}

void probe_and_promote(Control& control, const RoleRecord& record, bool is_forced,
                       const RevokePrimary& revoke, const Answer<Status>& answer) {
  control.call(record.pairing.peer_addresses,
               {.kind = ControlKind::hello, .pair = record.pairing.pair}, kPrimaryProbeLimit,
               [&control, is_forced, revoke, answer](const base::Result<ControlReply>& greeting) {
                 const base::Status gone = check_primary_is_gone(greeting);
                 if (!gone.has_value() && !is_forced) {
                   answer(std::unexpected(gone.error()));
                   return;
                 }
                 revoke([&control, is_forced, is_reachable = greeting.has_value(), answer] {
                   promote_now(control, is_forced, is_reachable, answer);
                 });
               });
}

}  // namespace

void order_switchover(Control& control, const Answer<SwitchoverResult>& answer) {
  const auto is_settled = [&agent = control.agent] {
    const Status status = agent.describe();
    return status.is_ready_for_switchover || status.is_stopped ||
           status.record.role != model::ClusterRole::standby;
  };
  // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): the closure owns its std::function
  control.waiters.until(is_settled, kCatchUpLimit,
                        [&control, answer] { start_switchover(control, answer); });
}

void order_promotion(Control& control, bool is_forced, const RevokePrimary& revoke,
                     const Answer<Status>& answer) {
  // A dry run comes first, so that a refused promotion does not take the primary's lock.
  const auto check = [is_forced](Draft& draft) -> base::Status {
    if (draft.record.role != model::ClusterRole::promoting) {
      OSTRAKA_TRY(check_is_standby(draft.record, "promote"));
    }
    Draft trial = draft;
    return begin_promotion(trial, is_forced);
  };
  control.change(check, answer, [&control, is_forced, revoke, answer](const RoleRecord& record) {
    if (record.role == model::ClusterRole::promoting) {
      promote_now(control, is_forced, /*awaits_fence=*/false, answer);
    } else {
      probe_and_promote(control, record, is_forced, revoke, answer);
    }
  });
}

void order_detach(Control& control, bool is_forced, const Answer<Status>& answer) {
  Agent& agent = control.agent;
  const auto report = [&agent, answer] {
    Status status = agent.describe();
    if (status.record.state.is_opening) {
      answer(unfinished("the pairing has ended, but opening the shards", status));
    } else {
      answer(std::move(status));
    }
  };
  control.change([is_forced](Draft& draft) { return detach(draft, is_forced); }, answer,
                 [&control, &agent, report](const RoleRecord&) {
                   control.waiters.until([&agent] { return !agent.record().state.is_opening; },
                                         kRoleChangeLimit, report);
                 });
}

}  // namespace ostraka::standby
