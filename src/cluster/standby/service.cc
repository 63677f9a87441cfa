#include "cluster/standby/service.h"

#include "base/prng.h"
#include "cluster/standby/metrics.h"
#include "cluster/standby/roles/control.h"
#include "cluster/standby/roles/inventory.h"
#include "cluster/standby/roles/orders.h"
#include "cluster/standby/roles/peer_requests.h"
#include "cluster/standby/source/source.h"
#include "cluster/standby/sync/sync_service.h"
#include "cluster/version_check.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"

#include <list>
#include <utility>

namespace ostraka::standby {
namespace {

// A forwarded administrative request has ten seconds.
constexpr base::Duration kServiceRequestLimit = base::Duration::seconds(9);
constexpr base::Duration kInventoryLimit = base::Duration::seconds(1);
constexpr std::size_t kServiceRequestsMax = 512;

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

  template <typename Value>
  void serve(port::Task<base::Result<Value>> request, Callback<Value> done) {
    if (is_stopped) {
      done(base::fail(base::ErrorCode::shutting_down));
    } else if (unanswered.size() >= kServiceRequestsMax) {
      done(base::fail(base::ErrorCode::busy, "too many requests about standby replication"));
    } else {
      tasks.spawn(answer_in_time(std::move(request)), std::move(done));
    }
  }

  // A late request is not cancelled: a promotion that has taken the lock, for example, must go on.
  template <typename Value>
  port::Task<base::Result<Value>> answer_in_time(port::Task<base::Result<Value>> request) {
    const port::Completion<base::Result<Value>> answer;
    const auto give_up = [done = answer.callback()] {
      done(base::fail(base::ErrorCode::unknown_outcome,
                      "the request has not finished: see 'ostraka standby status'"));
    };
    const std::unique_ptr<port::Timer> timer = host.executor.make_timer(give_up);
    timer->arm(host.executor.now() + kServiceRequestLimit);
    const auto place = unanswered.emplace(unanswered.end(), give_up);
    tasks.spawn(std::move(request), answer.callback());
    base::Result<Value> result = co_await answer;
    unanswered.erase(place);
    co_return result;
  }

  void add_sync_status(Status& status) const {
    status.sync = sync.status();
    // It comes first, because it may be why clients are refused.
    if (const std::string& error = status.sync.error; !error.empty()) {
      status.error = status.error.empty() ? error : error + "; " + status.error;
    }
  }

  port::Task<base::Result<Status>> with_sync_status(
      port::Task<base::Result<Status>> request) const {
    OSTRAKA_CO_ASSIGN(Status status, co_await std::move(request));
    add_sync_status(status);
    co_return status;
  }

  void serve_status(port::Task<base::Result<Status>> request, Callback<Status> done) {
    serve(with_sync_status(std::move(request)), std::move(done));
  }

  port::Task<base::Result<std::string>> answer_control(ControlRequest request) {
    OSTRAKA_CO_ASSIGN(const ControlReply reply, co_await answer_peer(&control, std::move(request)));
    co_return encode(reply);
  }

  port::Task<base::Result<Status>> follow(FollowOrder order) {
    auto found =
        co_await port::completion<std::vector<std::string>>(std::ref(parts.find_addresses));
    found.resize(std::min(found.size(), kPeerAddressesMax));
    co_return co_await order_follow(&control, std::move(order), std::move(found), prng.next() | 1U);
  }

  port::Task<base::Result<Status>> exclude(std::string keyspace, bool is_excluded) {
    OSTRAKA_CO_TRY(co_await control.agent.change(
        [&](Draft& draft) { return set_excluded(draft, keyspace, is_excluded); }));
    co_return co_await control.current_status();
  }

  [[nodiscard]] bool keeps_inventory() const {
    const RoleRecord record = control.agent.record();
    return record.role == model::ClusterRole::primary && record.is_paired() &&
           host.cluster_version() >= model::kClusterVersionCompleteStandby;
  }

  // Returns whether the stored inventory is current. Errors: shutting_down.
  port::Task<base::Result<bool>> refresh_inventory() {
    const Pairing pairing = control.agent.record().pairing;
    const ControlRequest request{.kind = ControlKind::inventory, .pair = pairing.pair};
    std::optional<Inventory> inventory =
        inventory_in(co_await control.call(pairing.peer_addresses, request, kInventoryLimit));
    if (!inventory.has_value() || inventory == control.agent.record().state.inventory) {
      co_return inventory.has_value();
    }
    const base::Result<RoleRecord> stored =
        co_await control.agent.change(store_inventory(pairing.pair, *std::move(inventory)));
    if (is_stopped) {
      co_return base::fail(base::ErrorCode::shutting_down);
    }
    co_return stored.has_value();
  }

  port::Task<base::Result<Status>> set_mode(ModeOrder order) {
    if (order.is_synchronous) {
      if (keeps_inventory()) {
        OSTRAKA_CO_TRY(co_await refresh_inventory());
      }
      const Inventory inventory = control.agent.record().state.inventory.value_or(Inventory());
      OSTRAKA_CO_TRY(check_none_excluded(inventory.excluded, "synchronous mode"));
    }
    OSTRAKA_CO_TRY(co_await sync.set_mode(std::move(order)));
    co_return co_await control.current_status();
  }

  void fail_over(PairId pair) {
    if (std::exchange(is_failing_over, true)) {
      return;
    }
    const auto begin = [pair](Draft& draft) -> base::Status {
      OSTRAKA_TRY(check_pair(draft.record, pair));
      return begin_promotion(draft, /*is_forced=*/false);
    };
    tasks.spawn(control.agent.change(begin), [this](const base::Result<RoleRecord>& record) {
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
  std::list<std::function<void()>> unanswered;  // each answers its request, and removes itself
  port::TaskGroup tasks{host.executor};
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
  impl_->sync.stop();
  for (const std::function<void()>& give_up : std::list(impl_->unanswered)) {
    give_up();
  }
  impl_->tasks.cancel();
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
  impl_->serve(impl_->answer_control(*decoded), std::move(on_reply));
}

void Service::status(Callback<Status> on_status) {
  impl_->serve_status(impl_->control.current_status(), std::move(on_status));
}

void Service::follow(FollowOrder order, Callback<Status> on_accepted) {
  impl_->serve_status(impl_->follow(std::move(order)), std::move(on_accepted));
}

void Service::switchover(Callback<SwitchoverResult> on_done) {
  impl_->serve(order_switchover(&impl_->control), std::move(on_done));
}

void Service::promote(bool is_forced, Callback<Status> on_done) {
  impl_->serve_status(order_promotion(&impl_->control, &impl_->sync, is_forced),
                      std::move(on_done));
}

void Service::end_pairing(bool is_forced, Callback<Status> on_done) {
  impl_->serve_status(order_detach(&impl_->control, is_forced), std::move(on_done));
}

void Service::set_mode(ModeOrder order, Callback<Status> on_done) {
  impl_->serve_status(impl_->set_mode(std::move(order)), std::move(on_done));
}

void Service::exclude(std::string keyspace, bool is_excluded, Callback<Status> on_done) {
  if (impl_->host.cluster_version() < model::kClusterVersionCompleteStandby) {
    on_done(cluster::version_error(model::kClusterVersionCompleteStandby,
                                   "excluding a keyspace needs"));
    return;
  }
  impl_->serve_status(impl_->exclude(std::move(keyspace), is_excluded), std::move(on_done));
}

void Service::refresh_inventory(Callback<bool> on_done) {
  if (!impl_->keeps_inventory()) {
    on_done(false);
    return;
  }
  impl_->serve(impl_->refresh_inventory(), std::move(on_done));
}

RoleRecord Service::record() const { return impl_->control.agent.record(); }

Status Service::local_status() const {
  Status status = impl_->control.agent.describe();
  impl_->add_sync_status(status);
  return status;
}

void Service::append_metrics(base::MetricsText& out) const {
  if (impl_->host.router.map().directory().standby != model::StandbyRecord()) {
    add_standby_metrics(local_status(), impl_->host.leads_meta_shard(), impl_->source.status(),
                        out);
    impl_->sync.append_metrics(out);
  }
}

}  // namespace ostraka::standby
