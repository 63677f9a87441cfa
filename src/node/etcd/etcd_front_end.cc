#include "node/etcd/etcd_front_end.h"

#include "base/assert.h"
#include "node/etcd/compaction_setting.h"
#include "node/etcd/etcd_audit.h"
#include "node/etcd/etcd_metrics.h"

#include <map>
#include <utility>

namespace ostraka::node {

// A finished response moves into the client memory budget, so it must leave room there.
EtcdFrontEnd::EtcdFrontEnd(NodeContext& node, std::function<std::string()> metrics_text)
    : node_(node),
      metrics_text_(std::move(metrics_text)),
      response_budget_(node.options.redis.memory_bytes_max / 2) {}

void EtcdFrontEnd::attach_to_cluster() {
  const Components& parts = node_.parts;
  settings_ = std::make_unique<cluster::ShardReconciler>(
      cluster::ShardReconciler::Parts{node_.environment.executor, *parts.store, *parts.router(),
                                      parts.agent->directory()},
      etcd_compaction_setting(*parts.router()));
}

gateway::etcd_api::ServerOptions EtcdFrontEnd::server_options(const std::string& keyspace) {
  gateway::etcd_api::ServerOptions options;
  if (gateway::auth::Audit* const audit = node_.options.redis.audit) {
    options.transport.observer = [this, audit, keyspace](const gateway::grpc::CallEvent& event) {
      audit_etcd_call(*audit, keyspace, node_.environment.executor.wall_now(), event);
    };
  }
  options.services.secrets = node_.environment.secrets;
  const EtcdOptions& given = node_.options.etcd;
  options.services.progress_interval = given.progress_interval;
  options.services.client_names = given.client_names;
  options.services.txn_operations_max =
      given.txn_operations_max.value_or(options.services.txn_operations_max);
  if (given.request_bytes_max.has_value()) {
    // As in etcd, a request that is slightly too large gets etcd's error instead of gRPC's.
    constexpr std::size_t kTransportMarginBytes = std::size_t{512} << 10;
    options.services.request_bytes_max = *given.request_bytes_max;
    options.transport.message_bytes_max = *given.request_bytes_max + kTransportMarginBytes;
  }
  options.services.response_budget = &response_budget_;
  for (const std::unique_ptr<FrontEnd>& front_end : node_.parts.front_ends) {
    if (gateway::ClientMemory* const memory = front_end->client_memory()) {
      options.transport.memory = memory;
    }
  }
  return options;
}

base::Status EtcdFrontEnd::open() {
  if (node_.options.etcd.listen.empty()) {
    return {};
  }
  OSTRAKA_ASSERT(node_.environment.http2 != nullptr && node_.environment.secrets != nullptr,
                 "an etcd listener needs its ports");
  std::map<std::string, std::string> urls;
  for (const auto& [name, address] : node_.options.etcd.listen) {
    EtcdEndpoint& endpoint =
        endpoints_.emplace_back(EtcdEndpoint::Parts{.node = node_,
                                                    .name = name,
                                                    .options = server_options(name),
                                                    .metrics_text = metrics_text_});
    OSTRAKA_TRY(endpoint.listen(address));
    urls[name] = endpoint.url();
  }
  node_.parts.agent->announce_etcd(std::move(urls));
  follow_timer_ = node_.environment.executor.make_timer([this] {
    for (EtcdEndpoint& endpoint : endpoints_) {
      endpoint.follow_directory();
    }
  });
  return {};
}

// In a separate turn, because the caller may be the router or a replica, which the servers use.
void EtcdFrontEnd::follow_soon() {
  if (follow_timer_ != nullptr) {
    follow_timer_->arm(node_.now());
  }
}

void EtcdFrontEnd::tick() {
  if (node_.serving && !node_.removed) {
    settings_->on_directory(node_.parts.router()->map().directory());
    settings_->tick();
    for (EtcdEndpoint& endpoint : endpoints_) {
      endpoint.tick();
    }
  }
}

void EtcdFrontEnd::drain(base::Instant deadline, std::move_only_function<void()> on_drained) {
  on_drained_ = std::move(on_drained);
  draining_ = endpoints_.size() + 1;
  const auto one_less = [this] {
    if (--draining_ == 0) {
      std::exchange(on_drained_, nullptr)();
    }
  };
  for (EtcdEndpoint& endpoint : endpoints_) {
    endpoint.drain(deadline, one_less);
  }
  one_less();
}

void EtcdFrontEnd::close() {
  follow_timer_.reset();
  endpoints_.clear();
  settings_.reset();
}

void EtcdFrontEnd::add_addresses(Addresses& addresses) const {
  for (const EtcdEndpoint& endpoint : endpoints_) {
    addresses.etcd[endpoint.name()] = endpoint.address();
  }
}

void EtcdFrontEnd::append_metrics(base::MetricsText& out) const {
  add_etcd_metrics(endpoints_, out);
}

}  // namespace ostraka::node
