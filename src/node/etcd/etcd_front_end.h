// The etcd v3 API as a front end of the node: one endpoint for each address in Options::etcd, their
// URLs in the directory, and the settings of the etcd keyspaces that this node leads.
//
// Threads: one reactor. Ownership: it shares the client memory budget of an earlier front end, so
// it is opened after that front end and closed before it.
#pragma once

#include "base/budget.h"
#include "cluster/agent/shard_reconciler.h"
#include "node/etcd/etcd_endpoint.h"
#include "node/front_end.h"
#include "node/lifecycle/node_context.h"
#include "port/executor.h"

#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <string>

namespace ostraka::node {

class EtcdFrontEnd final : public FrontEnd {
 public:
  // `metrics_text` renders the metrics of the whole node.
  EtcdFrontEnd(NodeContext& node, std::function<std::string()> metrics_text);

  void attach_to_store(StoreHooks& /*hooks*/) override {}
  void attach_to_cluster() override;
  [[nodiscard]] base::Status open() override;
  void drain(base::Instant deadline, std::move_only_function<void()> on_drained) override;
  void close() override;

  void retire() override { follow_soon(); }
  // Each etcd keyspace has its own users.
  void change_password(const std::string& /*password*/) override {}

  [[nodiscard]] bool on_frame(model::NodeId /*from*/, peer::FrameType /*type*/,
                              base::ByteView /*body*/) override {
    return false;
  }
  void on_peer(model::NodeId /*peer*/, bool /*is_connected*/) override {}
  void on_role(model::ShardId /*shard*/, bool /*is_leader*/) override {}
  void on_routed(bool /*is_migrating*/) override { follow_soon(); }
  void tick() override;

  void add_addresses(Addresses& addresses) const override;
  void add_facts(admin::NodeFacts& /*facts*/) const override {}
  void append_metrics(base::MetricsText& out) const override;
  [[nodiscard]] gateway::ClientMemory* client_memory() override { return nullptr; }

 private:
  [[nodiscard]] gateway::etcd_api::ServerOptions server_options(const std::string& keyspace);
  void follow_soon();

  NodeContext& node_;
  std::function<std::string()> metrics_text_;
  base::Budget response_budget_;
  std::unique_ptr<cluster::ShardReconciler> settings_;
  std::list<EtcdEndpoint> endpoints_;
  std::unique_ptr<port::Timer> follow_timer_;  // null without endpoints
  std::size_t draining_ = 0;
  std::move_only_function<void()> on_drained_;
};

}  // namespace ostraka::node
