// How busy and how full each node is: once a second this one tells the leader of the home shard,
// which remembers what it is told.
//
// Threads: one reactor. Memory: one report for each member.
#pragma once

#include "base/time.h"
#include "cluster/process_info.h"
#include "cluster/reports/node_report.h"
#include "cluster/reports/shard_reports.h"
#include "model/ids.h"
#include "peer/transport.h"
#include "port/executor.h"
#include "store/store.h"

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

  // Tells when it is time. Requires cluster version 2: older members do not know the frame.
  void tick(std::vector<model::ShardId> stateless);
  void on_frame(model::NodeId from, base::ByteView body);
  // Null when the node has said nothing lately.
  [[nodiscard]] const NodeReport* of(model::NodeId node) const;

 private:
  // Since the start of the process.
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
