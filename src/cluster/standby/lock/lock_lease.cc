#include "cluster/standby/lock/lock_lease.h"

#include "base/assert.h"
#include "base/planted_bug.h"

#include <utility>

namespace ostraka::standby {

LockLease::LockLease(const HttpPorts& ports, const Options& options, const Pairing& pairing,
                     std::string node_name)
    : executor_(ports.executor),
      store_(ports, options, pairing),
      term_(pairing.pair.term),
      node_name_(std::move(node_name)) {}

bool LockLease::is_held() const {
  if (!lease_.has_value()) {
    return false;
  }
  const base::Duration time = hold_time_of(ttl());
  const Moment moment = now();
  return (moment.monotonic - lease_->renewed_at.monotonic < time &&
          moment.wall.as_milliseconds() - lease_->renewed_at.wall.as_milliseconds() <
              time.as_milliseconds()) ||
         planted(base::PlantedBug::standby_serves_without_lock);
}

base::Status LockLease::check_state(const LockView& view) const {
  if (view.state.has_value() && view.state->supersedes(term_)) {
    return base::fail(base::ErrorCode::identity_mismatch, "the standby has taken over");
  }
  if (!view.state.has_value() || view.state->term != term_) {
    return base::fail(base::ErrorCode::stale_epoch, "the lock does not name this primary");
  }
  return {};
}

port::Task<base::Status> LockLease::renew() {
  if (!lease_.has_value()) {
    co_return co_await acquire();
  }
  const std::int64_t id = lease_->id;
  const Moment sent = now();
  OSTRAKA_CO_ASSIGN(const auto renewed, co_await store_.client().renew_lease(id));
  if (renewed.ttl < ttl().as_milliseconds() / 1000) {
    lease_.reset();
    co_return co_await acquire();
  }

  // A lease outlives the deletion of its key, and a manual promotion takes the lock while it is
  // held.
  OSTRAKA_CO_ASSIGN(const LockView view, co_await store_.read(id));
  base::Status held = check_state(view);
  if (held.has_value() && view.holders == 0) {
    held = base::fail(base::ErrorCode::stale_epoch, "this node's key in the lock was deleted");
  }
  if (held.has_value()) {
    lease_->renewed_at = sent;
  } else {
    lease_.reset();
    // The revocation tells a waiting promotion that this node has stopped. If it fails, the lease
    // expires.
    (void)co_await store_.client().revoke_lease(id);
  }
  co_return held;
}

port::Task<base::Status> LockLease::acquire() {
  OSTRAKA_ASSERT(!lease_.has_value(), "a node holds the lock through one lease");
  OSTRAKA_CO_ASSIGN(const LockView view, co_await store_.read(std::nullopt));
  OSTRAKA_CO_TRY(check_state(view));

  const std::int64_t seconds = ttl().as_milliseconds() / 1000;
  const Moment sent = now();
  OSTRAKA_CO_ASSIGN(const auto granted, co_await store_.client().grant_lease(seconds));
  if (granted.id == 0 || granted.ttl < seconds) {
    co_return base::fail(base::ErrorCode::malformed, "the lock's server granted no lease");
  }

  OSTRAKA_CO_ASSIGN(const bool is_added, co_await store_.add_holder(view, granted.id, node_name_));
  if (!is_added) {
    co_return base::fail(base::ErrorCode::stale_epoch, "the state of the lock has just changed");
  }
  lease_ = Lease{.id = granted.id, .renewed_at = sent};
  co_return {};
}

}  // namespace ostraka::standby
