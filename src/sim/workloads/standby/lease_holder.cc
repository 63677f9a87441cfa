#include "sim/workloads/standby/lease_holder.h"

#include "codec/etcd/messages.h"
#include "sim/workloads/etcd/etcd_history.h"

#include <fmt/format.h>

#include <utility>

namespace ostraka::sim::internal {
namespace {

constexpr std::int64_t kHeldLeaseSeconds = 10;
constexpr base::Duration kRenewalPause = base::Duration::milliseconds(400);
// A TTL is rounded down to seconds, and a clock fault may cost one step of the lease clock.
constexpr base::Duration kRemainingSlack = base::Duration::milliseconds(1600);

}  // namespace

LeaseHolder::LeaseHolder(StandbyOperator& pair, const bool& is_stopped, std::uint64_t seed)
    : pair_(pair),
      is_stopped_(is_stopped),
      world_(pair.primary().world),
      first_(world_, "lease_holder1", seed),
      second_(pair.standby().world, "lease_holder2", seed + 1) {
  continue_later();
}

void LeaseHolder::continue_later() {
  first_.executor().run_at(world_.now() + kRenewalPause, [this] {
    call("LeaseTimeToLive", etcd::encode(etcd::LeaseTimeToLiveRequest{.id = kHeldLease}),
         &LeaseHolder::on_time_to_live);
  });
}

void LeaseHolder::call(const std::string& method, std::string request, OnBody on_body) {
  asked_ = &pair_.primary();
  asked_at_ = world_.now();
  EtcdClient& client = &asked_->world == &world_ ? first_ : second_;
  client.call("/etcdserverpb.Lease/" + method, std::move(request),
              [this, on_body](const gateway::grpc::Status& status, base::ByteView body) {
                if (status.code == gateway::grpc::Code::ok && on_body != nullptr) {
                  (this->*on_body)(body);
                } else {
                  continue_later();
                }
              });
}

void LeaseHolder::on_time_to_live(base::ByteView body) {
  const std::int64_t seconds = etcd::decode<etcd::LeaseTimeToLiveResponse>(body).value().ttl;
  check_remaining(seconds);
  if (seconds < 0 || is_stopped_) {
    promised_by_ = nullptr;
  }
  if (seconds >= 0 && is_stopped_) {
    call("LeaseRevoke", etcd::encode(etcd::LeaseRevokeRequest{.id = kHeldLease}), nullptr);
  } else if (seconds > kHeldLeaseSeconds / 2) {
    // If it were renewed all the time, a standby that missed renewals would still have a full TTL.
    continue_later();
  } else if (seconds >= 0) {
    call("LeaseKeepAlive", etcd::encode(etcd::LeaseKeepAliveRequest{.id = kHeldLease}),
         &LeaseHolder::on_renewed);
  } else if (!is_stopped_) {
    call("LeaseGrant",
         etcd::encode(etcd::LeaseGrantRequest{.ttl = kHeldLeaseSeconds, .id = kHeldLease}),
         nullptr);
  }
}

// An old primary that the operator has not stopped can promise nothing once a promotion has begun.
void LeaseHolder::on_renewed(base::ByteView body) {
  const std::int64_t seconds = etcd::decode<etcd::LeaseKeepAliveResponse>(body).value().ttl;
  if (seconds > 0 && asked_ == &pair_.primary() && !pair_.standby().may_write) {
    promised_by_ = asked_;
    promised_until_ = asked_at_ + base::Duration::seconds(seconds);
    was_synchronous_ = pair_.is_synchronous();
  }
  continue_later();
}

void LeaseHolder::check_remaining(std::int64_t seconds) {
  const bool has_moved = promised_by_ != asked_;
  const bool may_be_lost = !was_synchronous_ || !pair_.is_synchronous() ||
                           world_.marks().contains("operator_recover_lost");
  if (promised_by_ == nullptr || (seconds < 0 && may_be_lost)) {
    return;
  }
  const base::Duration owed = promised_until_ - world_.now();
  if (base::Duration::seconds(seconds) + kRemainingSlack < owed) {
    world_.fail(fmt::format("I-E3: a lease has a TTL of {} s, but was promised {} ms more", seconds,
                            owed.as_milliseconds()));
  } else if (has_moved && seconds >= 0) {
    world_.mark("lease_outlived_primary");
  }
}

}  // namespace ostraka::sim::internal
