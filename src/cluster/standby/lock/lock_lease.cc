#include "cluster/standby/lock/lock_lease.h"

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
  if (!renewed_at_.has_value()) {
    return false;
  }
  const base::Duration time = hold_time_of(ttl());
  const Moment moment = now();
  return (moment.monotonic - renewed_at_->monotonic < time &&
          moment.wall.as_milliseconds() - renewed_at_->wall.as_milliseconds() <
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

void LockLease::renew(OnDone done) {
  done_ = std::move(done);
  if (!lease_.has_value()) {
    acquire();
    return;
  }
  store_.client().renew_lease(
      *lease_, [this, lease = *lease_,
                sent = now()](const base::Result<etcd::LeaseKeepAliveResponse>& renewed) {
        if (!renewed.has_value()) {
          finish(std::unexpected(renewed.error()));
        } else if (renewed->ttl < ttl().as_milliseconds() / 1000) {
          lease_.reset();
          renewed_at_.reset();
          acquire();
        } else {
          verify(lease, sent);
        }
      });
}

void LockLease::acquire() {
  store_.read(std::nullopt, [this](const base::Result<LockView>& view) {
    if (base::Status allowed =
            view.has_value() ? check_state(*view) : std::unexpected(view.error());
        !allowed.has_value()) {
      finish(std::move(allowed));
      return;
    }
    const std::int64_t seconds = ttl().as_milliseconds() / 1000;
    store_.client().grant_lease(
        seconds, [this, view = *view, seconds,
                  sent = now()](const base::Result<etcd::LeaseGrantResponse>& granted) {
          if (!granted.has_value()) {
            finish(std::unexpected(granted.error()));
          } else if (granted->id == 0 || granted->ttl < seconds) {
            finish(base::fail(base::ErrorCode::malformed, "the lock's server granted no lease"));
          } else {
            add_holder(view, granted->id, sent);
          }
        });
  });
}

void LockLease::add_holder(const LockView& view, std::int64_t lease, Moment sent) {
  store_.add_holder(view, lease, node_name_, [this, lease, sent](const base::Result<bool>& added) {
    if (!added.has_value()) {
      finish(std::unexpected(added.error()));
    } else if (!*added) {
      finish(base::fail(base::ErrorCode::stale_epoch, "the state of the lock has just changed"));
    } else {
      lease_ = lease;
      renewed_at_ = sent;
      finish({});
    }
  });
}

// A lease outlives the deletion of its key, and a manual promotion takes the lock while it is held.
void LockLease::verify(std::int64_t lease, Moment sent) {
  store_.read(lease, [this, lease, sent](const base::Result<LockView>& view) {
    if (!view.has_value()) {
      finish(std::unexpected(view.error()));
    } else if (const base::Status allowed = check_state(*view); !allowed.has_value()) {
      give_up(lease, allowed.error());
    } else if (view->holders == 0) {
      give_up(lease, {base::ErrorCode::stale_epoch, "this node's key in the lock was deleted"});
    } else {
      renewed_at_ = sent;
      finish({});
    }
  });
}

// The revocation tells a waiting promotion that this node has stopped.
void LockLease::give_up(std::int64_t lease, base::Error reason) {
  lease_.reset();
  renewed_at_.reset();
  store_.client().revoke_lease(
      lease, [this, reason = std::move(reason)](const base::Result<etcd::LeaseRevokeResponse>&) {
        finish(std::unexpected(reason));
      });
}

void LockLease::finish(base::Status status) { std::exchange(done_, nullptr)(std::move(status)); }

}  // namespace ostraka::standby
