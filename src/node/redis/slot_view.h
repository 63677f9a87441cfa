// What clients of Redis Cluster are told of one keyspace: which node leads which slots, and where
// it is reached.
//
// Made anew when the directory, a leader or a connection has changed since. Threads: one reactor.
#pragma once

#include "cluster/reports/shard_reports.h"
#include "gateway/resp/cluster/cluster_view.h"
#include "model/directory.h"
#include "router/cluster_router.h"
#include "store/store.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::node {

// "10.0.0.1:6380" or "[::1]:6380", taken apart; port 0 when it is neither.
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
    std::string address;   // where clients reach this node for it
  };

  explicit SlotView(Parts parts) : parts_(std::move(parts)) {}

  [[nodiscard]] std::optional<model::KeyspaceId> keyspace() const override;
  [[nodiscard]] const gateway::resp::SlotMap& slots() const override;

 private:
  void make() const;
  [[nodiscard]] const model::KeyspaceRecord* record() const;

  Parts parts_;
  // Of what `map_` was made: ShardReports::changes().
  mutable std::optional<std::uint64_t> map_version_;
  mutable std::size_t members_ = 0;  // and how many the cluster had then
  mutable gateway::resp::SlotMap map_;
};

}  // namespace ostraka::node
