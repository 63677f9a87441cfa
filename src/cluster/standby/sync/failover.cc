#include "cluster/standby/sync/failover.h"

#include "base/assert.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/progress_store.h"
#include "cluster/standby/sync/mode_record.h"
#include "codec/standby/steps.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::standby {
namespace {

// How long the lock must stay free. A node whose lease has just expired acquires a new one sooner.
constexpr base::Duration kFailoverDelay = base::Duration::seconds(1);

std::unexpected<base::Error> no_failover(const std::string& reason) {
  return base::fail(base::ErrorCode::corruption, "no automatic failover, because " + reason);
}

base::Result<Progress> complete_progress_of(const base::Result<std::string>& results, PairId pair) {
  OSTRAKA_TRY(results);
  OSTRAKA_ASSIGN(Progress progress, progress_of_results(*results));
  if (progress.pair != pair || !progress.is_consistent || progress.is_damaged) {
    return no_failover("this standby has no consistent copy");
  }
  if (!progress.stop_reason.empty()) {
    return no_failover("following has stopped: " + progress.stop_reason);
  }
  return progress;
}

base::Result<router::ShardReply> check_no_lost_writes(model::KeyspaceId /*part*/,
                                                      base::ByteView results) {
  const std::optional<codec::StandbyFenceReport> report = codec::read_standby_fence_report(results);
  if (!report.has_value()) {
    return base::fail(base::ErrorCode::malformed, "the report of a standby fence");
  }
  if (report->has_lost_writes) {
    return no_failover("a shard of this standby has lost writes");
  }
  return router::ShardReply{.upper = report->upper};
}

router::Broadcast lost_writes_check(const Progress& progress) {
  const auto report = [](model::KeyspaceId part, base::ByteView position) {
    return codec::SetStandbyFenceStep{.keyspace = address_of_part(part), .position = position}
        .encode();
  };
  router::Broadcast request{.keyspaces = {}, .encode = report, .read = check_no_lost_writes};
  for (const PartMapping& part : progress.visible_parts()) {
    request.keyspaces.push_back(part.local);
  }
  return request;
}

}  // namespace

Failover::Failover(const SyncHost& host, router::ClusterRouter& router, const Pairing& pairing,
                   std::function<void(PairId)> promote)
    : executor_(host.cluster.executor),
      log_(host.log),
      client_(router),
      promote_(std::move(promote)),
      pairing_(pairing),
      lock_(host.ports, host.options, pairing) {}

port::Task<base::Status> Failover::step() {
  const base::Result<LockView> view = co_await lock_.read(std::nullopt);
  if (!view.has_value()) {
    is_ready_ = false;
    not_before_ = executor_.now() + lock_.ttl();
    co_return std::unexpected(view.error());
  }
  const auto has_phase = [&](LockPhase phase) {
    return view->state == LockState::of(pairing_, phase);
  };
  const bool is_free = has_phase(LockPhase::armed) && view->holders == 0;
  if (is_free && !was_free_) {
    not_before_ = std::max(not_before_, executor_.now() + kFailoverDelay);
  }
  was_free_ = is_free;
  is_ready_ = is_ready_ && has_phase(LockPhase::armed);

  if (has_phase(LockPhase::starting)) {
    OSTRAKA_CO_TRY(co_await lock_.advance(*view, LockState::of(pairing_, LockPhase::ready)));
  } else if (has_phase(LockPhase::armed)) {
    OSTRAKA_CO_TRY(co_await take_over_if_due(*view));
  } else if (has_phase(LockPhase::taken) && view->holders == 0) {
    promote_(pairing_.pair);
  }
  co_return {};
}

port::Task<base::Status> Failover::take_over_if_due(LockView view) {
  const base::Result<Progress> progress = complete_progress_of(
      co_await client_.call(progress_read_command(), executor_.now() + kModeRequestTimeout),
      pairing_.pair);
  is_ready_ = progress.has_value();
  OSTRAKA_CO_TRY(progress);
  if (!was_free_ || executor_.now() < not_before_) {
    co_return {};
  }

  // The follower notices an unsafe recovery only when it next writes to the shard.
  const base::Status intact = co_await client_.call_all(lost_writes_check(*progress));
  is_ready_ = intact.has_value();
  OSTRAKA_CO_TRY(intact);

  OSTRAKA_ASSERT(view.state == LockState::of(pairing_, LockPhase::armed) && view.holders == 0,
                 "a failover takes only a lock that is armed and free");
  OSTRAKA_CO_ASSIGN(const bool is_taken, co_await lock_.take_if_free(view));
  if (is_taken) {
    log_.write(cluster::LogLevel::warning,
               "the primary has lost the failover lock: this standby takes over");
    promote_(pairing_.pair);
  }
  co_return {};
}

}  // namespace ostraka::standby
