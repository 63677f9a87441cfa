#include "cluster/standby/service.h"

#include "base/prng.h"
#include "cluster/standby/metrics.h"
#include "cluster/standby/roles/control.h"
#include "cluster/standby/roles/inventory.h"
#include "cluster/standby/roles/orders.h"
#include "cluster/standby/roles/peer_requests.h"
#include "cluster/standby/source/source.h"
#include "cluster/standby/sync/sync_service.h"

#include <utility>

namespace ostraka::standby {
namespace {

// A forwarded administrative request has ten seconds.
constexpr base::Duration kServiceRequestLimit = base::Duration::seconds(9);
constexpr base::Duration kInventoryLimit = base::Duration::seconds(1);

}  // namespace

struct Service::Impl {
  explicit Impl(Parts given)
      : parts(std::move(given)),
        prng(parts.seed),
        source({.executor = host.executor, .router = host.router, .directory = host.directory}),
        control(host),
        sync({.executor = host.executor,
              .plain_network = parts.plain_network,
              .lock_network = parts.lock_network,
              .files = host.files,
              .router = host.router,
              .directory = host.directory,
              .log = host.log,
              .options = parts.options,
              .self = host.self,
              .node_name = parts.node_name,
              .members = host.members,
              .leads_meta_shard = host.leads_meta_shard,
              .has_applied_admission = parts.has_applied_admission,
              .promote = [this](PairId pair) { fail_over(pair); }}) {}

  // Calls `start` with an answer that is given once and in time, unless the request is refused.
  template <typename Value, typename Start>
  void serve(Callback<Value> done, Start start) {
    if (is_stopped) {
      done(base::fail(base::ErrorCode::shutting_down));
    } else if (control.waiters.is_full()) {
      done(base::fail(base::ErrorCode::busy, "too many requests about standby replication"));
    } else {
      start(control.waiters.within(kServiceRequestLimit, std::move(done),
                                   {base::ErrorCode::unknown_outcome,
                                    "the request has not finished: see 'ostraka standby status'"}));
    }
  }

  void add_sync_status(Status& status) const {
    status.sync = sync.status();
    // It comes first, because it may be why clients are refused.
    if (const std::string& error = status.sync.error; !error.empty()) {
      status.error = status.error.empty() ? error : error + "; " + status.error;
    }
  }

  Callback<Status> with_sync_status(Callback<Status> done) {
    return [this, done = std::move(done)](base::Result<Status> status) mutable {
      if (status.has_value()) {
        add_sync_status(*status);
      }
      done(std::move(status));
    };
  }

  [[nodiscard]] bool keeps_inventory() const {
    const RoleRecord record = control.agent.record();
    return record.role == model::ClusterRole::primary && record.is_paired() &&
           host.cluster_version() >= model::kClusterVersionCompleteStandby;
  }

  void refresh_inventory(const std::function<void(bool)>& then) {
    const Pairing pairing = control.agent.record().pairing;
    control.call(
        pairing.peer_addresses, {.kind = ControlKind::inventory, .pair = pairing.pair},
        kInventoryLimit,
        [this, pair = pairing.pair, then](const base::Result<ControlReply>& reply) {
          std::optional<Inventory> inventory = inventory_in(reply);
          if (!inventory.has_value() || inventory == control.agent.record().state.inventory) {
            then(inventory.has_value());
            return;
          }
          control.agent.change(
              store_inventory(pair, *std::move(inventory)),
              [then](const base::Result<RoleRecord>& stored) { then(stored.has_value()); });
        });
  }

  void set_mode(ModeOrder order, const Answer<Status>& answer) {
    if (is_stopped) {
      return;  // stop() has answered
    }
    const Inventory inventory = control.agent.record().state.inventory.value_or(Inventory());
    if (const base::Status complete = check_none_excluded(inventory.excluded, "synchronous mode");
        order.is_synchronous && !complete.has_value()) {
      answer(std::unexpected(complete.error()));
      return;
    }
    sync.set_mode(std::move(order), [this, answer](const base::Status& set) {
      if (set.has_value()) {
        control.current_status(answer);
      } else {
        answer(std::unexpected(set.error()));
      }
    });
  }

  void fail_over(PairId pair) {
    if (std::exchange(is_failing_over, true)) {
      return;
    }
    control.agent.change(
        [pair](Draft& draft) -> base::Status {
          OSTRAKA_TRY(check_pair(draft.record, pair));
          return begin_promotion(draft, /*is_forced=*/false);
        },
        [this](const base::Result<RoleRecord>& record) {
          is_failing_over = false;
          if (!record.has_value()) {
            host.log.write(cluster::LogLevel::warning,
                           "the failover cannot start: " + reason_of(record.error()));
          }
        });
  }

  Parts parts;
  const Host& host = parts.host;
  base::Prng prng;
  Source source;
  Control control;
  SyncService sync;
  bool is_failing_over = false;
  bool is_stopped = false;
  std::shared_ptr<bool> alive = std::make_shared<bool>(true);
};

Service::Service(Parts parts) : impl_(std::make_unique<Impl>(std::move(parts))) {}

Service::~Service() = default;

router::Router& Service::gate() { return impl_->sync.gate(); }

base::Status Service::check_access(model::KeyspaceId keyspace, bool is_write) const {
  return impl_->sync.check_access(keyspace, is_write);
}

void Service::on_cluster_changed() {
  if (!impl_->is_stopped) {
    impl_->sync.on_cluster_changed();
    impl_->control.agent.on_cluster_changed();
  }
}

void Service::stop() {
  impl_->is_stopped = true;
  impl_->control.agent.stop();
  impl_->control.waiters.stop();
  impl_->sync.stop();
}

void Service::answer(std::string request, Callback<std::string> on_reply) {
  if (impl_->is_stopped) {
    on_reply(base::fail(base::ErrorCode::shutting_down));
  } else if (request.empty() || static_cast<std::uint8_t>(request.front()) < kFirstControlRequest) {
    impl_->source.handle(request, std::move(on_reply));
  } else if (const base::Result<ControlRequest> decoded = decode_control_request(request);
             !decoded.has_value()) {
    on_reply(std::unexpected(decoded.error()));
  } else {
    impl_->parts.forward_to_leader(std::move(request), std::move(on_reply));
  }
}

void Service::answer_control(const std::string& request, Callback<std::string> on_reply) {
  const base::Result<ControlRequest> decoded = decode_control_request(request);
  if (!decoded.has_value()) {
    on_reply(std::unexpected(decoded.error()));
    return;
  }
  impl_->serve(std::move(on_reply), [&](const Answer<std::string>& answer) {
    answer_peer(impl_->control, *decoded, [answer](const base::Result<ControlReply>& reply) {
      answer(reply.has_value() ? base::Result<std::string>(encode(*reply))
                               : std::unexpected(reply.error()));
    });
  });
}

void Service::status(Callback<Status> on_status) {
  impl_->serve(impl_->with_sync_status(std::move(on_status)),
               [this](const Answer<Status>& answer) { impl_->control.current_status(answer); });
}

void Service::follow(FollowOrder order, Callback<Status> on_accepted) {
  impl_->serve(impl_->with_sync_status(std::move(on_accepted)), [&](const Answer<Status>& answer) {
    impl_->parts.find_addresses([&impl = *impl_, alive = std::weak_ptr<bool>(impl_->alive),
                                 order = std::move(order), answer](std::vector<std::string> found) {
      if (!alive.expired()) {
        found.resize(std::min(found.size(), kPeerAddressesMax));
        order_follow(impl.control, order, std::move(found), impl.prng.next() | 1U, answer);
      }
    });
  });
}

void Service::switchover(Callback<SwitchoverResult> on_done) {
  impl_->serve(std::move(on_done), [this](const Answer<SwitchoverResult>& answer) {
    order_switchover(impl_->control, answer);
  });
}

void Service::promote(bool is_forced, Callback<Status> on_done) {
  const auto revoke = [&impl = *impl_](port::Closure then) {
    impl.sync.revoke_primary(impl.control.agent.record().pairing,
                             [&impl, then = std::move(then)](const base::Status& revoked) mutable {
                               if (!revoked.has_value()) {
                                 impl.host.log.write(cluster::LogLevel::warning,
                                                     "promoting without the failover lock: " +
                                                         revoked.error().to_string());
                               }
                               then();
                             });
  };
  impl_->serve(impl_->with_sync_status(std::move(on_done)), [&](const Answer<Status>& answer) {
    order_promotion(impl_->control, is_forced, revoke, answer);
  });
}

void Service::end_pairing(bool is_forced, Callback<Status> on_done) {
  impl_->serve(impl_->with_sync_status(std::move(on_done)), [&](const Answer<Status>& answer) {
    order_detach(impl_->control, is_forced, answer);
  });
}

void Service::set_mode(ModeOrder order, Callback<Status> on_done) {
  impl_->serve(impl_->with_sync_status(std::move(on_done)), [&](const Answer<Status>& answer) {
    if (order.is_synchronous && impl_->keeps_inventory()) {
      impl_->refresh_inventory([this, order, answer](bool) { impl_->set_mode(order, answer); });
    } else {
      impl_->set_mode(std::move(order), answer);
    }
  });
}

void Service::exclude(std::string keyspace, bool is_excluded, Callback<Status> on_done) {
  if (impl_->host.cluster_version() < model::kClusterVersionCompleteStandby) {
    on_done(base::fail(base::ErrorCode::unsupported,
                       "excluding a keyspace needs cluster version 6: upgrade every node, and see "
                       "--raise-version-after"));
    return;
  }
  impl_->serve(impl_->with_sync_status(std::move(on_done)), [&](const Answer<Status>& answer) {
    impl_->control.change(
        [name = std::move(keyspace), is_excluded](Draft& draft) {
          return set_excluded(draft, name, is_excluded);
        },
        answer, [this, answer](const RoleRecord&) { impl_->control.current_status(answer); });
  });
}

void Service::refresh_inventory(Callback<bool> on_done) {
  if (!impl_->keeps_inventory()) {
    on_done(false);
    return;
  }
  impl_->serve(std::move(on_done), [this](const Answer<bool>& answer) {
    impl_->refresh_inventory([this, answer](bool is_fresh) {
      answer(impl_->is_stopped ? base::fail(base::ErrorCode::shutting_down)
                               : base::Result<bool>(is_fresh));
    });
  });
}

RoleRecord Service::record() const { return impl_->control.agent.record(); }

void Service::append_metrics(base::MetricsText& out) const {
  if (impl_->host.router.map().directory().standby != model::StandbyRecord()) {
    Status status = impl_->control.agent.describe();
    impl_->add_sync_status(status);
    add_standby_metrics(status, impl_->host.leads_meta_shard(), impl_->source.status(), out);
    impl_->sync.append_metrics(out);
  }
}

}  // namespace ostraka::standby
