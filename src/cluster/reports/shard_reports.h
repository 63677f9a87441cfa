// Who leads which shard, and how it is doing: this node tells the others of those that it leads,
// and remembers what they say of theirs.
//
// So a node without a copy of a shard knows whom to ask, and the controller sees the whole cluster.
// Who says nothing for some seconds, though its connections stand, is told to the store: replicas
// that sleep would not notice that their leader is gone.
// A report is a hint: of the leaders that are heard of, the one of the highest term counts.
// Each shard is told of once a second, of many a part at a time; what has changed, at once.
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/reports/load_samples.h"
#include "cluster/reports/shard_report.h"
#include "model/directory.h"
#include "model/ids.h"
#include "peer/transport.h"
#include "port/engine.h"
#include "port/executor.h"
#include "store/store.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

namespace ostraka::cluster {

inline constexpr base::Duration kReportInterval = base::Duration::seconds(1);
// A shard without a newer report has no leader that could do anything.
inline constexpr base::Duration kReportAge = base::Duration::seconds(3);

// What was heard of a shard last.
struct ReceivedShardReport {
  model::NodeId leader;
  base::Instant at;
  ShardReport report;
  // Reads and writes a second, as a mean over some reports: since its bounds are what they are.
  double operations = 0;
  int counted = 0;
};

class ShardReports {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    port::Engine& engine;
    peer::Transport& transport;
    LoadSamples& samples;  // of the shards that are led here
    model::NodeId self;
  };
  // Another node leads than was thought, or the shard has other bounds.
  using OnLeader = std::move_only_function<void(model::ShardId)>;

  ShardReports(const Parts& parts, OnLeader on_leader);

  // Begins to tell; before that the others may not know the frame.
  void begin();
  void stop();
  // A leadership of this node began or ended, or a configuration changed. Without a shard: of any.
  void on_change(model::ShardId shard);
  void on_change();
  void on_frame(model::NodeId from, base::ByteView body);
  void on_peer(model::NodeId peer, bool connected);
  // The directory has changed: forgets what was heard of shards that there are no more.
  void keep_only(const model::Directory& directory);

  // Rises whenever another leader is heard of, a peer comes or goes, or the directory changes.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  // None while nobody is known.
  [[nodiscard]] model::NodeId leader_of(model::ShardId shard) const;
  // This node is always.
  [[nodiscard]] bool is_connected(model::NodeId node) const {
    return node == parts_.self || connected_.contains(node);
  }
  [[nodiscard]] const std::map<model::ShardId, ReceivedShardReport>& heard() const {
    return heard_;
  }
  // Null when nobody has said lately that it leads the shard.
  [[nodiscard]] const ReceivedShardReport* recent_report(model::ShardId shard) const;
  // As NodeReport has them.
  [[nodiscard]] std::map<model::ShardId, std::string> hot_keys() const;

 private:
  void send_reports();
  // Those that it is time to tell of.
  [[nodiscard]] std::vector<model::ShardId> take_due();
  void watch_silence();
  void take(model::NodeId from, ShardReport report);
  [[nodiscard]] std::vector<ShardReport> local_leader_reports(
      const std::vector<model::ShardId>& among);
  // True when it is larger than its keyspace allows.
  [[nodiscard]] bool measure(model::ShardId shard, ShardReport& report, bool draws);

  Parts parts_;
  OnLeader on_leader_;
  std::map<model::ShardId, ReceivedShardReport> heard_;
  std::set<model::NodeId> connected_;
  // When each node said anything last, and whether it counts as silent since.
  struct PeerActivity {
    base::Instant heard;
    bool silent = false;
  };

  std::map<model::NodeId, PeerActivity> peer_activity_;
  struct Count {
    std::uint64_t operations = 0;
    base::Instant at;
    base::Instant holds_until = {};  // the report, while the shard sleeps
  };
  std::map<model::ShardId, Count> counted_;             // at the last report
  std::map<model::ShardId, std::uint64_t> quiescence_;  // which one, at the last report; 0: awake
  std::map<model::KeyspaceId, std::uint64_t> split_bytes_;
  std::set<model::ShardId> changed_;
  model::ShardId next_;      // the round of all shards goes on there
  base::Instant round_due_;  // when it does
  std::unique_ptr<port::Timer> timer_;
  bool active_ = false;
  std::uint64_t changes_ = 0;
  std::uint64_t draws_ = 0;
};

}  // namespace ostraka::cluster
