// The interfaces that a replica calls: its peers (Peers), the store that hosts it (Host), and the
// owner of the sessions (SessionListener, implemented by the router).
//
// Threads: the shard's reactor. Callbacks may call back into the replica, which queues whatever it
// cannot do immediately.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "model/membership.h"
#include "protocol/core/effects.h"
#include "protocol/core/message.h"

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

namespace ostraka::replica {

// The transport to the shard's other replicas. Messages may be lost; false means not sent.
class Peers {
 public:
  Peers() = default;
  Peers(const Peers&) = delete;
  Peers& operator=(const Peers&) = delete;
  virtual ~Peers() = default;
  // One payload per message.entries.
  virtual bool send(model::ShardId shard, const protocol::Message& message,
                    std::span<const base::Buffer> payloads) = 0;
  // A request for the leader's commit index or a peer's clock (Replica::on_read_index_request), and
  // its reply (Replica::on_read_index_reply).
  virtual bool send_read_index_request(model::ShardId shard, model::NodeId to,
                                       base::ByteView body) = 0;
  virtual bool send_read_index_reply(model::ShardId shard, model::NodeId to,
                                     base::ByteView body) = 0;
};

// Whether a node can do the work of a leader.
struct LeaderHealth {
  bool slow = false;         // a log write took, or is taking, longer than Options::log_slow_min
  bool damaged = false;      // the engine holds damaged data
  bool lacks_shard = false;  // the log merges a shard whose local replica is not ready
  model::NodeId transferee;  // target of the resulting leadership transfer, if any
  [[nodiscard]] bool fit() const { return !slow && !damaged && !lacks_shard; }
  friend bool operator==(const LeaderHealth&, const LeaderHealth&) = default;
};

// The store that hosts the replica.
class Host {
 public:
  Host() = default;
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;
  virtual ~Host() = default;
  virtual void on_role(model::ShardId shard, const protocol::RoleChange& change) = 0;
  // Protocol::possible_members() may have changed.
  virtual void on_members(model::ShardId shard) = 0;
  // A follower needs a snapshot. The host answers with Replica::snapshot_sent.
  virtual void on_send_snapshot(model::ShardId shard, const protocol::SendSnapshot& request) = 0;
  // Install the staged snapshot (answered by Replica::snapshot_installed), or discard it. Between
  // on_install_snapshot and its answer the replica neither applies nor reads.
  virtual void on_install_snapshot(model::ShardId shard, const protocol::SnapshotMeta& meta) = 0;
  virtual void on_discard_snapshot(model::ShardId shard) = 0;
  // A configuration without this node was applied, so the local replica may be closed.
  virtual void on_removed(model::ShardId shard) = 0;
  // The replica has failed permanently: unknown entry format, damaged data, failed engine write, or
  // log_lost (acknowledged entries are missing).
  virtual void on_stopped(model::ShardId shard, const base::Error& reason) = 0;
  virtual void on_state_hash(model::ShardId shard, model::LogIndex index, std::uint64_t hash) = 0;
  // A split was applied: the upper part of the shard is now `child`. The child is in the engine
  // once write_out() succeeds, and may be opened once that is durable, but not from this callback.
  virtual void on_split(model::ShardId /*shard*/, model::ShardId /*child*/) {}
  // As in kv::ApplyListener: called before and after the shard takes over the keys of `right`.
  [[nodiscard]] virtual base::Status prepare_absorb(model::ShardId /*shard*/,
                                                    model::ShardId /*right*/,
                                                    model::LogIndex /*frozen_at*/) {
    return {};
  }
  virtual void on_absorbed(model::ShardId /*shard*/, model::ShardId /*right*/) {}
  // An apply hit damaged data, and the replica has rolled back to its state in the engine.
  virtual void on_apply_undone(model::ShardId /*shard*/) {}
  // Stored data is damaged. The replica continues with the intact data until the host reports that
  // everything has been replaced (Replica::set_damaged, reload_state).
  virtual void on_damaged(model::ShardId shard, const base::Error& error) = 0;
  // For operators: whether this node is fit to lead, why not, and the target of a transfer.
  virtual void on_leader_health(model::ShardId shard, const LeaderHealth& leader_health) = 0;
  // The cluster version to which a new leader raises the shard before it accepts commands. Ignored
  // unless it is above the shard's version.
  [[nodiscard]] virtual model::ClusterVersion target_cluster_version(
      model::ShardId /*shard*/) const {
    return {};
  }
  // True if `node` is unresponsive, so a quiesced replica must not wait for it.
  [[nodiscard]] virtual bool is_silent(model::NodeId /*node*/) const { return false; }
};

// Records a requested primary-backup configuration (see protocol::Effects) in the directory.
class PrimaryConfigAuthority {
 public:
  PrimaryConfigAuthority() = default;
  PrimaryConfigAuthority(const PrimaryConfigAuthority&) = delete;
  PrimaryConfigAuthority& operator=(const PrimaryConfigAuthority&) = delete;
  virtual ~PrimaryConfigAuthority() = default;
  virtual void on_wanted(model::ShardId shard,
                         std::shared_ptr<const model::PrimaryConfig> primary_config) = 0;
};

// The owner of sessions. Every accepted command ends in on_result or on_refused, unless
// on_leadership reports a change. The owner then resends all unacknowledged commands, in order, to
// the new leader.
class SessionListener {
 public:
  SessionListener() = default;
  SessionListener(const SessionListener&) = delete;
  SessionListener& operator=(const SessionListener&) = delete;
  virtual ~SessionListener() = default;
  // A command was applied. Called on every replica for all sessions; the listener filters. Serial 0
  // answers register_session. Errors: session_expired, sequence_gap (nothing was executed).
  // `results` is valid only during the call.
  virtual void on_result(model::ShardId shard, model::SessionId session, model::Serial serial,
                         const base::Result<base::ByteView>& results) = 0;
  // Commands that submit_commands accepted were not proposed after all. The error is definite.
  virtual void on_refused(model::ShardId shard, model::SessionId session,
                          model::Serial first_serial, std::uint32_t count,
                          base::ErrorCode code) = 0;
  // Leadership was gained (commands are now accepted), lost or moved. After a loss, the outcome of
  // commands proposed here is unknown until they are resent and the new leader answers.
  virtual void on_leadership(model::ShardId shard, bool leads_here, model::NodeId leader) = 0;
  // Keys that were passed to kv::StateMachine::await() have been written.
  virtual void on_awaited(model::ShardId /*shard*/, const std::vector<std::uint64_t>& /*keys*/) {}
};

}  // namespace ostraka::replica
