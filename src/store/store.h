// A node's shards on one engine and one log store: recovery, bootstrap, checkpoints, log
// compaction, snapshot transfer and installation, and the way between the transport and the
// replicas.
//
// Crash safety: docs/design/0002-replica-driver.md lists every durable step of a snapshot install
// and what a restart after it does.
// Threads: one reactor; blocking file work goes through Executor::run_blocking.
// Ownership: owns replicas; what Environment names must outlive the store.
#pragma once

#include "base/budget.h"
#include "base/result.h"
#include "base/time.h"
#include "kv/state_machine.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "model/membership.h"
#include "model/shard.h"
#include "peer/transport.h"
#include "port/engine.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/log_store.h"
#include "port/script.h"
#include "protocol/core/protocol.h"
#include "protocol/engines/engines.h"
#include "replica/clock/clock_fence.h"
#include "replica/listener.h"
#include "replica/options.h"
#include "replica/replica.h"
#include "store/integrity_status.h"
#include "store/options.h"
#include "store/shared_bytes.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::store {

// Bytes; both 0 while they are not known.
struct DiskUse {
  std::uint64_t used = 0;  // by log and engine
  std::uint64_t free = 0;
};

struct Environment {
  port::Executor& executor;
  port::Engine& engine;
  port::LogStore& log;
  port::FileSystem& files;
  peer::Transport& transport;
  port::ScriptRunner* scripts = nullptr;  // of the node's replicas; null: scripts are refused
};

// Told what concerns the node. All optional.
class StoreListener {
 public:
  StoreListener() = default;
  StoreListener(const StoreListener&) = delete;
  StoreListener& operator=(const StoreListener&) = delete;
  virtual ~StoreListener() = default;
  virtual void on_role(model::ShardId, const protocol::RoleChange&) {}
  // As Store::members(). The store has passed it to Transport::set_members.
  virtual void on_members(const std::vector<model::Member>&) {}
  virtual void on_removed(model::ShardId) {}
  // A copy is stopped, and find() has it no more: the last look at what it has counted.
  virtual void on_closed(replica::Replica&) {}
  // A piece that was split off from `shard` is open here.
  virtual void on_split(model::ShardId /*shard*/, model::ShardId /*child*/) {}
  // `shard` has the keys of `right`, which answers from its sessions only. From within apply.
  virtual void on_merge(model::ShardId /*shard*/, model::ShardId /*right*/) {}
  virtual void on_stopped(model::ShardId, const base::Error&) {}
  virtual void on_state_hash(model::ShardId, model::LogIndex, std::uint64_t) {}
  // A snapshot cannot go into the engine now; it is tried again.
  virtual void on_install_waits(model::ShardId, const base::Error&) {}
  // A checkpoint failed; proposals are refused once memory is short.
  virtual void on_checkpoint_failed(const base::Error&) {}
  // Stored data is damaged and is fetched again from the others; or all of it has been.
  virtual void on_damage(const std::optional<base::Error>&) {}
  // Entries of the log are damaged; a checkpoint is made, and the log behind it is dropped.
  virtual void on_log_damage(const base::Error&) {}
  virtual void on_leader_health(model::ShardId, const replica::LeaderHealth&) {}
  // As replica::Host.
  [[nodiscard]] virtual model::ClusterVersion target_cluster_version(
      model::ShardId /*shard*/) const {
    return {};
  }
};

// What a node is to this one that says who it is.
enum class MemberStanding : std::uint8_t {
  member,             // or may be one, by all that is known here
  other_incarnation,  // the member of this identifier has another disk history
  removed,            // it was one: its identifier is given away and nobody has it
};

struct StoreStatus {
  std::uint64_t checkpoints = 0;
  std::uint64_t snapshots_sent = 0;
  std::uint64_t snapshots_installed = 0;
  std::uint32_t snapshots_sending = 0;
  std::uint32_t snapshots_receiving = 0;
  std::uint64_t repairs = 0;  // times that damaged data was replaced
  std::optional<base::Error> damage;
  ScrubStatus scrub;
  port::EngineStats engine;
  SharedBytes shared;  // in use
  SharedBytes shared_max;
  replica::ClockFenceStatus clock;
};

// What a copy has, also when nobody leads its shard.
struct ReplicaProgress {
  model::Term last_term;  // of the last entry of its log
  model::LogIndex last;
  model::LogIndex applied;
  base::WallTime written;  // log time of what it has, about
};

class Store final {
 public:
  Store(Environment environment, Options options);
  ~Store();
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  void set_listener(StoreListener* listener);
  // Given to every replica, present and future.
  void set_sessions(replica::SessionListener* sessions);

  // Removes half snapshots. Once, before any shard is opened. Blocks (start-up).
  [[nodiscard]] base::Status start();
  // True when this shard has a log or applied state here.
  [[nodiscard]] base::Result<bool> has_shard(model::ShardId shard);
  // Opens a shard that is here, or creates it. `initial` is used only for creating: the first
  // configuration, the same on every member; null = a joining node that waits for a leader.
  // `state` says which keyspaces are the shard's; shards of one engine have disjoint ones.
  // Blocks (start-up). Errors: corruption, format_unknown, io_error, already_exists (open, or still
  // being deleted).
  [[nodiscard]] base::Status open_shard(model::ShardId shard,
                                        const std::shared_ptr<const model::Configuration>& initial,
                                        const kv::StateMachineOptions& state = {});
  // The same for a piece of a keyspace: `bounds` are what the shard holds when it begins here, and
  // come with `initial`. Its configurations name nodes by identifier only; whoever they are,
  // members of the home shard tell.
  [[nodiscard]] base::Status open_keyspace_shard(
      model::ShardId shard, const std::shared_ptr<const model::Configuration>& initial,
      const std::optional<model::ShardBounds>& bounds, kv::StateMachineOptions state);
  // Pieces that have something on this disk, open or not; one that is being deleted is none.
  [[nodiscard]] std::vector<model::ShardId> stored_keyspace_shards();
  // Of a log without state: it is not the remainder of a deletion or a merge, and a consensus group
  // may count on its vote and entries.
  [[nodiscard]] bool has_lost_state(model::ShardId shard);
  // This node's copy of a piece goes, for good: closed at once, then deleted, durably. Only when no
  // configuration that may be in force has this node. After a crash in between it is there again,
  // whole or not, and is to be deleted again.
  void delete_keyspace_shard(model::ShardId shard);
  // Errors: not_found.
  void examine_replica(model::ShardId shard,
                       std::move_only_function<void(base::Result<ReplicaProgress>)> on_examined);
  // The group of this copy lost its majority for good: the copy goes on alone as `successor`, with
  // all that its log holds, and nothing is left of `shard`. Told when the successor is durable.
  // Only when the directory says so: the other copies may come back.
  // Errors: not_found, busy (nothing has changed); corruption, format_unknown (it stays closed).
  void recover_as(model::ShardId shard, model::ShardId successor, const model::Member& alone,
                  std::move_only_function<void(base::Status)> on_done);
  // A consistency check at `checked_at` found this replica diverged: it stops serving, its data is
  // saved, and it is rebuilt. Errors: not_found (the checked data is gone), busy (try again).
  [[nodiscard]] base::Status quarantine(model::ShardId shard, model::LogIndex checked_at,
                                        const std::string& reason);
  [[nodiscard]] bool is_diverged(model::ShardId shard) const;
  [[nodiscard]] QuarantineStatus quarantine_status() const;
  // Deaf pieces take part in nothing. All: those of a node that comes back may have been given up.
  void set_suspended(bool suspended);
  void set_suspended(
      std::vector<model::ShardId> sorted);  // besides: these, which move to other nodes
  // Some copy is being deleted: the engine may have its keys yet.
  [[nodiscard]] bool is_deleting() const;
  // Somebody waits for the leader of this shard: its copy here, if it sleeps, wakes before those
  // that nobody waits for. Not from within the call.
  void wake(model::ShardId shard);
  // Null when not open here.
  [[nodiscard]] replica::Replica* find(model::ShardId shard);
  [[nodiscard]] std::vector<model::ShardId> shards() const;
  // Whoever may be a member of some shard, sorted by id: of every configuration that may be in
  // force, and who introduced itself. Empty while this node knows nobody.
  [[nodiscard]] const std::vector<model::Member>& members() const;
  // Of this node's wall clock.
  [[nodiscard]] replica::ClockFence& fence();
  // A node of this cluster says who it is. One that entered while this node was away becomes known.
  // Requires an identifier and an address.
  [[nodiscard]] MemberStanding introduce(const model::Member& node);

  // Flushes now; calls back when the checkpoint is durable.
  void checkpoint(std::move_only_function<void(base::Status)> on_done);
  // The last one: calls back by then, durable or not (deadline_exceeded).
  void checkpoint_until(base::Instant deadline,
                        std::move_only_function<void(base::Status)> on_done);
  // Gives up leaderships and stops the replicas; afterwards only destruction.
  void stop();

  // --- Plug into the node's peer::TransportHandler. ---
  void on_protocol_message(peer::ReceivedMessage& received);
  // True when the frame was one of the store's (read_index_*, snapshot_*).
  bool on_frame(model::NodeId from, peer::FrameType type, model::ShardId shard,
                base::ByteView body);
  void on_connected(model::NodeId peer);
  void on_disconnected(model::NodeId peer, bool refused);
  // Nothing is heard of a node though its connections stand, and then it is heard again. Shards
  // that sleep learn by this alone that their leader is gone, or that a member is back.
  void on_node_silent(model::NodeId node);
  void on_node_heard(model::NodeId node);

  [[nodiscard]] StoreStatus status() const;
  [[nodiscard]] DiskUse disk_use() const;
  [[nodiscard]] bool is_out_of_space() const;   // writes would eat into the reserve of the disk
  [[nodiscard]] base::Budget& record_budget();  // of SharedBytes::records
  [[nodiscard]] bool is_damaged() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::store
