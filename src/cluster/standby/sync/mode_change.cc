#include "cluster/standby/sync/mode_change.h"

#include "cluster/standby/sync/mode_duty.h"

#include <fmt/format.h>

#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kModeChangeTime = base::Duration::seconds(7);
constexpr base::Duration kModeChangePause = base::Duration::milliseconds(100);
constexpr std::size_t kLockUrlsMax = 16;

}  // namespace

base::Result<ModeOrder> checked_order(ModeOrder order) {
  const auto refuse = [](std::string why) {
    return base::fail(base::ErrorCode::invalid_argument, std::move(why));
  };
  FailoverLock& lock = order.lock;
  if (order.is_synchronous && order.is_forced) {
    return refuse("--force is only for turning synchronous mode off");
  }
  if (lock.urls.empty()) {
    return lock.ttl_seconds == 0 ? base::Result<ModeOrder>(std::move(order))
                                 : refuse("--lock-ttl needs --lock");
  }
  if (!order.is_synchronous) {
    return refuse("a failover lock needs synchronous mode");
  }
  if (lock.urls.size() > kLockUrlsMax) {
    return refuse(fmt::format("a lock has at most {} URLs", kLockUrlsMax));
  }
  for (const std::string& url : lock.urls) {
    OSTRAKA_TRY(parse_lock_url(url));
  }
  lock.ttl_seconds = lock.ttl_seconds == 0 ? kLockTtlSecondsDefault : lock.ttl_seconds;
  if (lock.ttl_seconds < kLockTtlSecondsMin || lock.ttl_seconds > kLockTtlSecondsMax) {
    return refuse(fmt::format("the lock's TTL must be from {} to {} seconds", kLockTtlSecondsMin,
                              kLockTtlSecondsMax));
  }
  return order;
}

ModeChange::ModeChange(const SyncHost& host, cluster::DirectoryAccess& directory, ModeOrder order,
                       std::function<bool()> is_armed, OnDone done)
    : host_(host),
      directory_(directory),
      client_(host.cluster.executor, host.cluster.router),
      order_(std::move(order)),
      is_armed_(std::move(is_armed)),
      done_(std::move(done)),
      outcome_at_deadline_(base::fail(base::ErrorCode::no_leader)),
      step_timer_(host.cluster.executor.make_timer([this] { begin_step(); })),
      deadline_timer_(host.cluster.executor.make_timer([this] { finish(outcome_at_deadline_); })) {
  deadline_timer_->arm(host.cluster.executor.now() + kModeChangeTime);
  begin_step();
}

void ModeChange::begin_step() {
  read_mode_record(host_.cluster.executor, client_, [this](const base::Result<ModeRecord>& record) {
    record.has_value() ? on_record(*record) : repeat(outcome_at_deadline_);
  });
}

void ModeChange::on_record(const ModeRecord& record) {
  const Pairing& pairing = record.pairing;
  if (is_committed_) {
    is_in_effect(pairing) ? finish({}) : repeat({});
    return;
  }
  if (base::Status paired = check_is_paired_primary(record.role, pairing); !paired.has_value()) {
    finish(std::move(paired));
    return;
  }
  if (!order_.lock.urls.empty() && order_.lock != pairing.lock && !has_reached_lock_) {
    probe_lock(pairing);
    return;
  }
  if (order_.is_synchronous && pairing.sync == SyncMode::off) {
    if (catch_up_ == nullptr) {
      catch_up_ = std::make_unique<CatchUp>(host_.cluster, directory_);
    }
    if (!catch_up_->is_done()) {
      repeat(base::fail(base::ErrorCode::busy,
                        "the mode is unchanged, because the standby has not caught up: see "
                        "'ostraka standby status' there"));
      return;
    }
  }
  commit();
}

void ModeChange::probe_lock(const Pairing& pairing) {
  if (!lock_.has_value()) {
    lock_.emplace(host_.ports, host_.options, Pairing{.pair = pairing.pair, .lock = order_.lock});
  }
  lock_->read(std::nullopt, [this](const base::Result<LockView>& view) {
    has_reached_lock_ = view.has_value();
    if (has_reached_lock_) {
      begin_step();
      return;
    }
    base::Status refusal = base::fail(
        base::ErrorCode::invalid_argument,
        "the mode is unchanged, because the lock cannot be used: " + view.error().to_string());
    ++failed_probes_ > order_.lock.urls.size() ? finish(std::move(refusal))
                                               : repeat(std::move(refusal));
  });
}

void ModeChange::commit() {
  outcome_at_deadline_ = base::fail(base::ErrorCode::unknown_outcome, "the change of the mode");
  edit_primary_pairing(
      directory_, alive_, [this](Pairing& pairing) { pairing = apply_order(pairing, order_); },
      [this](base::Status changed) {
        is_committed_ = changed.has_value();
        if (is_committed_ || changed.error().code == base::ErrorCode::stale_epoch) {
          repeat(std::move(changed));
        } else {
          finish(std::move(changed));
        }
      });
}

bool ModeChange::is_in_effect(const Pairing& pairing) const {
  if (!order_.is_synchronous) {
    return pairing.sync == SyncMode::off;
  }
  return pairing.sync == SyncMode::on && (order_.lock.urls.empty() || is_armed_());
}

void ModeChange::repeat(base::Status obstacle) {
  outcome_at_deadline_ = std::move(obstacle);
  step_timer_->arm(host_.cluster.executor.now() + kModeChangePause);
}

void ModeChange::finish(base::Status status) { std::exchange(done_, nullptr)(std::move(status)); }

}  // namespace ostraka::standby
