// The per-connection state that commands read and change, without the I/O state.
#pragma once

#include "base/time.h"
#include "codec/resp/resp_writer.h"
#include "gateway/auth/users.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/consistency/client_session.h"
#include "gateway/resp/pubsub/subscriptions.h"
#include "gateway/resp/server_info.h"
#include "gateway/resp/tracking/tracked_client.h"
#include "gateway/resp/txn/interactive_transaction.h"
#include "model/ids.h"
#include "model/shard.h"
#include "routing/router/router.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

// The database number given to SELECT, and the keyspace that it meant at that time.
struct SelectedDatabase {
  std::uint32_t number = 0;
  model::KeyspaceId keyspace = keyspace_of(0);
  model::Partition partition = model::Partition::unsharded;
  // A SELECT failed for a transient reason. Later commands were meant for another database, so they
  // must not use this database until a SELECT succeeds.
  bool is_suspended = false;
  bool is_etcd = false;  // its commands are translated (etcd/etcd_commands.h)

  // In a sharded database, colocation rules apply and scan positions differ from keys.
  [[nodiscard]] bool is_sharded() const { return partition != model::Partition::unsharded; }
  [[nodiscard]] bool is_leaderless() const { return partition == model::Partition::ring; }
};

struct WatchedKey {
  model::KeyspaceId keyspace;
  model::Partition partition = model::Partition::unsharded;
  std::string key;
  std::int64_t version;  // at the time of WATCH
};

// A command queued between MULTI and EXEC. It owns its arguments.
struct QueuedCommand {
  CommandId id;
  std::vector<std::string> args;
};

struct TransactionState {
  bool active = false;  // between MULTI and EXEC
  bool dirty = false;   // a command was rejected, so EXEC will abort
  std::size_t bytes = 0;
  std::vector<QueuedCommand> queue;

  void clear() {
    active = false;
    dirty = false;
    bytes = 0;
    queue.clear();
  }
};

class MonitorClient;         // monitors.h
class InvalidationListener;  // tracking.h
class ReplicaLink;           // replicas.h
class WaitingCommand;        // blocked_command.h

// Whether commands are answered (CLIENT REPLY).
enum class Replies : std::uint8_t {
  on,
  off,
  skip_next,  // the next command gets no reply
  skipping,   // the current command gets no reply
};

// The options set by REPLCONF, and for a replica also by AUTH.
struct SyncOptions {
  bool file_only = false;
  bool uses_eof_mark = false;  // an EOF mark after the file instead of a length before it
  bool without_keys = false;
  bool takes_new_id = false;    // capa psync2
  bool has_field_ttls = false;  // Redis 8 or Valkey 9
  std::uint16_t listening_port = 0;
  std::string selection = {};  // of the databases to follow; empty: all
};

struct ClientState {
  std::uint64_t id = 0;
  std::string address;
  std::string local_address;
  std::string name;
  std::string library_name;
  std::string library_version;
  codec::RespProtocol protocol = codec::RespProtocol::resp2;
  SelectedDatabase database;
  std::shared_ptr<const auth::User>
      user;                               // null inside a script, which carries its own permissions
  std::uint64_t permissions_version = 0;  // Users::version() at the last check
  bool authenticated = false;
  bool is_revoked = false;  // that check failed, so the connection will be closed
  bool close_after_reply = false;
  bool no_evict = false;
  bool blocked = false;             // in a blocking command, or held by CLIENT PAUSE
  bool asking = false;              // ASKING: the next command is not redirected
  router::Consistency consistency;  // of reads
  // Kept after the session ends, because calls in flight may point to it.
  std::unique_ptr<ClientSession> session;
  LastCommand last;
  std::unique_ptr<WriteTracker> writes;  // null if the server does not track writes
  TransactionState transaction;
  std::vector<WatchedKey> watched;
  std::unique_ptr<InteractiveTransaction> open;  // from OSTRAKA.BEGIN to commit or rollback
  SelectedDatabase database_at_begin;
  std::shared_ptr<router::TxnPriority> txn_priority;  // set by the first BEGIN LOCKING
  Subscriptions subscriptions;
  base::Instant connected_at;
  base::Instant last_active;
  std::uint64_t commands = 0;
  std::size_t output_pending = 0;  // refreshed before it is shown
  CommandId last_command = CommandId::client;
  Replies replies = Replies::on;
  bool is_monitor = false;
  bool is_replica = false;  // PSYNC was accepted
  bool is_restore = false;  // it may use the databases that a restore has closed
  SyncOptions sync;
  ReplicaLink* replica_link = nullptr;         // the connection
  MonitorClient* watcher = nullptr;            // the connection
  InvalidationListener* subscriber = nullptr;  // the connection
  WaitingCommand* change_command = nullptr;    // its running command on a change stream
  std::unique_ptr<TrackedClient> tracking;     // null: CLIENT TRACKING is off

  [[nodiscard]] bool has_session() const { return consistency.mark != nullptr; }
  // Sets the read consistency. The session and the leaderless consistency level are kept.
  void read_with(router::Consistency wanted) {
    wanted.mark = consistency.mark;
    wanted.replicas = consistency.replicas;
    consistency = wanted;
  }
  // Records the call for OSTRAKA.LAST, just before it is submitted.
  void note_last(CommandId command, router::Call& call) {
    call.reached = {};  // calls are reused, and only leaderless keyspaces set it
    if (!call.read_only && !call.command.empty()) {
      note_write(call.command.view());
    }
    last = {.call = &call,
            .keyspace = database.keyspace,
            .id = command,
            .read_only = call.read_only,
            .kind = call.consistency.kind,
            .max_staleness = call.consistency.max_staleness};
  }
  void note_write(base::ByteView command) const {
    if (writes != nullptr) {
      writes->note(command);
    }
  }
  void note_reached(const router::Call& call) {
    if (call.reached != router::QuorumAcks() && &call == last.call) [[unlikely]] {
      last.reached = call.reached;
    }
  }
  void note_failure(const router::Call& call, const base::Error& error) {
    if (&call == last.call) {
      last.failure = base::certainty_of(error.code);
    }
  }

  // Whether the reply to the current command is suppressed.
  [[nodiscard]] bool is_silent() const {
    return replies == Replies::off || replies == Replies::skipping;
  }
  // Advances the state of CLIENT REPLY SKIP at the start of a command.
  void begin_command() {
    if (replies > Replies::off) {
      replies = replies == Replies::skip_next ? Replies::skipping : Replies::on;
    }
  }

  // RESET: restores the state of a new connection. The caller ends subscriptions, MONITOR and
  // tracking, and sets the user.
  void reset() {
    name.clear();
    protocol = codec::RespProtocol::resp2;
    database = {};
    no_evict = false;
    consistency = {};
    last = {};
    sync = {};
    is_restore = false;
    replies = Replies::on;
    transaction.clear();
    watched.clear();
    open.reset();
  }
};

}  // namespace ostraka::gateway::resp
