#include "cluster/standby/sync/mode_agent.h"

#include "base/assert.h"
#include "port/task/combine.h"

#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kModeAgentPause = base::Duration::milliseconds(500);
constexpr base::Duration kModeAgentPauseInChange = base::Duration::milliseconds(100);
// Only a step that waits for an unavailable shard takes this long.
constexpr base::Duration kModeAgentStepTime = base::Duration::seconds(15);

}  // namespace

ModeAgent::ModeAgent(Parts parts)
    : parts_(std::move(parts)), executor_(parts_.host.cluster.executor), problem_(parts_.host.log) {
  tasks_.spawn(run());
}

void ModeAgent::on_cluster_changed() {
  const ModeRecord& local = parts_.local;
  const bool has_handler = controller_.has_value() || failover_.has_value();
  const bool is_new = !has_handler || local.pairing.sync != record_.pairing.sync;
  if (local.pairing.sync != SyncMode::off && is_new) {
    changed_.notify_all();
  }
}

void ModeAgent::describe(SyncStatus& status) const {
  const ModeRecord& local = parts_.local;
  if (local.pairing.sync == SyncMode::off) {
    return;
  }
  if (is_same_epoch(local.pairing, record_.pairing)) {
    if (controller_.has_value()) {
      controller_->describe(status);
    } else if (failover_.has_value()) {
      status.is_failover_automatic = failover_->is_ready();
    }
  }
  status.error = problem_.text();
}

port::Task<> ModeAgent::run() {
  base::Instant due = base::Instant::never();
  while (true) {
    co_await changed_.wait(due);
    const bool is_off = parts_.local.pairing.sync == SyncMode::off;
    if (is_off || !parts_.leads_meta_shard()) {
      end_handler();
      problem_.set({});
      due = is_off ? base::Instant::never() : executor_.now() + kModeAgentPause;
      continue;
    }
    const base::Status status = co_await step();
    problem_.set(status.has_value() ? "" : status.error().to_string());
    const bool is_changing =
        record_.pairing.sync != SyncMode::on || parts_.local.pairing.sync != SyncMode::on;
    due = executor_.now() +
          (is_changing && status.has_value() ? kModeAgentPauseInChange : kModeAgentPause);
  }
}

port::Task<base::Status> ModeAgent::step() {
  OSTRAKA_CO_ASSIGN(ModeRecord record, co_await read_mode_record(&parts_.host.cluster));
  if (record.is_primary() != record_.is_primary() ||
      !is_same_epoch(record.pairing, record_.pairing) ||
      record.pairing.lock != record_.pairing.lock) {
    end_handler();
  }
  record_ = std::move(record);
  const std::optional<base::Status> status =
      co_await port::until(executor_.now() + kModeAgentStepTime, step_of_role());
  OSTRAKA_ASSERT(!controller_.has_value() || !failover_.has_value(),
                 "a handler ends with its role");
  if (!status.has_value()) {
    end_handler();
    co_return base::fail(base::ErrorCode::deadline_exceeded, "a shard does not answer");
  }
  co_return *status;
}

port::Task<base::Status> ModeAgent::step_of_role() {
  const Pairing& pairing = record_.pairing;
  if (record_.awaits_standby()) {
    if (!controller_.has_value()) {
      controller_.emplace(parts_.host, parts_.directory, pairing);
    }
    co_return co_await controller_->step(pairing);
  }
  if (record_.role == model::ClusterRole::standby && pairing.sync != SyncMode::off &&
      !pairing.lock.urls.empty()) {
    if (!failover_.has_value()) {
      failover_.emplace(parts_.host, parts_.router, pairing, parts_.promote);
    }
    co_return co_await failover_->step();
  }
  end_handler();
  co_return {};
}

void ModeAgent::end_handler() {
  controller_.reset();
  failover_.reset();
}

}  // namespace ostraka::standby
