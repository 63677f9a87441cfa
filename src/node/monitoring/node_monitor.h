// Keeps the accounts of keyspaces in step with the directory, and records what only time shows: the
// history of their usage, and since when members have been silent.
//
// Threads: one reactor.
#pragma once

#include "cluster/admin/reports/health.h"
#include "cluster/admin/reports/usage_history.h"
#include "node/lifecycle/node_context.h"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::node {

class NodeMonitor {
 public:
  explicit NodeMonitor(NodeContext& node) : node_(node), sampled_at_(node.now()) {}

  // Call twice a second.
  void tick();
  // Call when the router has a new shard map.
  void apply_limits();

  // The keyspace's name, or the number of an unsharded database.
  [[nodiscard]] std::string name_of_database(std::uint32_t database) const;
  // The size that --max-size limits.
  [[nodiscard]] std::uint64_t size_of(const model::KeyspaceRecord& keyspace) const;
  [[nodiscard]] admin::UsageByKeyspace usage() const;
  [[nodiscard]] const admin::UsageHistory& history() const { return history_; }
  [[nodiscard]] std::vector<admin::PeerLink> links() const;

 private:
  [[nodiscard]] std::vector<std::uint32_t> busy_databases() const;
  void sample();
  void reclaim_full_keyspaces();

  NodeContext& node_;
  admin::UsageHistory history_;
  base::Instant sampled_at_;
  base::Instant reclaimed_at_;
  std::map<model::NodeId, base::Instant> silent_since_;
};

}  // namespace ostraka::node
