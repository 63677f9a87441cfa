// The slot map of one keyspace for Redis Cluster clients: which node leads which slots, and its
// address.
//
// Rebuilt on use if the directory, a leader or a connection has changed.
// Threads: one reactor.
#pragma once

#include "cluster/reports/shard_reports.h"
#include "gateway/resp/cluster/cluster_view.h"
#include "model/directory.h"
#include "replication/replica_store/store.h"
#include "routing/router/cluster_router.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::node {

// A parsed "10.0.0.1:6380" or "[::1]:6380". The port is 0 if the text is invalid.
struct HostAndPort {
  std::string host;  // without brackets
  std::uint16_t port = 0;
};
[[nodiscard]] HostAndPort split_address(const std::string& address);

class SlotView final : public gateway::resp::ClusterView {
 public:
  struct Parts {
    const router::ClusterRouter& router;
    const cluster::ShardReports& reports;
    const store::Store& store;
    model::NodeId self;
    std::string keyspace;  // its name
    std::string address;   // this node's client address for the keyspace
  };

  explicit SlotView(Parts parts) : parts_(std::move(parts)) {}

  [[nodiscard]] std::optional<model::KeyspaceId> keyspace() const override;
  [[nodiscard]] const gateway::resp::SlotMap& slots() const override;

 private:
  void make() const;
  [[nodiscard]] const model::KeyspaceRecord* record() const;

  Parts parts_;
  // The value of ShardReports::changes() when `map_` was built.
  mutable std::optional<std::uint64_t> map_version_;
  mutable std::size_t members_ = 0;  // the number of members at that time
  mutable gateway::resp::SlotMap map_;
};

}  // namespace ostraka::node
