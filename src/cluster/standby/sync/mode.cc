#include "cluster/standby/sync/mode.h"

#include <utility>

namespace ostraka::standby {

void start_sync(Pairing& pairing, FailoverLock lock) {
  pairing.sync = SyncMode::starting;
  pairing.lock = std::move(lock);
  pairing.next_lock.reset();
  ++pairing.sync_epoch;
}

void end_sync(Pairing& pairing) {
  pairing.sync = SyncMode::off;
  pairing.lock = {};
  pairing.next_lock.reset();
}

void restart_sync(Pairing& pairing) {
  if (pairing.sync != SyncMode::off) {
    start_sync(pairing, pairing.lock);
  }
}

base::Status check_may_unpair(const Pairing& pairing) {
  if (pairing.sync == SyncMode::off) {
    return {};
  }
  return base::fail(base::ErrorCode::invalid_argument,
                    "the primary is in synchronous mode: run 'ostraka standby mode async' there "
                    "first");
}

Pairing apply_order(Pairing pairing, const ModeOrder& order) {
  const bool is_running = pairing.sync == SyncMode::starting || pairing.sync == SyncMode::on;
  if (order.is_synchronous && is_running && pairing.lock == order.lock) {
    return pairing;
  }
  // The standby is never allowed to take over while the mode is `starting`.
  const bool may_fail_over = pairing.sync != SyncMode::starting && !pairing.lock.urls.empty();
  if (may_fail_over && !order.is_forced) {
    pairing.sync = SyncMode::stopping;
    pairing.next_lock = order.is_synchronous ? std::optional(order.lock) : std::nullopt;
  } else if (order.is_synchronous) {
    start_sync(pairing, order.lock);
  } else {
    end_sync(pairing);
  }
  return pairing;
}

}  // namespace ostraka::standby
