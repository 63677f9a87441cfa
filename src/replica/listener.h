// Who a replica talks to: its peers (Peers), the node that hosts it (Host), and the owner of the
// sessions (SessionListener, implemented by the router).
//
// Threads: all on the shard's reactor. Callbacks may call back into the replica: it queues what it
// cannot do at once.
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

// The way to the other replicas of the shard. Loss is allowed: false = not sent.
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
  // the answer (Replica::on_read_index_reply).
  virtual bool send_read_index_request(model::ShardId shard, model::NodeId to,
                                       base::ByteView body) = 0;
  virtual bool send_read_index_reply(model::ShardId shard, model::NodeId to,
                                     base::ByteView body) = 0;
};

// Whether a node can do the work of a leader.
struct LeaderHealth {
  bool slow = false;         // a write of the log took, or takes, longer than Options::log_slow_min
  bool damaged = false;      // the engine holds damaged data
  bool lacks_shard = false;  // the log absorbs a shard whose copy here is not as it must be
  model::NodeId transferee;  // leadership is being handed to it for this; none = it is not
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
  // The leader's peer needs a snapshot; answered by Replica::snapshot_sent.
  virtual void on_send_snapshot(model::ShardId shard, const protocol::SendSnapshot& request) = 0;
  // The staged snapshot is to be installed (answered by Replica::snapshot_installed), or dropped.
  // From on_install_snapshot on the replica neither applies nor reads until the answer.
  virtual void on_install_snapshot(model::ShardId shard, const protocol::SnapshotMeta& meta) = 0;
  virtual void on_discard_snapshot(model::ShardId shard) = 0;
  // A configuration without this node was applied: the shard may be closed here.
  virtual void on_removed(model::ShardId shard) = 0;
  // The replica cannot go on here (unknown entry format, damaged data, failed engine write,
  // log_lost: acknowledged entries are missing).
  virtual void on_stopped(model::ShardId shard, const base::Error& reason) = 0;
  virtual void on_state_hash(model::ShardId shard, model::LogIndex index, std::uint64_t hash) = 0;
  // Applied here: the upper part of the shard is the shard `child` now. It is in the engine once
  // write_out() has succeeded, and may be opened when that is durable; not from within.
  virtual void on_split(model::ShardId /*shard*/, model::ShardId /*child*/) {}
  // As kv::ApplyListener: the shard is about to take the keys of `right`, and has them.
  [[nodiscard]] virtual base::Status prepare_absorb(model::ShardId /*shard*/,
                                                    model::ShardId /*right*/,
                                                    model::LogIndex /*frozen_at*/) {
    return {};
  }
  virtual void on_absorbed(model::ShardId /*shard*/, model::ShardId /*right*/) {}
  // An apply met damaged data, and the replica has gone back to its state in the engine.
  virtual void on_apply_undone(model::ShardId /*shard*/) {}
  // Stored data was found damaged. The replica goes on with what is whole, and is told when all of
  // it has been replaced (Replica::set_damaged, reload_state).
  virtual void on_damaged(model::ShardId shard, const base::Error& error) = 0;
  // For people: whether this node is fit to lead, and why not; whom it hands leadership to.
  virtual void on_leader_health(model::ShardId shard, const LeaderHealth& leader_health) = 0;
  // The cluster version that a new leader of the shard raises it to before it takes commands; none
  // above that of the shard: it does not.
  [[nodiscard]] virtual model::ClusterVersion target_cluster_version(
      model::ShardId /*shard*/) const {
    return {};
  }
  // Nothing is heard of this node: a sleeping replica is not to wait for it.
  [[nodiscard]] virtual bool is_silent(model::NodeId /*node*/) const { return false; }
};

// Whoever can have an appointment recorded (protocol::Effects::appointment).
class PrimaryConfigAuthority {
 public:
  PrimaryConfigAuthority() = default;
  PrimaryConfigAuthority(const PrimaryConfigAuthority&) = delete;
  PrimaryConfigAuthority& operator=(const PrimaryConfigAuthority&) = delete;
  virtual ~PrimaryConfigAuthority() = default;
  virtual void on_wanted(model::ShardId shard,
                         std::shared_ptr<const model::PrimaryConfig> primary_config) = 0;
};

// The owner of sessions. Every accepted command ends in on_result or on_refused here, or
// on_leadership tells that it must be sent again (to the new leader, the whole unacknowledged
// suffix in order).
class SessionListener {
 public:
  SessionListener() = default;
  SessionListener(const SessionListener&) = delete;
  SessionListener& operator=(const SessionListener&) = delete;
  virtual ~SessionListener() = default;
  // A command was applied here. Told on every replica, for all sessions; the receiver filters.
  // Serial 0 answers register_session. Errors: session_expired, sequence_gap (nothing was done).
  // `results` is valid during the call only.
  virtual void on_result(model::ShardId shard, model::SessionId session, model::Serial serial,
                         const base::Result<base::ByteView>& results) = 0;
  // Commands accepted by submit_commands were not proposed after all (definite).
  virtual void on_refused(model::ShardId shard, model::SessionId session,
                          model::Serial first_serial, std::uint32_t count,
                          base::ErrorCode code) = 0;
  // Leadership was gained (and commands are accepted), lost or moved. After a loss the outcome of
  // commands proposed here is open until the new leader answers: send them again.
  virtual void on_leadership(model::ShardId shard, bool leads_here, model::NodeId leader) = 0;
  // Keys that were given to kv::StateMachine::await() have been written.
  virtual void on_awaited(model::ShardId /*shard*/, const std::vector<std::uint64_t>& /*keys*/) {}
};

}  // namespace ostraka::replica
