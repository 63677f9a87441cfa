#include "cluster/standby/sync/mode_change.h"

#include "cluster/standby/lock/lock_store.h"
#include "cluster/standby/sync/catch_up.h"
#include "cluster/standby/sync/mode_record.h"
#include "port/task/combine.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kModeChangeTime = base::Duration::seconds(7);
constexpr base::Duration kModeChangePause = base::Duration::milliseconds(100);
constexpr std::size_t kLockUrlsMax = 16;

std::unexpected<base::Error> unusable_lock(const base::Error& error) {
  return base::fail(base::ErrorCode::invalid_argument,
                    "the mode is unchanged, because the lock cannot be used: " + error.to_string());
}

class ModeChange {
 public:
  ModeChange(const SyncHost& host, cluster::DirectoryAccess& directory, ModeOrder order,
             std::function<bool()> is_armed)
      : host_(host),
        directory_(directory),
        order_(std::move(order)),
        is_armed_(std::move(is_armed)) {}

  port::Task<base::Status> run() {
    do {
      OSTRAKA_CO_TRY(co_await await_lock_and_standby());
      outcome_ = base::fail(base::ErrorCode::unknown_outcome, "the change of the mode");
      outcome_ = co_await edit_primary_pairing(
          directory_, [this](Pairing& pairing) { pairing = apply_order(pairing, order_); });
      // After a concurrent change of the directory, the checks are repeated.
      if (!outcome_.has_value() && outcome_.error().code != base::ErrorCode::stale_epoch) {
        co_return outcome_;
      }
      co_await port::delay(kModeChangePause);
    } while (!outcome_.has_value());

    while (true) {
      OSTRAKA_CO_ASSIGN(const ModeRecord record, co_await read_record());
      if (is_in_effect(record.pairing)) {
        co_return {};
      }
      co_await port::delay(kModeChangePause);
    }
  }

  // The answer if the time runs out.
  [[nodiscard]] const base::Status& outcome_so_far() const { return outcome_; }

 private:
  port::Task<base::Status> await_lock_and_standby() {
    while (true) {
      OSTRAKA_CO_ASSIGN(const ModeRecord record, co_await read_record());
      const Pairing& pairing = record.pairing;
      OSTRAKA_CO_TRY(check_is_paired_primary(record.role, pairing));
      if (!order_.lock.urls.empty() && order_.lock != pairing.lock && !has_reached_lock_) {
        OSTRAKA_CO_TRY(co_await probe_lock(pairing.pair));
        has_reached_lock_ = true;
      } else if (order_.is_synchronous && pairing.sync == SyncMode::off && !catch_up_.poll()) {
        outcome_ = base::fail(base::ErrorCode::busy,
                              "the mode is unchanged, because the standby has not caught up: see "
                              "'ostraka standby status' there");
        co_await port::delay(kModeChangePause);
      } else {
        co_return {};
      }
    }
  }

  port::Task<base::Status> probe_lock(PairId pair) {
    LockStore lock(host_.ports, host_.options, {.pair = pair, .lock = order_.lock});
    const port::RetryPolicy policy{
        .on = port::RetryOn::any_error,
        .pause = kModeChangePause,
        .attempts_max = order_.lock.urls.size() + 1,
        .on_retry = [this](const base::Error& error) { outcome_ = unusable_lock(error); }};
    const base::Result<LockView> view =
        co_await port::retry(policy, [&lock] { return lock.read(std::nullopt); });
    co_return view.has_value() ? base::Status() : unusable_lock(view.error());
  }

  port::Task<base::Result<ModeRecord>> read_record() {
    return port::retry({.on = port::RetryOn::any_error, .pause = kModeChangePause},
                       [this] { return read_mode_record(&host_.cluster); });
  }

  [[nodiscard]] bool is_in_effect(const Pairing& pairing) const {
    if (!order_.is_synchronous) {
      return pairing.sync == SyncMode::off;
    }
    return pairing.sync == SyncMode::on && (order_.lock.urls.empty() || is_armed_());
  }

  const SyncHost& host_;
  cluster::DirectoryAccess& directory_;
  const ModeOrder order_;
  const std::function<bool()> is_armed_;
  bool has_reached_lock_ = false;
  CatchUp catch_up_{host_.cluster, directory_};
  base::Status outcome_ = base::fail(base::ErrorCode::no_leader);
};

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

port::Task<base::Status> change_mode(const SyncHost* host, cluster::DirectoryAccess* directory,
                                     ModeOrder order, std::function<bool()> is_armed) {
  ModeChange change(*host, *directory, std::move(order), std::move(is_armed));
  const std::optional<base::Status> outcome =
      co_await port::until(host->cluster.executor.now() + kModeChangeTime, change.run());
  co_return outcome.value_or(change.outcome_so_far());
}

}  // namespace ostraka::standby
