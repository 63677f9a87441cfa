// The store hosts a node's shard replicas on one storage engine and one log store. It handles
// recovery, bootstrap, checkpoints, log compaction and snapshots, and routes messages between the
// transport and the replicas.
//
// Crash safety: docs/design/0002 lists every durable step of a snapshot installation and what a
// restart after it does.
// Threads: the main reactor; blocking file work goes through Executor::run_blocking. If there are
// other reactors, they host the keyspace shards. A method that needs such a replica stops them
// until the end of the turn (docs/design/0044), so the path of a command uses proxy() instead.
// Ownership: owns the replicas; everything in Environment must outlive the store.
#pragma once

#include "base/budget.h"
#include "base/result.h"
#include "base/time.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "model/membership.h"
#include "model/shard.h"
#include "port/engine.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/log_store.h"
#include "port/reactor_group.h"
#include "port/script.h"
#include "protocol/core/protocol.h"
#include "protocol/engines/engines.h"
#include "replication/peer/transport.h"
#include "replication/replica/clock/clock_fence.h"
#include "replication/replica/listener.h"
#include "replication/replica/options.h"
#include "replication/replica/replica.h"
#include "replication/replica_store/integrity_status.h"
#include "replication/replica_store/options.h"
#include "replication/replica_store/replica_proxy.h"
#include "replication/replica_store/shared_bytes.h"
#include "storage/kv/state_machine.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::store {

// In bytes; both are 0 while unknown.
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
  port::ScriptRunner* scripts = nullptr;   // for all replicas; null: scripts are rejected
  port::ReactorGroup* reactors = nullptr;  // null: `executor` is the only reactor
  tables::TableFetcher* tables = nullptr;  // null: shared storage cannot be read
};

// Notifies the node of store events. All methods are optional.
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
  // A replica has stopped and find() no longer returns it. This is the last chance to read its
  // counters.
  virtual void on_closed(replica::Replica&) {}
  // The shard `child`, split off from `shard`, is now open on this node.
  virtual void on_split(model::ShardId /*shard*/, model::ShardId /*child*/) {}
  // `shard` has taken over the keys of `right`, which now only answers repeated commands from its
  // sessions. Called from within apply.
  virtual void on_merge(model::ShardId /*shard*/, model::ShardId /*right*/) {}
  virtual void on_stopped(model::ShardId, const base::Error&) {}
  virtual void on_state_hash(model::ShardId, model::LogIndex, std::uint64_t) {}
  // A snapshot cannot be ingested now; it will be retried.
  virtual void on_install_waits(model::ShardId, const base::Error&) {}
  // Every attempt to send a snapshot to that node has failed for a while; the attempts continue.
  virtual void on_snapshots_fail(model::ShardId, model::NodeId, const base::Error&) {}
  // A checkpoint failed; proposals are refused once memory is short.
  virtual void on_checkpoint_failed(const base::Error&) {}
  // Stored data is damaged and is being fetched from other nodes; empty when the repair is done.
  virtual void on_damage(const std::optional<base::Error>&) {}
  // Log entries are damaged. The store takes a checkpoint and drops the log before it.
  virtual void on_log_damage(const base::Error&) {}
  virtual void on_leader_health(model::ShardId, const replica::LeaderHealth&) {}
  // As replica::Host.
  [[nodiscard]] virtual model::ClusterVersion target_cluster_version(
      model::ShardId /*shard*/) const {
    return {};
  }
};

// How this node classifies a node that introduces itself.
enum class MemberStanding : std::uint8_t {
  member,             // or may be, as far as this node knows
  other_incarnation,  // the member with this id has another data directory
  removed,            // a former member: its id was assigned and is no longer in use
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
  std::vector<std::size_t> replicas_by_reactor;
};

// A replica's progress, available even if its shard has no leader.
struct ReplicaProgress {
  model::Term last_term;  // of the last entry of its log
  model::LogIndex last;
  model::LogIndex applied;
  base::WallTime written;  // approximate log time of its newest write
};

class Store final {
 public:
  Store(Environment environment, Options options);
  ~Store();
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  void set_listener(StoreListener* listener);
  // Applies to all current and future replicas.
  void set_sessions(replica::SessionListener* sessions);

  // Removes incomplete snapshots. Call once at start-up, before any shard is opened. Blocks.
  [[nodiscard]] base::Status start();
  // True when this shard has a log or applied state here.
  [[nodiscard]] base::Result<bool> has_shard(model::ShardId shard);
  // Opens an existing shard or creates it. `initial` is used only on creation: it is the first
  // configuration, identical on every member, or null for a joining node that waits for a leader.
  // `state` selects the shard's keyspaces, which are disjoint among the shards of one engine.
  // Blocks (start-up). Errors: corruption, format_unknown, io_error, already_exists (open, or still
  // being deleted).
  [[nodiscard]] base::Status open_shard(model::ShardId shard,
                                        const std::shared_ptr<const model::Configuration>& initial,
                                        const kv::StateMachineOptions& state = {});
  // The same for a keyspace's shard; `bounds` is its first key range, given with `initial`. Its
  // configurations hold only node ids. Creation fails with busy while the replicas must reload.
  [[nodiscard]] base::Status open_keyspace_shard(
      model::ShardId shard, const std::shared_ptr<const model::Configuration>& initial,
      const std::optional<model::ShardBounds>& bounds, kv::StateMachineOptions state);
  // The keyspace shards with data on this disk, open or not, except those being deleted.
  [[nodiscard]] std::vector<model::ShardId> stored_keyspace_shards();
  // For a log without state: true if it is not left over from a deletion or a merge, so a consensus
  // group may rely on its vote and entries.
  [[nodiscard]] bool has_lost_state(model::ShardId shard);
  // Closes the local replica immediately, then deletes it durably. Allowed only if no configuration
  // that may be in force contains this node. After a crash in between, the replica reappears,
  // possibly incomplete, and must be deleted again.
  void delete_keyspace_shard(model::ShardId shard);
  // The log-only replicas that should load their shard's checkpoint from its object store, because
  // no replica with data has led the shard for a while.
  [[nodiscard]] std::vector<model::ShardId> shards_needing_checkpoint();
  // Gives such a replica its state; it then applies the rest of its log. Errors: not_found (it no
  // longer needs one), snapshot_required (its log does not contain the checkpoint's entry), busy.
  // After an error the replica has its former state.
  [[nodiscard]] base::Status load_checkpoint(
      model::ShardId shard, replica::LogPosition position, const model::ShardBounds& bounds,
      const std::function<void(port::WriteBatch&)>& put_rows);

  // Errors: not_found.
  void examine_replica(model::ShardId shard,
                       std::move_only_function<void(base::Result<ReplicaProgress>)> on_examined);
  // Unsafe recovery of a shard that has permanently lost its quorum: this replica continues alone
  // as `successor`, with its whole log applied, and `shard` is removed. `on_done` is called when
  // the successor is durable. Call only if the directory says so, because the other replicas may
  // return. `tail` replaces the end of its log. Errors: not_found, busy (nothing changed);
  // corruption, format_unknown (it stays closed).
  void recover_as(model::ShardId shard, model::ShardId successor, const model::Member& alone,
                  std::move_only_function<void(base::Status)> on_done,
                  std::vector<port::LogEntry> tail = {});
  // For an open, salvaged replica: true if no deferred log entry can change it any more. Otherwise
  // the entries are applied in the background.
  [[nodiscard]] bool complete_salvage(model::ShardId shard);
  // The replicas whose recovery waits for a table, and why that table cannot be read.
  [[nodiscard]] std::map<model::ShardId, base::Error> stalled_recoveries();
  // Lets such a recovery discard the writes that need a missing or damaged table.
  void skip_unreadable_writes(model::ShardId shard);
  // A consistency check at `checked_at` found this replica diverged: it stops serving, its data is
  // saved, and it is rebuilt. Errors: not_found (the checked data is gone), busy (try again).
  [[nodiscard]] base::Status quarantine(model::ShardId shard, model::LogIndex checked_at,
                                        const std::string& reason);
  [[nodiscard]] bool is_diverged(model::ShardId shard) const;
  [[nodiscard]] QuarantineStatus quarantine_status() const;
  // Suspended keyspace shards take no part in replication. This overload suspends all of them,
  // because the replicas of a returning node may have been declared dead.
  void set_suspended(bool suspended);
  void set_suspended(
      std::vector<model::ShardId> sorted);  // also suspends these, which are moving to other nodes
  // For all current and future replicas. After a restart a node must wait out its promises, so the
  // caller stores a longer lease durably first, and passes it again before any shard is opened.
  void set_timeouts(const model::Timeouts& timeouts);
  // The shards whose keyspaces have chosen lease reads, sorted, whether or not they are open here.
  void set_lease_reads(std::vector<model::ShardId> sorted);
  // Whether the latest attempt to send a snapshot of the shard to that node has just failed.
  [[nodiscard]] bool is_snapshot_failing(model::ShardId shard, model::NodeId to) const;
  // True while a replica is being deleted: the engine may still hold its keys.
  [[nodiscard]] bool is_deleting() const;
  // Skips the entry at which the replica lacks a table: by a snapshot, or on a leader by a
  // checkpoint from the store.
  void skip_missing_table(model::ShardId shard);
  // A client waits for this shard's leader. A quiesced local replica is woken ahead of the wake
  // queue, but not from within this call.
  void wake(model::ShardId shard);
  // Null when not open here.
  [[nodiscard]] replica::Replica* find(model::ShardId shard);
  [[nodiscard]] std::vector<model::ShardId> shards() const;
  // Null unless the shard is open on another reactor.
  [[nodiscard]] ReplicaProxy* proxy(model::ShardId shard) const;
  // These five work for a replica on any reactor, or none, and stop no reactor.
  [[nodiscard]] bool leads(model::ShardId shard) const;
  [[nodiscard]] model::NodeId leader(model::ShardId shard) const;
  [[nodiscard]] model::Term term(model::ShardId shard) const;  // as Replica::term()
  [[nodiscard]] bool is_executing_long_command(model::ShardId shard) const;
  void cancel_read(model::ShardId shard, replica::Read& read);
  // All possible members of any shard, sorted by id: those of every configuration that may be in
  // force, and nodes that introduced themselves. Empty while this node knows no members.
  [[nodiscard]] const std::vector<model::Member>& members() const;
  // The fence for this node's wall clock.
  [[nodiscard]] replica::ClockFence& fence();
  // A node of this cluster introduces itself, with an id and an address. This makes known a member
  // that joined while this node was down.
  [[nodiscard]] MemberStanding introduce(const model::Member& node);

  // Flushes now; calls back when the checkpoint is durable.
  void checkpoint(std::move_only_function<void(base::Status)> on_done);
  // The final checkpoint. Calls back by `deadline`, with deadline_exceeded if it is not durable.
  void checkpoint_until(base::Instant deadline,
                        std::move_only_function<void(base::Status)> on_done);
  // Gives up all leaderships and stops the replicas. Only destruction may follow.
  void stop();
  // Stops the other reactors for good, without any callback. Call it before the store's listeners
  // are destroyed.
  void halt_reactors();

  // --- Plug into the node's peer::TransportHandler. ---
  void on_protocol_message(peer::ReceivedMessage& received);
  // Returns true if the frame belongs to the store (read_index_*, snapshot_*).
  bool on_frame(model::NodeId from, peer::FrameType type, model::ShardId shard,
                base::ByteView body);
  void on_connected(model::NodeId peer);
  void on_disconnected(model::NodeId peer, bool refused);
  // A node became unresponsive although its connections are open, or responds again. Quiesced
  // shards have no timers, and rely on this to learn that their leader failed or a member is back.
  void on_node_silent(model::NodeId node);
  void on_node_heard(model::NodeId node);

  // The consensus engine of the shards whose keyspace has chosen none.
  [[nodiscard]] const std::string& default_engine() const;
  [[nodiscard]] StoreStatus status() const;
  [[nodiscard]] DiskUse disk_use() const;
  [[nodiscard]] bool is_out_of_space() const;   // writes would use the disk reserve
  [[nodiscard]] base::Budget& record_budget();  // of SharedBytes::records
  [[nodiscard]] bool is_damaged() const;

 private:
  class Impl;
  // The implementation, after stopping the other reactors.
  [[nodiscard]] Impl& exclusive() const;

  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::store
