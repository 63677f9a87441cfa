#include "cluster/standby/sync/mode_watcher.h"

#include "base/assert.h"

#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kWatcherRetryPause = base::Duration::milliseconds(250);
constexpr base::Duration kWatcherPollPause = base::Duration::seconds(1);

}  // namespace

ModeWatcher::ModeWatcher(const SyncHost& host, Gate& gate)
    : host_(host),
      gate_(gate),
      file_(host.files),
      stored_at_start_(file_.stored().value_or(StoredMode::locked)),
      lock_problem_(host.log),
      file_problem_(host.log) {
  if (shows_no_mode() && host_.has_applied_admission()) {
    known_ = local_;
  } else {
    wake();
  }
  update_policy();
  tasks_.spawn(run());
}

bool ModeWatcher::shows_no_mode() const {
  return file_.stored() == StoredMode::off && local_.pairing.sync == SyncMode::off;
}

bool ModeWatcher::is_local_current() const {
  return known_.has_value() && known_->role == local_.role &&
         known_->pairing.sync == local_.pairing.sync &&
         is_same_epoch(known_->pairing, local_.pairing);
}

StoredMode ModeWatcher::mode_to_store() const {
  if (known_->pairing.sync == SyncMode::off) {
    return StoredMode::off;
  }
  return known_->serves_only_with_lock() ? StoredMode::locked : StoredMode::synchronous;
}

void ModeWatcher::on_directory() {
  const model::StandbyRecord& record = host_.cluster.map().directory().standby;
  if (record == local_encoded_) {
    return;
  }
  local_encoded_ = record;
  // No write is acknowledged under a record that this release cannot read.
  local_ = {.role = record.role,
            .pairing = decode_pairing(record.pairing).value_or(Pairing{.sync = SyncMode::on})};
  update_policy();
  wake();
}

// Such records may arrive out of order, so they only end the uncertainty after a start.
void ModeWatcher::on_record(const ModeRecord& record) {
  if (!known_.has_value()) {
    known_ = record;
    update_policy();
    wake();
  }
}

void ModeWatcher::update_policy() {
  GatePolicy policy{.role = local_.role, .holds_writes = local_.pairing.sync != SyncMode::off};
  if (!local_.is_primary()) {
    policy.loading = local_.pairing.loading;
  }
  if (known_.has_value()) {
    policy.holds_writes = policy.holds_writes || known_->pairing.sync != SyncMode::off;
    policy.needs_lock = known_->serves_only_with_lock() && !is_first_acquisition_;
  } else {
    policy.is_uncertain = stored_at_start_ == StoredMode::off;
    policy.holds_writes = true;
    policy.needs_lock = stored_at_start_ == StoredMode::locked;
  }
  if (policy.holds_writes) {
    policy.pair_id = (known_.has_value() ? *known_ : local_).pairing.pair.id;
  }
  gate_.set_policy(std::move(policy));
}

void ModeWatcher::wake() {
  is_woken_ = true;
  woken_.notify_all();
}

port::Task<> ModeWatcher::run() {
  base::Instant due = base::Instant::never();
  while (true) {
    co_await woken_.wait(is_woken_ ? host_.cluster.executor.now() : due);
    due = co_await run_round();
  }
}

port::Task<base::Instant> ModeWatcher::run_round() {
  port::Executor& executor = host_.cluster.executor;
  // has_applied_admission() may call on_directory(), so it comes before shows_no_mode().
  if (!known_.has_value() && host_.has_applied_admission() && shows_no_mode()) {
    known_ = local_;
    update_policy();
  }
  is_woken_ = false;
  if (shows_no_mode() && !known_.has_value()) {
    co_return executor.now() + kWatcherRetryPause;
  }
  if (shows_no_mode() && known_->pairing.sync == SyncMode::off) {
    co_return base::Instant::never();
  }

  const base::Result<ModeRecord> record = co_await read_mode_record(&host_.cluster);
  if (!record.has_value()) {
    co_return executor.now() + kWatcherRetryPause;
  }
  adopt(*record);
  if (!co_await renew_lease()) {
    co_return executor.now() + kWatcherRetryPause;
  }
  if (known_->is_primary() && known_->pairing.sync == SyncMode::starting) {
    acknowledge();
    co_return executor.now() + kWatcherRetryPause;
  }

  if (lease_ != nullptr) {
    co_return executor.now() + lease_->ttl() / 5;
  }
  const bool is_settled = is_local_current() && file_.stored() == mode_to_store();
  co_return is_settled ? base::Instant::never() : executor.now() + kWatcherPollPause;
}

void ModeWatcher::adopt(const ModeRecord& record) {
  if (record.pairing.sync != SyncMode::starting) {
    is_first_acquisition_ = false;
  } else if (known_.has_value() && !is_same_epoch(known_->pairing, record.pairing)) {
    is_first_acquisition_ = true;
  }
  known_ = record;
  if (!record.needs_lock()) {
    lease_.reset();
  } else if (lease_ == nullptr || !lease_->serves(record.pairing)) {
    lease_ =
        std::make_unique<LockLease>(host_.ports, host_.options, record.pairing, host_.node_name);
  }
  update_policy();
  store_mode();
}

void ModeWatcher::store_mode() {
  if (file_.stored() == mode_to_store() || !storing_.empty()) {
    return;
  }
  storing_.spawn(file_.store(mode_to_store()), [this](const base::Status& stored) {
    file_problem_.set(
        stored.has_value() ? "" : "this node cannot store the mode: " + stored.error().to_string());
    if (stored.has_value()) {
      wake();
    }
  });
}

port::Task<bool> ModeWatcher::renew_lease() {
  if (lease_ == nullptr) {
    lock_problem_.set({});
    co_return true;
  }
  const base::Status renewed = co_await lease_->renew();
  // While the mode starts, the lock names this term a moment after the directory does.
  const bool is_early = !renewed.has_value() && is_first_acquisition_ &&
                        renewed.error().code == base::ErrorCode::stale_epoch;
  lock_problem_.set(renewed.has_value() || is_early
                        ? ""
                        : "this node cannot hold the lock: " + renewed.error().to_string());
  is_first_acquisition_ = is_first_acquisition_ && !renewed.has_value();
  update_policy();
  co_return renewed.has_value();
}

// Repeated in each round, because the write may fail and the members may change. The local
// directory must show the mode, or the members would be older than it.
void ModeWatcher::acknowledge() {
  if (!is_local_current() || file_.stored() != mode_to_store() || gate_.has_unchecked_calls()) {
    return;
  }
  OSTRAKA_ASSERT(!known_->needs_lock() || !is_first_acquisition_,
                 "a node that acknowledges the mode serves only with the lock");
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::set,
               .keyspace = model::kStandbyKeyspace,
               .key = acknowledgement_key(host_.self),
               .value = acknowledgement_of(known_->pairing, host_.members())});
  const base::Instant deadline = host_.cluster.executor.now() + kModeRequestTimeout;
  tasks_.spawn(host_.cluster.client().call(std::move(command), deadline),
               [](const base::Result<std::string>&) {});
}

}  // namespace ostraka::standby
