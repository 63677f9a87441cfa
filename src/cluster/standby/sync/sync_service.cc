#include "cluster/standby/sync/sync_service.h"

#include "cluster/standby/lock/lock_seizure.h"
#include "cluster/standby/sync/gate.h"
#include "cluster/standby/sync/mode_agent.h"
#include "cluster/standby/sync/mode_change.h"
#include "cluster/standby/sync/mode_watcher.h"
#include "cluster/standby/sync/reply_holder.h"

#include <functional>
#include <optional>
#include <utility>

namespace ostraka::standby {

class SyncService::Impl {
 public:
  explicit Impl(Parts parts)
      : host{.cluster = {.executor = parts.executor,
                         .router = parts.router,
                         .map = [&router = parts.router]() -> const router::ShardMap& {
                           return router.map();
                         }},
             .ports = {parts.executor, parts.plain_network, parts.lock_network},
             .files = parts.files,
             .log = parts.log,
             .options = parts.options,
             .self = parts.self,
             .node_name = std::move(parts.node_name),
             .members = std::move(parts.members),
             .has_applied_admission = std::move(parts.has_applied_admission)},
        router(parts.router),
        directory(parts.directory),
        holder(host.cluster, [this](const ModeRecord& record) { watcher.on_record(record); }),
        gate(host.cluster, holder, [this] { return watcher.holds_lock(); }),
        watcher(host, gate),
        agent(std::in_place, ModeAgent::Parts{.host = host,
                                              .router = parts.router,
                                              .directory = parts.directory,
                                              .local = watcher.local(),
                                              .leads_meta_shard = std::move(parts.leads_meta_shard),
                                              .promote = std::move(parts.promote)}) {
    router.set_script_check(std::bind_front(&Gate::check_script_command, &gate));
  }
  ~Impl() { router.set_script_check(nullptr); }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  const SyncHost host;
  router::ClusterRouter& router;
  cluster::DirectoryAccess& directory;
  ReplyHolder holder;
  Gate gate;
  ModeWatcher watcher;
  std::optional<ModeAgent> agent;  // none after stop()
  bool is_changing_mode = false;
};

SyncService::SyncService(Parts parts) : impl_(std::make_unique<Impl>(std::move(parts))) {}

SyncService::~SyncService() = default;

router::Router& SyncService::gate() { return impl_->gate; }

base::Status SyncService::check_access(model::KeyspaceId keyspace, bool is_write) const {
  return impl_->gate.check(keyspace, is_write);
}

void SyncService::on_cluster_changed() {
  impl_->watcher.on_directory();
  if (impl_->agent.has_value()) {
    impl_->agent->on_cluster_changed();
  }
}

// The gate and the lease stay, because clients are served while the front ends drain.
void SyncService::stop() { impl_->agent.reset(); }

port::Task<base::Status> SyncService::set_mode(ModeOrder order) {
  OSTRAKA_CO_ASSIGN(ModeOrder checked, checked_order(std::move(order)));
  if (std::exchange(impl_->is_changing_mode, true)) {
    co_return base::fail(base::ErrorCode::busy, "another change of the mode is in progress");
  }
  base::Status changed = co_await change_mode(&impl_->host, &impl_->directory, std::move(checked),
                                              [this] { return status().is_failover_automatic; });
  impl_->is_changing_mode = false;
  co_return changed;
}

port::Task<base::Status> SyncService::revoke_primary(Pairing pairing) {
  if (pairing.sync == SyncMode::off || pairing.lock.urls.empty()) {
    co_return {};
  }
  co_return co_await seize_lock(impl_->host.ports, &impl_->host.options, std::move(pairing));
}

SyncStatus SyncService::status() const {
  SyncStatus status{.holds_lock = impl_->watcher.holds_lock(),
                    .is_stalled = impl_->holder.is_stalled()};
  if (impl_->agent.has_value()) {
    impl_->agent->describe(status);
  }
  if (status.error.empty()) {
    status.error = impl_->watcher.problem();
  }
  return status;
}

void SyncService::append_metrics(base::MetricsText& out) const {
  const ModeRecord& local = impl_->watcher.local();
  if (local.pairing.pair.id == 0) {
    return;
  }
  const ReplyHolder& holder = impl_->holder;
  out.gauge({"ostraka_standby_sync_mode", "Synchronous mode: 0 off, 1 starting, 2 on, 3 stopping"},
            static_cast<double>(local.pairing.sync));
  out.gauge({"ostraka_standby_held_writes", "Replies of writes that wait for the standby"},
            static_cast<double>(holder.held()));
  out.gauge({"ostraka_standby_sync_stalled",
             "1 while this node refuses writes because the standby does not confirm them"},
            holder.is_stalled() ? 1 : 0);
  out.counter({"ostraka_standby_unconfirmed_writes_total",
               "Writes whose outcome is unknown because the standby did not confirm them"},
              holder.unconfirmed());
  out.counter({"ostraka_standby_refused_commands_total",
               "Commands refused because of the role, synchronous mode or the failover lock"},
              impl_->gate.refusals());
  if (local.needs_lock()) {
    out.gauge({"ostraka_standby_lock_held", "1 while this node holds the failover lock"},
              impl_->watcher.holds_lock() ? 1 : 0);
  }
}

}  // namespace ostraka::standby
