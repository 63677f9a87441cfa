// Sends this node's shard reports to the other nodes, and detects the nodes that fall silent.
// Design: docs/design/0046.
//
// From cluster version 5 on, only changes are sent. A connection delivers them in order, and a node
// that may have missed one gets all reports again. Without changes, an empty frame is a heartbeat.
// Heartbeats become rarer as the cluster grows, except to and from the leader of the meta shard,
// which names the nodes that it suspects. The other nodes then probe those themselves.
//
// A silent node is reported to the store, because quiesced replicas would not notice that their
// leader is gone. Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/reports/shard_report.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replication/peer/transport.h"
#include "replication/replica_store/store.h"

#include <cstdint>
#include <map>
#include <vector>

namespace ostraka::cluster {

class ReportExchange {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    peer::Transport& transport;
    model::NodeId self;
  };

  explicit ReportExchange(const Parts& parts) : parts_(parts) {}

  // Call at least once a second. `reports` are fresh reports of some of the shards led here. Those
  // in `settling` are sent even if unchanged, because the receivers average the load over reports.
  void send(const std::vector<ShardReport>& reports, const std::vector<model::ShardId>& settling);
  // A frame of the older format has arrived, which is sent every second.
  void on_heard(model::NodeId from) { on_heard(from, 1); }
  void on_changes(model::NodeId from, const ReportChanges& changes);
  void on_connected(model::NodeId peer) { peers_[peer].needs_all = true; }
  // False for a node that has never reported.
  [[nodiscard]] bool is_silent(model::NodeId node) const;

 private:
  struct Peer {
    base::Instant silent_from = base::Instant::never();
    bool is_silent = false;
    bool needs_all = true;
    base::Instant sent_at = {};
    std::uint32_t promised_s = 0;  // the interval that the last frame to it announced
  };

  void on_heard(model::NodeId from, std::uint32_t next_within_s);
  void watch_silence();
  [[nodiscard]] ReportChanges changes_of(const std::vector<ShardReport>& reports,
                                         const std::vector<model::ShardId>& settling);
  void send_to(model::NodeId node, ReportChanges changes);
  void probe(model::NodeId node, base::Duration limit);
  [[nodiscard]] std::uint32_t interval_s_with(model::NodeId peer) const;

  Parts parts_;
  std::map<model::NodeId, Peer> peers_;
  std::map<model::ShardId, ShardReport> published_;
};

}  // namespace ostraka::cluster
