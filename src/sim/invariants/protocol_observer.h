// Watches every replica's protocol from outside and holds the invariants of its engine over
// the whole simulated cluster, for each shard by itself.
//
// A protocol instance is wrapped when a node makes it; the wrapper tells the observer what goes in
// and what comes out. The
// product knows nothing of it. Threads: one. Ownership: the observer outlives the wrapped
// instances.
#pragma once

#include "base/time.h"
#include "model/shard.h"
#include "protocol/core/invariants/cluster_invariants.h"
#include "protocol/core/invariants/engine_probe.h"
#include "protocol/core/protocol.h"
#include "sim/lessons/recording.h"
#include "sim/schedule/message_control.h"
#include "store/store.h"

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

// Hears what replicas of shards other than the home shard say to each other.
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
  // Makes instances of the engine, each wrapped.
  [[nodiscard]] store::ProtocolFactory factory();
  // Whether messages are held against what is durable (R9). Not, when a planted bug sends what is
  // not and must be caught by what comes of it.
  void watch_sent(bool watches) { watches_sent_ = watches; }

  // `clock` gives the monotonic clock of a node that runs now.
  using Clocks = std::function<base::Instant(model::NodeId)>;
  // After every event of the world. The first violation, or nothing.
  [[nodiscard]] std::optional<std::string> check(const Clocks& clocks);
  void crashed(model::NodeId node);
  void wiped(model::NodeId node);
  // Whether something happened in any replica since this was asked last.
  [[nodiscard]] bool take_moved() { return std::exchange(moved_, false); }
  // A replica of a shard other than the home shard.
  struct DataShardReplica {
    model::ShardId shard;
    model::NodeId node;
  };
  // Those in which something happened since this was asked last.
  [[nodiscard]] std::vector<DataShardReplica> take_shards_changed() {
    return std::exchange(shards_changed_, {});
  }

  // Is told of every step and message from now on. Not owned.
  void record(Recording& recording) { recording_ = &recording; }
  // Not owned; null: nobody listens.
  void listen(ShardListener* listener) { listener_ = listener; }
  [[nodiscard]] const protocol::EngineProbe& engine() const { return engine_; }
  // Exact schedules hold messages of the home shard back by it.
  [[nodiscard]] MessageControl& control() { return control_; }
  // What runs on that node, behind the wrapper; null when nothing does.
  [[nodiscard]] const protocol::Protocol* protocol(model::NodeId node,
                                                   model::ShardId shard = model::kMetaShard) const;

  // Of the home shard: leaders seen over the run; elections for liveness scenarios.
  [[nodiscard]] std::uint64_t elections() const { return elections_; }
  // Received snapshots that took the place of a replica's state.
  [[nodiscard]] std::uint64_t snapshots_installed() const { return snapshots_installed_; }
  // Payload of entries that leaders sent again to a peer.
  [[nodiscard]] std::uint64_t resent_bytes() const { return resent_bytes_; }
  [[nodiscard]] model::Term highest_term() const { return highest_term_; }

 private:
  friend class ObservedProtocol;
  struct Group {
    std::unique_ptr<protocol::ClusterInvariants> invariants;
    std::map<model::NodeId, protocol::Protocol*> running = {};
    std::map<model::NodeId, ObservedProtocol*> observed = {};  // valid for those that are running
    std::set<model::NodeId> closed = {};  // while their process went on: to be deleted
    // That have been without a vote since they were opened. They may be deleted while closed.
    std::set<model::NodeId> dropped = {};
    std::set<model::NodeId> replicas = {};  // that have been opened, now or before a crash
    // Of them those that a split began and that have written nothing yet: their beginning is in the
    // log of the parent, and when that gets a snapshot after a crash they begin with nothing.
    std::set<model::NodeId> unwritten = {};
    // Who had the shard's data when it began, or has got it since.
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
  std::optional<std::string> unfounded_;  // who got a vote and has nothing
  std::uint64_t elections_ = 0;
  std::uint64_t snapshots_installed_ = 0;
  std::uint64_t resent_bytes_ = 0;
  model::Term highest_term_;
  bool watches_sent_ = true;
  std::vector<DataShardReplica> shards_changed_;
  bool moved_ = false;
};

}  // namespace ostraka::sim
