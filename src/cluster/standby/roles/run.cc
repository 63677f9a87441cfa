#include "cluster/standby/roles/run.h"

#include "base/assert.h"

#include <algorithm>
#include <coroutine>
#include <iterator>
#include <utility>

namespace ostraka::standby {
namespace {

// The primary's writes pause for at least as long as the standby lags.
constexpr std::int64_t kSwitchoverLagMsMax = 2'000;

void describe_primary(const Run& run, Status& status) {
  const std::optional<ControlReply>& report = run.standby_report;
  if (const std::string error = run.peer->error_text(); !error.empty()) {
    note_error("cannot call the standby: " + error, status);
  } else if (report.has_value()) {
    status.is_stalled = run.is_standby_stalled;
    status.lag_ms = report->milliseconds < 0 ? std::nullopt : std::optional(report->milliseconds);
    note_error(report->text.empty() ? "" : "the standby reports: " + report->text, status);
  }
  if (const std::optional<Inventory>& inventory = status.record.state.inventory) {
    std::ranges::copy(inventory->excluded, std::back_inserter(status.unfollowed));
  }
  if (report.has_value() && report->timestamp > 0) {
    status.applied = report->timestamp;
  }
}

void describe_standby(const Run& run, Status& status) {
  FollowerStatus following = run.follower->status();
  status.is_stopped = following.state == FollowerState::stopped;
  status.is_stalled = following.is_stalled;
  status.error = std::move(following.error);
  if (run.store.progress().is_consistent) {
    status.applied = following.applied;
    status.lag_ms = following.lag_ms;
  }
  std::erase_if(following.parts,
                [](const PartStatus& part) { return part.state == PartState::visible; });
  status.copying = std::move(following.parts);
  status.unfollowed = std::move(following.unfollowed);
  status.is_ready_for_switchover = following.is_ready_for_switchover && following.is_connected &&
                                   run.record.state.step == SwitchoverStep::none &&
                                   status.lag_ms.has_value() &&
                                   *status.lag_ms <= kSwitchoverLagMsMax;
  status.applied_changes = following.applied_changes;
  status.received_bytes = following.received_bytes;
  if (run.peer.has_value() && !run.peer->error_text().empty()) {
    status.error =
        "the primary has not confirmed that the switchover is cancelled: " + run.peer->error_text();
  }
}

}  // namespace

port::Task<> Run::fail(base::Error error) const {
  on_failure(error);
  co_await std::suspend_always();  // until the run ends
}

port::Task<FenceOutcome> Run::fence(FenceOrder order) {
  OSTRAKA_ASSERT(order.mode != codec::StandbyMode::open ||
                     record.role == model::ClusterRole::primary ||
                     record.role == model::ClusterRole::promoting,
                 "only a primary or a promotion opens the fences");
  const auto blocker = blockers.emplace(blockers.end());
  base::Result<FenceOutcome> outcome =
      co_await run_fence_round(&host.router, &store, std::move(order), &*blocker);
  blockers.erase(blocker);
  if (!outcome.has_value()) {
    co_await fail(outcome.error());
  }
  co_return *std::move(outcome);
}

void Run::make_follower() {
  OSTRAKA_ASSERT(link == nullptr, "a run has one follower");
  link = host.make_link();
  link->set_addresses(record.pairing.peer_addresses);
  follower.emplace(FollowerDependencies{.executor = host.executor,
                                        .router = host.router,
                                        .directory = host.directory,
                                        .store = store,
                                        .link = *link,
                                        .log = host.log,
                                        .cluster_version = host.cluster_version,
                                        .member_count = [this] { return host.members().size(); },
                                        .choose_initial_members = host.choose_initial_members});
}

void Run::describe(Status& status) const {
  for (const std::string& blocker : blockers) {
    note_error(blocker, status);
  }
  if (record.role == model::ClusterRole::primary && peer.has_value()) {
    describe_primary(*this, status);
  } else if (record.role == model::ClusterRole::standby && follower.has_value()) {
    describe_standby(*this, status);
  } else if (record.role == model::ClusterRole::promoting) {
    status.applied = store.progress().applied;
    note_error(follower.has_value() ? follower->status().error : "", status);
  }
  const std::string error = old_primary.has_value() ? old_primary->error_text() : "";
  if (!error.empty() && status.record.must_fence_old_primary()) {
    note_error("the old primary is not fenced, and may accept writes: " + error, status);
  }
}

}  // namespace ostraka::standby
