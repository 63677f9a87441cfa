// A node's entry point for standby replication. It owns the source that serves a standby, the agent
// that runs on the leader of the meta shard, and the gate in front of clients.
//
// Design: docs/design/0038. Threads: one reactor. Ownership: the parts outlive the service. stop()
// answers the requests in flight; destruction runs no callbacks.
#pragma once

#include "base/metrics_text.h"
#include "base/result.h"
#include "cluster/standby/operations.h"
#include "cluster/standby/options.h"
#include "cluster/standby/roles/host.h"
#include "cluster/standby/sync/mode.h"
#include "port/network.h"
#include "routing/router/router.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::standby {

// The name under which a control request travels to the leader, as an administrative request.
inline constexpr const char* kControlRequestName = "standby/control";

class Service {
 public:
  using OnAddresses = std::move_only_function<void(std::vector<std::string>)>;
  struct Parts {
    Host host;
    port::Network& plain_network;  // to an http failover lock
    port::Network* lock_network;   // to an https failover lock; null: no TLS
    const Options& options;
    std::string node_name;
    std::uint64_t seed;  // new for each process start
    // False while the router's map may be older than this node's admission to the cluster.
    std::function<bool()> has_applied_admission;
    // Has the leader of the meta shard call answer_control().
    std::function<void(std::string request, Callback<std::string>)> forward_to_leader;
    // Finds the Redis addresses of this cluster's reachable nodes, within a second.
    std::function<void(OnAddresses)> find_addresses;
  };

  explicit Service(Parts parts);
  ~Service();
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  // The router for front ends.
  [[nodiscard]] router::Router& gate();
  // As SyncService::check_access().
  [[nodiscard]] base::Status check_access(model::KeyspaceId keyspace, bool is_write) const;
  // The directory, the membership or the meta shard's leader may have changed.
  void on_cluster_changed();
  void stop();

  // A request of the paired cluster (OSTRAKA.STANDBY), on any node.
  void answer(std::string request, Callback<std::string> on_reply);

  // These run on the leader of the meta shard, and are answered within 9 seconds. After
  // unknown_outcome, an order may still complete.
  void answer_control(const std::string& request, Callback<std::string> on_reply);
  void status(Callback<Status> on_status);
  // Without asking other nodes. Only the leader of the meta shard knows the lag and the errors.
  [[nodiscard]] Status local_status() const;
  void follow(FollowOrder order, Callback<Status> on_accepted);
  void switchover(Callback<SwitchoverResult> on_done);
  void promote(bool is_forced, Callback<Status> on_done);
  void end_pairing(bool is_forced, Callback<Status> on_done);
  void set_mode(ModeOrder order, Callback<Status> on_done);
  void exclude(std::string keyspace, bool is_excluded, Callback<Status> on_done);
  // On a primary: updates RoleState::inventory if the standby answers within a second. The result
  // says whether it has. Without a standby, `on_done` is called at once.
  void refresh_inventory(Callback<bool> on_done);

  // As this node knows it.
  [[nodiscard]] RoleRecord record() const;
  // Nothing for a cluster that was never paired.
  void append_metrics(base::MetricsText& out) const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::standby
