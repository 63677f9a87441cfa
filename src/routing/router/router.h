// The router as gateways see it: takes a command, finds its shard, forwards it to the leader if
// necessary, and returns the result.
//
// Guarantees:
// 1. The effects and results of one Session keep program order, across leader changes and
//    forwarding.
// 2. A write is applied exactly once however often the node retries it, or it ends with an error
//    that says whether the outcome is definite.
// 3. Every call ends by its deadline, which an ordered session extends while earlier calls succeed.
//    A long command of the local replica extends it too (forward/forward_context.h).
//
// Bytes and calls in flight are limited per session and per node, as is the queueing time of
// writes. A call above a limit fails with `busy` at once. Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "model/shard.h"
#include "routing/router/blocking/waiter.h"
#include "routing/router/session_progress.h"
#include "routing/router/shard_boundaries.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::router {

enum class ConsistencyKind : std::uint8_t {
  linearizable,  // the leader, confirmed by a quorum or a lease
  // The local replica if it is provably within max_staleness, otherwise the leader.
  bounded_staleness,
  stale,  // local replica, whatever it has applied
};

// How many replicas of a leaderless keyspace a read or write waits for. The numbers are part of the
// wire format.
enum class ConsistencyLevel : std::uint8_t {
  usual = 0,
  one = 1,
  quorum = 2,
  all = 3,
  local_quorum = 4,
  // Internal: these replace the other levels while the client has a session.
  session = 5,  // a majority of the owners, or the default quorum if that is larger
  session_all = 6,
};

// The replicas that have acknowledged, for the key with the worst result.
struct QuorumAcks {
  std::uint8_t owners = 0;
  std::uint8_t fallback_replicas = 0;  // counted in place of owners (sloppy quorum)
  friend bool operator==(const QuorumAcks&, const QuorumAcks&) = default;
};

struct Consistency {
  ConsistencyKind kind = ConsistencyKind::linearizable;
  ConsistencyLevel replicas = ConsistencyLevel::usual;
  bool is_progress_updated = false;  // set by the router: `mark` covers what the read saw
  base::Duration max_staleness;
  // Identifies the client machine, the same for all its connections. Used by keyspaces that balance
  // reads by source.
  std::uint64_t source = 0;
  // The progress of the client's session, if any; must outlive the call. If the leader answers in
  // place of a follower, the router may record that in `kind`.
  SessionProgress* mark = nullptr;
};

// A call in flight. The gateway owns it and keeps it alive until complete() has been called, so the
// router allocates nothing per call.
class Call {
 public:
  Call() = default;
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  virtual ~Call() = default;

  // Set by the gateway before submit().
  base::Buffer command;  // codec::CommandBuilder::take()
  bool read_only = false;
  Consistency consistency;
  base::Instant deadline;
  // When the command arrived, if earlier than the submission. The commit wait counts from then.
  base::Instant began = base::Instant::never();
  // Optional, from Router::boundaries(). The call goes only to this shard, and is not ordered with
  // other calls. It fails with a definite error if a key has moved or is locked.
  model::ShardId only_shard;
  // More input from the same client has arrived, so a write may wait for the end of the reactor
  // turn and be committed together with that input.
  bool is_followed = false;
  // Set by the router: it stands for several pipelined commands other than scripts (write_run.h).
  bool is_write_run = false;
  bool in_log = false;  // set by the router: a read that goes through the log
  QuorumAcks reached;   // set before complete(), for leaderless keyspaces only

  // Called exactly once, possibly from within submit(). The results are valid only until it
  // returns.
  virtual void complete(const base::Result<base::ByteView>& results) = 0;
};

// The database that a SELECT number refers to.
struct Database {
  model::KeyspaceId keyspace;
  model::Partition partition = model::Partition::unsharded;
  bool is_migration_pending = false;  // the migration fence may refuse new calls
  bool is_etcd = false;               // accepts only the commands of codec/etcd/command.h
  // Stays when the database moves to another keyspace, but not when its number is reused. None for
  // databases 0 to 15, which cannot be dropped.
  model::KeyspaceId origin = {};
  bool is_repartitioned = false;  // its key order differs from that of its origin
};

// Databases 0 to 15 always exist, and are unsharded until they are resharded. Higher numbers exist
// once they are created (ostraka keyspace create).
inline constexpr std::uint32_t kDefaultDatabases = 16;

// Keeps the calls of one client connection in order.
class Session {
 public:
  Session() = default;
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  // Abandons the calls in flight: they complete with `cancelled` before the destructor returns.
  virtual ~Session() = default;
  virtual void submit(Call& call) = 0;
  [[nodiscard]] virtual std::size_t in_flight() const = 0;
};

// An interactive transaction: its calls take effect together at the commit, or not at all, and each
// call sees the earlier ones. Destruction rolls it back. After a failed call, all later calls fail
// with the same error. `conflict` means that another client changed a key that it used.
class Transaction : public Session {
 public:
  // Runs after the earlier calls. The command of `call` is ignored, and its results are empty.
  virtual void commit(Call& call) = 0;
};

// Kept per client. A pessimistic transaction that loses a conflict passes its age to the next
// transaction, which therefore eventually becomes the oldest and wins.
struct TxnPriority {
  std::optional<std::int64_t> since;
};

class Router {
 public:
  Router() = default;
  Router(const Router&) = delete;
  Router& operator=(const Router&) = delete;
  virtual ~Router() = default;

  [[nodiscard]] virtual std::unique_ptr<Session> open_session() = 0;
  // Like open_session(), but also orders writes across shards in keyspaces whose pipeline order
  // requires it.
  [[nodiscard]] virtual std::unique_ptr<Session> open_ordered_session() { return open_session(); }
  // Whether all members support cross-shard transactions, so that a command may use any keys.
  [[nodiscard]] virtual bool has_transactions() { return false; }
  // Begins an optimistic transaction. Null if has_transactions() is false.
  [[nodiscard]] virtual std::unique_ptr<Transaction> begin_transaction() { return nullptr; }
  // Begins a transaction that locks each key before using it, which makes younger transactions and
  // plain writes wait. Calls also fail with invalid_argument for a key of an unsharded database.
  // Null if has_transactions() is false.
  [[nodiscard]] virtual std::unique_ptr<Transaction> begin_pessimistic(
      const std::shared_ptr<TxnPriority>& /*txn_priority*/) {
    return nullptr;
  }
  // Begins a transaction that reads an MVCC snapshot as of the end of the millisecond `at`, or as
  // of its first call. It conflicts only on keys that it writes. Calls also fail with past_is_gone
  // and clocks_differ. It may stay open for `time_max`. Null if has_transactions() is false.
  [[nodiscard]] virtual std::unique_ptr<Transaction> begin_snapshot(
      std::optional<base::WallTime> /*at*/, base::Duration /*time_max*/) {
    return nullptr;
  }
  // Wakes the waiter when one of its keys has elements. If the waiter then gets nothing, calling
  // this again restores its queue position. There is no deadline; leave() ends the wait.
  virtual void wait(Waiter& waiter) = 0;
  // Call before the waiter is destroyed, and as soon as it has finished handling a wakeup.
  virtual void leave(Waiter& waiter) = 0;
  // The wall clock from which key expiry is computed. Never before the log time seen by this node.
  [[nodiscard]] virtual base::WallTime log_time_now() = 0;
  // Whether a write submitted now would wait too long and must fail with `busy`; counts the
  // refusal. Gateways ask before encoding a command, which makes refusals cheap. submit() checks
  // again.
  [[nodiscard]] virtual bool refuse_write() = 0;
  // The shard has a leader that this node can reach, and this node may serve clients.
  [[nodiscard]] virtual bool ready() const = 0;
  // nullopt if this node knows no such database.
  [[nodiscard]] virtual std::optional<Database> database(std::uint32_t number) const {
    return number < kDefaultDatabases
               ? std::optional(Database{.keyspace = model::KeyspaceId(number + 1)})
               : std::nullopt;
  }
  // The numbers from kDefaultDatabases upwards that are in use, ascending.
  [[nodiscard]] virtual std::vector<std::uint32_t> created_databases() const { return {}; }
  // Null if calls on this keyspace may not set `only_shard`.
  [[nodiscard]] virtual std::shared_ptr<const ShardBoundaries> boundaries(
      model::KeyspaceId /*keyspace*/) {
    return nullptr;
  }
  // False just after a start, while databases may exist that this node does not know yet.
  [[nodiscard]] virtual bool knows_databases() const { return true; }
};

}  // namespace ostraka::router
