// Exchanges shard reports. This node broadcasts the state of the shards that it leads, and stores
// the other nodes' reports.
//
// The reports tell a node without a replica where to forward commands, and give the controller a
// view of the whole cluster. They are only hints; the leader with the highest term wins. Each shard
// is examined once a second, in batches if there are many, and immediately after a change.
// report_exchange.h decides what is sent.
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/reports/load_samples.h"
#include "cluster/reports/report_exchange.h"
#include "cluster/reports/shard_report.h"
#include "model/directory.h"
#include "model/ids.h"
#include "port/cold_read.h"
#include "port/engine.h"
#include "port/executor.h"
#include "replication/peer/transport.h"
#include "replication/replica_store/store.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

namespace ostraka::cluster {

inline constexpr base::Duration kReportInterval = base::Duration::seconds(1);
// A shard without a report this recent is treated as having no working leader.
inline constexpr base::Duration kReportAge = base::Duration::seconds(3);

// The latest report received for a shard.
struct ReceivedShardReport {
  model::NodeId leader;
  base::Instant at;
  ShardReport report;
  // Reads and writes per second, averaged over recent reports since the bounds last changed.
  double operations = 0;
  int counted = 0;
  bool stands = false;  // holds for as long as its sender is heard, whatever `at` is
};

class ShardReports {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    peer::Transport& transport;
    LoadSamples& samples;  // for the shards that this node leads
    model::NodeId self;
  };
  // Called when a report shows a new leader or new bounds.
  using OnLeader = std::move_only_function<void(model::ShardId)>;

  ShardReports(const Parts& parts, OnLeader on_leader);

  // Starts sending reports. Call it only once all members can decode the frame.
  void begin();
  void stop();
  // This node gained or lost leadership, or a configuration changed. The overload without an
  // argument applies to all shards.
  void on_change(model::ShardId shard);
  void on_change();
  void on_frame(model::NodeId from, base::ByteView body);
  void on_peer(model::NodeId peer, bool connected);
  // Drops the reports of shards that the directory no longer lists.
  void keep_only(const model::Directory& directory);
  // The same for one changed record.
  void on_record(model::ShardId shard, bool is_listed);

  // Increases when a leader or the directory changes, or a peer connects or disconnects.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  // None if no leader is known.
  [[nodiscard]] model::NodeId leader_of(model::ShardId shard) const;
  // Always true for this node.
  [[nodiscard]] bool is_connected(model::NodeId node) const {
    return node == parts_.self || connected_.contains(node);
  }
  [[nodiscard]] const std::map<model::ShardId, ReceivedShardReport>& heard() const {
    return heard_;
  }
  // Null if no leader has reported the shard recently.
  [[nodiscard]] const ReceivedShardReport* recent_report(model::ShardId shard) const;
  // For NodeReport::unreachable.
  [[nodiscard]] std::vector<model::NodeId> unreachable() const;
  // For NodeReport::hot_keys.
  [[nodiscard]] std::map<model::ShardId, std::string> hot_keys() const;

 private:
  void send_reports();
  // The shards whose report is due.
  [[nodiscard]] std::vector<model::ShardId> take_due();
  void take(model::NodeId from, ShardReport report, bool stands);
  void take(model::NodeId from, ReportChanges changes);
  [[nodiscard]] std::vector<ShardReport> local_leader_reports(
      const std::vector<model::ShardId>& among);
  // Returns true if the shard exceeds its keyspace's size limit.
  [[nodiscard]] bool measure(model::ShardId shard, ShardReport& report, bool draws);
  // Adds a random key of the shard to its sample, now or when the disk has delivered it.
  void draw_key(model::ShardId shard, std::uint64_t seed);

  Parts parts_;
  OnLeader on_leader_;
  std::map<model::ShardId, ReceivedShardReport> heard_;
  std::set<model::NodeId> connected_;
  ReportExchange exchange_{{parts_.executor, parts_.store, parts_.transport, parts_.self}};
  struct Count {
    std::uint64_t operations = 0;
    base::Instant at;
    base::Instant holds_until = {};  // until when the report is reused for a quiesced shard
  };
  std::map<model::ShardId, Count> counted_;  // at the last report
  // The quiesce count at the last report; 0 if the shard was active.
  std::map<model::ShardId, std::uint64_t> quiesce_counts_;
  std::map<model::KeyspaceId, std::uint64_t> split_bytes_;
  std::map<model::ShardId, port::ColdRead> key_draws_;  // that wait for the disk
  std::set<model::ShardId> changed_;
  model::ShardId next_;      // where the report cycle continues
  base::Instant round_due_;  // when the cycle continues
  std::unique_ptr<port::Timer> timer_;
  bool active_ = false;
  std::uint64_t changes_ = 0;
  std::uint64_t draws_ = 0;
};

}  // namespace ostraka::cluster
