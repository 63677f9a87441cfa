// From a gateway's command to its result: finds the shard, forwards to its leader when that is
// elsewhere, keeps order.
//
// Promises: (1) effects and results of one Session keep program order, also over leader changes and
// forwarding; (2) a write is done exactly once however often the node retries it, or its result is
// an error whose certainty says so; (3) every call ends within its deadline, which an ordered
// session extends while earlier calls succeed. Bounds: bytes and
// calls in flight per session and per node, how long writes wait; beyond: busy at once. Threads:
// one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "model/shard.h"
#include "router/blocking/waiter.h"
#include "router/session_progress.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::router {

enum class ConsistencyKind : std::uint8_t {
  linearizable,  // leader lease or read index
  // local replica, provably not staler than max_staleness, else redirected to the leader
  bounded_staleness,
  stale,  // local replica, whatever it has applied
};

// How many copies of a leaderless keyspace a read or a write waits for. Numbers are on the wire.
enum class ConsistencyLevel : std::uint8_t {
  usual = 0,
  one = 1,
  quorum = 2,
  all = 3,
  local_quorum = 4,
  // No client names these: they take the place of the others while it has a session.
  session = 5,  // a majority of the owners, or the usual number if that is more
  session_all = 6,
};

// Those that have answered, of the key that has fared worst.
struct QuorumAcks {
  std::uint8_t owners = 0;
  std::uint8_t fallback_replicas = 0;  // counted in place of owners: the quorum was sloppy
  friend bool operator==(const QuorumAcks&, const QuorumAcks&) = default;
};

struct Consistency {
  ConsistencyKind kind = ConsistencyKind::linearizable;
  ConsistencyLevel replicas = ConsistencyLevel::usual;
  bool is_progress_updated = false;  // the router's answer: `mark` has all that the read saw
  base::Duration max_staleness;
  // Who asks: the same number for all connections of one client machine. For keyspaces whose reads
  // are spread by it.
  std::uint64_t source = 0;
  // Of the client's session, if it has one; outlives the call. When the leader has answered in the
  // place of a copy, the router may say so in `kind`.
  SessionProgress* mark = nullptr;
};

// A call in flight. The gateway owns it and keeps it until complete() was called; no allocation per
// call.
class Call {
 public:
  Call() = default;
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  virtual ~Call() = default;

  // Filled by the gateway before submit().
  base::Buffer command;  // codec::CommandBuilder::take()
  bool read_only = false;
  Consistency consistency;
  base::Instant deadline;
  // When its command came, if that is not now: a commit wait counts from then.
  base::Instant began = base::Instant::never();
  // More input of the same client has arrived: a write may wait for the end of the turn, to be
  // committed together with it.
  bool is_followed = false;
  bool in_log = false;  // the router's: a read that goes through the log
  QuorumAcks reached;   // set before complete(), of a call on a leaderless keyspace only

  // Called exactly once, possibly from within submit(). The results are valid during the call only.
  virtual void complete(const base::Result<base::ByteView>& results) = 0;
};

// What a number of SELECT stands for.
struct Database {
  model::KeyspaceId keyspace;
  model::Partition partition = model::Partition::unsharded;
  bool is_migration_pending = false;  // one of 0 to 15: what is begun now may be turned away
};

// These exist always, whole unless somebody had them cut; those behind them when somebody made them
// (ostraka keyspace create).
inline constexpr std::uint32_t kDefaultDatabases = 16;

// One client connection's order of operations.
class Session {
 public:
  Session() = default;
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  // Abandons what is in flight: calls are completed with `cancelled` before the destructor returns.
  virtual ~Session() = default;
  virtual void submit(Call& call) = 0;
  [[nodiscard]] virtual std::size_t in_flight() const = 0;
};

// Calls that take effect together, at the commit, or not at all. Each sees the earlier ones.
// Destruction is the rollback. After a call that has failed,
// all later ones fail in the same way; `conflict`: a key that it has used was changed by somebody
// else.
class Transaction : public Session {
 public:
  // Behind the calls before it. The command of `call` does not count, and its results are empty.
  virtual void commit(Call& call) = 0;
};

// Of one client. A transaction that locks and has lost a conflict leaves its age to the next one,
// which so is the oldest in the end.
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
  // As open_session(), and keeps the order of writes across the shards of keyspaces whose pipeline
  // order asks for that.
  [[nodiscard]] virtual std::unique_ptr<Session> open_ordered_session() { return open_session(); }
  // Whether a command may have keys anywhere: all members understand transactions over shards.
  [[nodiscard]] virtual bool has_transactions() { return false; }
  // Null without them.
  [[nodiscard]] virtual std::unique_ptr<Transaction> begin_transaction() { return nullptr; }
  // One that waits for each key before it uses it, and makes younger ones and plain writes wait.
  // Calls also fail with invalid_argument: a key of a database that is whole. Null without
  // transactions.
  [[nodiscard]] virtual std::unique_ptr<Transaction> begin_pessimistic(
      const std::shared_ptr<TxnPriority>& /*seniority*/) {
    return nullptr;
  }
  // One that reads all keys as they were at the end of the millisecond `at`, or when its first call
  // came. It conflicts only on keys that it writes. Calls also fail with past_is_gone and
  // clocks_differ. `time_max`: for how long it may be open. Null without transactions.
  [[nodiscard]] virtual std::unique_ptr<Transaction> begin_snapshot(
      std::optional<base::WallTime> /*at*/, base::Duration /*time_max*/) {
    return nullptr;
  }
  // Tells the waiter when it is its turn. Once more: it goes on waiting where it was in the order,
  // after a turn that gave it nothing. Has no deadline; leave() ends it.
  virtual void wait(Waiter& waiter) = 0;
  // Before the waiter is destroyed, and as soon as its turn is over.
  virtual void leave(Waiter& waiter) = 0;
  // The wall clock that deadlines of keys are computed from: not before the log time this node has
  // seen.
  [[nodiscard]] virtual base::WallTime log_time_now() = 0;
  // Whether a write submitted now would wait for too long and has to be answered with busy; counts
  // the refusal. Asked before a command is encoded, so that refusing costs little. submit() asks
  // again.
  [[nodiscard]] virtual bool refuse_write() = 0;
  // The shard has a leader that this node can reach, and this node may serve.
  [[nodiscard]] virtual bool ready() const = 0;
  // None when there is no such database, as far as this node knows.
  [[nodiscard]] virtual std::optional<Database> database(std::uint32_t number) const {
    return number < kDefaultDatabases
               ? std::optional(Database{.keyspace = model::KeyspaceId(number + 1)})
               : std::nullopt;
  }
  // False while a database that this node does not know may exist: it has just started.
  [[nodiscard]] virtual bool knows_databases() const { return true; }
};

}  // namespace ostraka::router
