// Transaction recovery: finishes transactions whose coordinator has failed or is too slow.
//
// Each node periodically inspects the shards that it leads and that hold locks or transaction
// records. It acts on entries whose lease has run out:
// - A lock without a write intent is dropped. The shard checks the lease again when it applies the
//   step, so a lock that was renewed meanwhile stays.
// - For a write intent or a shard lock, recovery sends a CheckStatusStep to the primary key, or to
//   every participant key of a parallel commit. One reply of `committed` or `aborted` decides. If
//   all replies are `prepared`, the commit condition of commit/parallel_commit.h decides. Recovery
//   then resolves the keys in its own shard.
// - For a commit record, recovery resolves all keys that the record lists, and then removes it.
//   A record that lists only its own participant key stays until the first part's record is gone.
// - An abort record is removed after the transaction's commit deadline.
//
// Invariant: recovery reaches the same outcome as the coordinator and as recovery on any other
// node. It never infers an outcome from a timeout. A status check goes through the shard's log, and
// a reply of `aborted` makes that shard refuse a later commit or prepare. Leases therefore affect
// only when recovery starts.
//
// Failures:
// - A status check gets no reply, and no other reply decides: nothing is resolved, and the next
//   inspection asks again. The keys stay blocked meanwhile.
// - The coordinator is still alive: the order in the log decides, and a coordinator that loses
//   retries with a new attempt.
// - This node fails or loses the leadership: the next leader finds the same replicated state. All
//   steps are idempotent.
// - The keyspace with the record was dropped: the transaction counts as aborted. This case and
//   unsafe recovery of a shard can lose a record, and then a transaction may be applied in part.
//
// Design: docs/design/0017. Threads: one reactor.
#pragma once

#include "codec/txn/transaction.h"
#include "model/ids.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "routing/txn/coordinator.h"
#include "storage/kv/unresolved_txns.h"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::txn {

class TxnRecovery {
 public:
  explicit TxnRecovery(Coordinator& coordinator) : coordinator_(coordinator) {}

  // Starts inspecting a shard that this node leads and that holds locks or transaction records.
  void watch(model::ShardId shard);
  // Watches the shard if the previous leader left unresolved transactions.
  void on_leading(model::ShardId shard);

 private:
  enum class ActionKind : std::uint8_t { expire_locks, check_status, finish_commit };
  // One transaction can need two actions at once: this node may lead both the shard with its record
  // and a shard with its write intents.
  struct Action {
    std::string transaction;  // the identifier for expire_locks, otherwise the encoded name
    ActionKind kind = ActionKind::expire_locks;
    friend auto operator<=>(const Action&, const Action&) = default;
  };

  void inspect_shards();
  void recover_all(kv::UnresolvedTxns unresolved_txns);
  port::Task<> check_and_resolve(codec::TxnMeta name, std::vector<codec::QualifiedKey> keys);
  port::Task<> forget_after_first_part(codec::TxnMeta name);
  // Sends status checks to the first `count` record keys; nullopt if they do not decide.
  port::Task<std::optional<codec::Resolution>> check_status(codec::TxnMeta name, std::size_t count);

  Coordinator& coordinator_;
  std::set<model::ShardId> watched_;
  std::set<Action> in_progress_;
  bool is_inspection_scheduled_ = false;
  port::TaskGroup tasks_{coordinator_.context.executor};
};

}  // namespace ostraka::txn
