// Observes every replica's protocol instance and checks the engine's invariants across the
// simulated cluster, separately for each shard.
//
// Each instance is wrapped when a node creates it, and the wrapper reports its events and effects
// to the observer. Product code is unaware of the wrapper. Threads: one. Ownership: the observer
// outlives the wrapped instances.
#pragma once

#include "base/time.h"
#include "model/shard.h"
#include "protocol/core/invariants/cluster_invariants.h"
#include "protocol/core/invariants/engine_probe.h"
#include "protocol/core/protocol.h"
#include "replication/replica_store/store.h"
#include "sim/lessons/recording.h"
#include "sim/schedule/message_control.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim {

class ObservedProtocol;

// Receives the messages between replicas of data shards.
class ShardListener {
 public:
  ShardListener() = default;
  ShardListener(const ShardListener&) = delete;
  ShardListener& operator=(const ShardListener&) = delete;
  virtual ~ShardListener() = default;
  virtual void on_sent(model::ShardId shard, const protocol::Message& message) = 0;
  virtual void on_received(model::ShardId shard, const protocol::Message& message) = 0;
};

class Observer {
 public:
  Observer(const protocol::EngineProbe& engine, const protocol::Settings& settings)
      : engine_(engine), settings_(settings) {}
  // Creates wrapped instances of the engine.
  [[nodiscard]] store::ProtocolFactory factory();
  // Whether sent messages are checked against durable state (R9). Disabled when a planted bug must
  // be caught by its consequences instead.
  void watch_sent(bool watches) { watches_sent_ = watches; }

  // `clocks` returns the monotonic clock of a running node.
  using Clocks = std::function<base::Instant(model::NodeId)>;
  // Call after every event. Returns the first violation, if any.
  [[nodiscard]] std::optional<std::string> check(const Clocks& clocks);
  void crashed(model::NodeId node);
  void wiped(model::NodeId node);
  // Whether any replica has taken a step since the last call.
  [[nodiscard]] bool take_moved() { return std::exchange(moved_, false); }
  struct DataShardReplica {
    model::ShardId shard;
    model::NodeId node;
  };
  // The replicas that have taken a step since the last call.
  [[nodiscard]] std::vector<DataShardReplica> take_shards_changed() {
    return std::exchange(shards_changed_, {});
  }

  // Reports every later step and message to `recording`. Not owned.
  void record(Recording& recording) { recording_ = &recording; }
  // Not owned; may be null.
  void listen(ShardListener* listener) { listener_ = listener; }
  [[nodiscard]] const protocol::EngineProbe& engine() const { return engine_; }
  // Lets exact schedules hold back the meta shard's messages.
  [[nodiscard]] MessageControl& control() { return control_; }
  // The unwrapped instance on that node; null if none is running.
  [[nodiscard]] const protocol::Protocol* protocol(model::NodeId node,
                                                   model::ShardId shard = model::kMetaShard) const;

  // The number of meta shard leaders seen during the run, for liveness scenarios.
  [[nodiscard]] std::uint64_t elections() const { return elections_; }
  // The number of received snapshots that replaced a replica's state.
  [[nodiscard]] std::uint64_t snapshots_installed() const { return snapshots_installed_; }
  // Entry payload bytes that leaders resent to a peer.
  [[nodiscard]] std::uint64_t resent_bytes() const { return resent_bytes_; }
  [[nodiscard]] model::Term highest_term() const { return highest_term_; }

 private:
  friend class ObservedProtocol;
  struct Group {
    std::unique_ptr<protocol::ClusterInvariants> invariants;
    std::map<model::NodeId, protocol::Protocol*> running = {};
    std::map<model::NodeId, ObservedProtocol*> observed = {};  // valid only for running replicas
    std::set<model::NodeId> closed = {};  // closed by a running process, for deletion
    // Replicas that have been non-voters since they were opened. They may be deleted while closed.
    std::set<model::NodeId> dropped = {};
    std::set<model::NodeId> replicas = {};  // ever opened, including before a crash
    // Replicas created by a split that have written nothing yet. Their initial state is only in the
    // parent's log, so they restart empty if the parent receives a snapshot after a crash.
    std::set<model::NodeId> unwritten = {};
    // Nodes that had the shard's data at its creation or have received it since.
    std::set<model::NodeId> has_data = {};
    std::uint64_t lease_reads = 0;
    bool dirty = false;
  };
  [[nodiscard]] const protocol::EngineProbe& engine_of(model::ShardId shard) const;
  [[nodiscard]] Group& group(model::ShardId shard);

  const protocol::EngineProbe& engine_;
  protocol::Settings settings_;
  std::map<model::ShardId, Group> groups_;
  MessageControl control_;
  Recording* recording_ = nullptr;
  ShardListener* listener_ = nullptr;
  std::map<model::Term, model::NodeId> leaders_;
  std::optional<std::string> unfounded_;  // violation: a node without data became a voter
  std::uint64_t elections_ = 0;
  std::uint64_t snapshots_installed_ = 0;
  std::uint64_t resent_bytes_ = 0;
  model::Term highest_term_;
  bool watches_sent_ = true;
  std::vector<DataShardReplica> shards_changed_;
  bool moved_ = false;
};

}  // namespace ostraka::sim
