// Tells Sentinel clients which node to use, and when to leave it (docs/redis/sentinel.md).
//
// The master is the leader of the meta shard. Every node would serve, but clients drop their
// connections whenever the answer changes, so all nodes must give the same answer. The other
// members' Redis addresses come from their status, which every release provides.
// Threads: one reactor. Memory: two addresses per member.
#pragma once

#include "gateway/resp/pubsub/channels.h"
#include "gateway/resp/sentinel/sentinel_view.h"
#include "node/lifecycle/node_context.h"
#include "port/task/task_group.h"

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ostraka::node {

class SentinelMonitor final : public gateway::resp::SentinelView {
 public:
  // `disconnect_clients` is called once whenever this node has had no master for a while.
  SentinelMonitor(NodeContext& node, gateway::resp::Channels& channels,
                  std::function<void()> disconnect_clients);

  [[nodiscard]] const std::vector<std::string>& names() const override {
    return node_.options.sentinel_names;
  }
  [[nodiscard]] bool reports_roles() const override { return node_.options.sentinel_roles; }
  [[nodiscard]] gateway::resp::SentinelTopology topology(bool uses_tls) const override;

  void on_peer(model::NodeId peer, bool is_connected);
  // Call about twice a second.
  void tick();

 private:
  // What a member's status says about it.
  struct Report {
    std::string redis = {};  // listen addresses; empty: no listener
    std::string redis_tls = {};
    std::string announce = {};  // its --sentinel-announce
    bool is_ready = false;
    bool is_current = false;  // received since the member last connected
    bool is_asked = false;    // a request is in flight
  };

  void poll_members();
  void ask(model::NodeId member);
  void on_status(model::NodeId member, const base::Result<std::string>& status);
  void publish_switch(bool uses_tls);
  void release_clients_without_master();
  [[nodiscard]] Report report_of(model::NodeId member) const;
  // Why this node must not name a master; empty if it may.
  [[nodiscard]] std::string find_problem() const;
  [[nodiscard]] bool reaches_majority_of(const std::vector<model::Member>& voters) const;

  NodeContext& node_;
  gateway::resp::Channels& channels_;
  std::function<void()> disconnect_clients_;
  std::map<model::NodeId, Report> reports_;
  std::size_t next_to_poll_ = 0;
  // "HOST PORT" of each master that topology() has named since the last tick, without TLS and with
  // TLS. A client may have connected to a master that was replaced between two ticks.
  mutable std::array<std::set<std::string>, 2> named_masters_;
  base::Instant disconnect_at_ = base::Instant::never();
  port::TaskGroup tasks_{node_.environment.executor};
};

}  // namespace ostraka::node
