// Sends this node's load and disk use to the leader of the meta shard once a second. On that
// leader, stores the reports received.
//
// Threads: one reactor. Memory: one report per member.
#pragma once

#include "base/time.h"
#include "cluster/process_info.h"
#include "cluster/reports/node_report.h"
#include "cluster/reports/shard_reports.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replication/peer/transport.h"
#include "replication/replica_store/store.h"

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace ostraka::cluster {

class NodeReports {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    peer::Transport& transport;
    ProcessInfo& process;
    const ShardReports& shards;
    model::NodeId self;
  };

  explicit NodeReports(const Parts& parts) : parts_(parts) {}

  // Sends a report if one is due. Requires cluster version 2: older members do not know the frame.
  void tick(std::vector<model::ShardId> stateless);
  void on_frame(model::NodeId from, base::ByteView body);
  // Null if the node has not reported recently.
  [[nodiscard]] const NodeReport* of(model::NodeId node) const;

 private:
  // Counted since the process started.
  struct Totals {
    base::Instant at;
    std::uint64_t cpu_ms = 0;
    std::uint64_t sent = 0;
    std::uint64_t reads = 0;
    std::uint64_t writes = 0;
  };
  struct ReceivedReport {
    base::Instant at;
    NodeReport report;
  };

  [[nodiscard]] Totals count(const ProcessUsage& usage) const;

  Parts parts_;
  std::optional<Totals> last_;
  std::map<model::NodeId, ReceivedReport> heard_;
};

}  // namespace ostraka::cluster
