#include "cluster/standby/roles/orders.h"

#include <fmt/format.h>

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

}  // namespace

port::Task<base::Result<SwitchoverResult>> order_switchover(Control* control) {
  Agent& agent = control->agent;
  port::Executor& executor = control->host.executor;
  co_await control->wait_for(kCatchUpLimit, [&] {
    const Status status = agent.describe();
    return status.is_ready_for_switchover || status.is_stopped ||
           status.record.role != model::ClusterRole::standby;
  });
  const Status before = agent.describe();
  OSTRAKA_CO_TRY(check_ready_for_switchover(before));

  // The run cancels an attempt that nobody has ordered, so nothing may wait between these two.
  OSTRAKA_CO_ASSIGN(const RoleRecord begun, co_await agent.change(begin_switchover));
  agent.switchover() = {.attempt = begun.state.attempt,
                        .deadline = executor.now() + kAttemptLimit,
                        .paused_at = base::Instant::never()};

  const PairId pair = begun.pairing.pair;
  const auto has_switched = [pair](const RoleRecord& record) {
    return accepts_writes(record) && record.pairing.pair == PairId{pair.id, pair.term + 1};
  };
  co_await control->wait_for(kAttemptLimit + kAfterAttemptLimit, [&] {
    const RoleRecord record = agent.record();
    return has_switched(record) || (record.role == model::ClusterRole::standby &&
                                    record.state.step == SwitchoverStep::none);
  });
  if (!has_switched(agent.record())) {
    co_return std::unexpected(switchover_failure(agent, pair));
  }
  const Duration pause = executor.now() - agent.switchover().paused_at;

  // The old primary is usually a standby by the time that the operator looks at it.
  co_await control->wait_for(kHandoverLimit,
                             [&] { return !agent.record().state.takeover.has_value(); });
  co_return SwitchoverResult{
      .term = pair.term + 1, .pause_ms = pause.as_milliseconds(), .unfollowed = before.unfollowed};
}

port::Task<base::Result<Status>> order_promotion(Control* control, SyncService* sync,
                                                 bool is_forced) {
  Agent& agent = control->agent;
  // A dry run comes first, so that a refused promotion does not take the primary's lock.
  const auto check = [is_forced](Draft& draft) -> base::Status {
    if (draft.record.role != model::ClusterRole::promoting) {
      OSTRAKA_TRY(check_is_standby(draft.record, "promote"));
    }
    Draft trial = draft;
    return begin_promotion(trial, is_forced);
  };
  OSTRAKA_CO_ASSIGN(const RoleRecord before, co_await agent.change(check));

  bool is_primary_reachable = false;
  if (before.role != model::ClusterRole::promoting) {
    const base::Result<ControlReply> greeting = co_await control->call(
        before.pairing.peer_addresses, {.kind = ControlKind::hello, .pair = before.pairing.pair},
        kPrimaryProbeLimit);
    is_primary_reachable = greeting.has_value();
    if (!is_forced) {
      OSTRAKA_CO_TRY(check_primary_is_gone(greeting));
    }
    const base::Status revoked = co_await sync->revoke_primary(agent.record().pairing);
    if (!revoked.has_value()) {
      control->host.log.write(cluster::LogLevel::warning, "promoting without the failover lock: " +
                                                              revoked.error().to_string());
    }
  }

  OSTRAKA_CO_TRY(co_await agent.change(
      [is_forced](Draft& draft) { return begin_promotion(draft, is_forced); }));
  // An old primary that has just answered should be fenced in a moment.
  co_await control->wait_for(kRoleChangeLimit, [&] {
    const RoleRecord record = agent.record();
    return record.role != model::ClusterRole::promoting &&
           !(is_primary_reachable && record.must_fence_old_primary());
  });

  Status status = agent.describe();
  if (status.record.role == model::ClusterRole::standby) {
    co_return base::fail(base::ErrorCode::invalid_argument,
                         "the copy is damaged, see 'ostraka standby status'. Pass --force to "
                         "promote it anyway");
  }
  if (!accepts_writes(status.record)) {
    co_return unfinished("the promotion", status);
  }
  co_return status;
}

port::Task<base::Result<Status>> order_detach(Control* control, bool is_forced) {
  Agent& agent = control->agent;
  OSTRAKA_CO_TRY(
      co_await agent.change([is_forced](Draft& draft) { return detach(draft, is_forced); }));
  if (!co_await control->wait_for(kRoleChangeLimit,
                                  [&] { return !agent.record().state.is_opening; })) {
    co_return unfinished("the pairing has ended, but opening the shards", agent.describe());
  }
  co_return agent.describe();
}

}  // namespace ostraka::standby
