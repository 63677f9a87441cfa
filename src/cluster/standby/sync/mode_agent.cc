#include "cluster/standby/sync/mode_agent.h"

#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kModeAgentPause = base::Duration::milliseconds(500);
constexpr base::Duration kModeAgentPauseInChange = base::Duration::milliseconds(100);
// Only a step that waits for an unavailable shard takes this long.
constexpr base::Duration kModeAgentStepTime = base::Duration::seconds(15);

}  // namespace

ModeAgent::ModeAgent(Parts parts)
    : parts_(std::move(parts)),
      executor_(parts_.host.cluster.executor),
      client_(executor_, parts_.router),
      problem_(parts_.host.log),
      timer_(executor_.make_timer([this] { begin_step(); })) {}

void ModeAgent::on_cluster_changed() {
  const ModeRecord& local = parts_.local;
  const bool is_new = duty_ == nullptr || local.pairing.sync != record_.pairing.sync;
  if (local.pairing.sync != SyncMode::off && is_new && !is_in_step_) {
    timer_->arm(executor_.now());
  }
}

void ModeAgent::describe(SyncStatus& status) const {
  const ModeRecord& local = parts_.local;
  if (local.pairing.sync == SyncMode::off) {
    return;
  }
  if (duty_ != nullptr && is_same_epoch(local.pairing, record_.pairing)) {
    duty_->describe(status);
  }
  status.error = problem_.text();
}

void ModeAgent::begin_step() {
  if (is_in_step_) {
    duty_.reset();
    end_step(base::fail(base::ErrorCode::deadline_exceeded, "a shard does not answer"));
    return;
  }
  const bool is_off = parts_.local.pairing.sync == SyncMode::off;
  if (is_off || !parts_.leads_meta_shard()) {
    duty_.reset();
    problem_.set({});
    timer_->arm(is_off ? base::Instant::never() : executor_.now() + kModeAgentPause);
    return;
  }
  is_in_step_ = true;
  read_mode_record(executor_, client_, [this](const base::Result<ModeRecord>& record) {
    record.has_value() ? on_record(*record) : end_step(std::unexpected(record.error()));
  });
}

void ModeAgent::on_record(const ModeRecord& record) {
  const Pairing& pairing = record.pairing;
  if (record.is_primary() != record_.is_primary() || !is_same_epoch(pairing, record_.pairing) ||
      pairing.lock != record_.pairing.lock) {
    duty_.reset();
  }
  record_ = record;
  const bool may_fail_over = record.role == model::ClusterRole::standby &&
                             pairing.sync != SyncMode::off && !pairing.lock.urls.empty();
  if (!record.awaits_standby() && !may_fail_over) {
    duty_.reset();
    end_step({});
    return;
  }
  if (duty_ == nullptr) {
    duty_ = may_fail_over ? make_failover_duty(parts_.host, parts_.router, pairing, parts_.promote)
                          : make_primary_duty(parts_.host, parts_.directory, pairing);
  }
  timer_->arm(executor_.now() + kModeAgentStepTime);
  duty_->step(pairing, [this](const base::Status& status) { end_step(status); });
}

void ModeAgent::end_step(const base::Status& status) {
  is_in_step_ = false;
  problem_.set(status.has_value() ? "" : status.error().to_string());
  const bool is_changing =
      record_.pairing.sync != SyncMode::on || parts_.local.pairing.sync != SyncMode::on;
  timer_->arm(executor_.now() +
              (is_changing && status.has_value() ? kModeAgentPauseInChange : kModeAgentPause));
}

}  // namespace ostraka::standby
