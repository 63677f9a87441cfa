// What a connection is, apart from its bytes: everything that commands read and change.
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
#include "router/router.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

// SELECT's number, and what it stood for then.
struct SelectedDatabase {
  std::uint32_t number = 0;
  model::KeyspaceId keyspace = keyspace_of(0);
  model::Partition partition = model::Partition::unsharded;
  // A SELECT failed for a transient reason. The commands behind it were meant for another database,
  // so none may use this one until a SELECT succeeds.
  bool is_suspended = false;

  // Cut into shards: what is written together must stay together, and positions are not keys.
  [[nodiscard]] bool is_sharded() const { return partition != model::Partition::unsharded; }
  [[nodiscard]] bool is_leaderless() const { return partition == model::Partition::ring; }
};

struct WatchedKey {
  model::KeyspaceId keyspace;
  model::Partition partition = model::Partition::unsharded;
  std::string key;
  std::int64_t version;  // when WATCH ran
};

// A command between MULTI and EXEC. Its words are owned: they wait for EXEC.
struct QueuedCommand {
  CommandId id;
  std::vector<std::string> args;
};

struct TransactionState {
  bool active = false;  // between MULTI and EXEC
  bool dirty = false;   // a command was refused: EXEC will abort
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

// Whether commands are answered (CLIENT REPLY).
enum class Replies : std::uint8_t {
  on,
  off,
  skip_next,  // the next command is not
  skipping,   // this command is not
};

// What REPLCONF has said.
struct SyncOptions {
  bool file_only = false;
  bool uses_eof_mark = false;  // at the end of the file, instead of a length in front of it
  bool without_keys = false;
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
  bool authenticated = false;
  std::shared_ptr<const auth::User>
      user;  // whose rights it has; null: of a script, which has its own
  std::uint64_t permissions_version = 0;  // Users::version() when they were last compared
  bool close_after_reply = false;
  bool no_evict = false;
  bool blocked = false;             // its command waits (blocked.h, pause.h)
  bool asking = false;              // ASKING: the next command is not redirected
  router::Consistency consistency;  // of reads
  // Stays when the session ends: calls in flight may point to it.
  std::unique_ptr<ClientSession> session;
  LastCommand last;
  std::unique_ptr<WriteTracker> writes;  // null: the server tracks none
  TransactionState transaction;
  std::vector<WatchedKey> watched;
  std::unique_ptr<InteractiveTransaction> open;  // from OSTRAKA.BEGIN to its end
  SelectedDatabase database_at_begin;
  std::shared_ptr<router::TxnPriority> txn_priority;  // from its first BEGIN LOCKING on
  Subscriptions subscriptions;
  base::Instant connected_at;
  base::Instant last_active;
  CommandId last_command = CommandId::client;
  std::uint64_t commands = 0;
  std::size_t output_pending = 0;  // refreshed before it is shown
  Replies replies = Replies::on;
  bool is_monitor = false;
  SyncOptions sync;
  MonitorClient* watcher = nullptr;            // the connection
  InvalidationListener* subscriber = nullptr;  // the same
  std::unique_ptr<TrackedClient> tracking;     // null: CLIENT TRACKING is off

  [[nodiscard]] bool has_session() const { return consistency.mark != nullptr; }
  // A session goes on, and the level for leaderless keys stays.
  void read_with(router::Consistency wanted) {
    wanted.mark = consistency.mark;
    wanted.replicas = consistency.replicas;
    consistency = wanted;
  }
  // The call is about to be submitted.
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

  // The command that was read last is not answered.
  [[nodiscard]] bool is_silent() const {
    return replies == Replies::off || replies == Replies::skipping;
  }
  // A command begins: what was said about the one before it is over.
  void begin_command() {
    if (replies > Replies::off) {
      replies = replies == Replies::skip_next ? Replies::skipping : Replies::on;
    }
  }

  // RESET: as a new connection. Whoever calls has ended subscriptions, MONITOR and tracking, and
  // says whose it is.
  void reset() {
    name.clear();
    protocol = codec::RespProtocol::resp2;
    database = {};
    no_evict = false;
    consistency = {};
    last = {};
    sync = {};
    replies = Replies::on;
    transaction.clear();
    watched.clear();
    open.reset();
  }
};

}  // namespace ostraka::gateway::resp
