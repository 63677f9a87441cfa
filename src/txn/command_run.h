// A client's command that has keys in several shards, or has met a transaction: it is tried until
// it is done, first as if nobody else wanted its keys, then with a place in their queues.
//
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/txn/transaction.h"
#include "router/sharded/routed_call.h"
#include "router/transaction_layer.h"
#include "txn/coordinator.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace ostraka::txn {

class CommandRun final : public router::CommandTransaction,
                         public std::enable_shared_from_this<CommandRun> {
 public:
  CommandRun(Coordinator& coordinator, const router::RoutedCall& routed, router::OnAnswer done);

  void start() override;
  void abandon() override;

 private:
  void retry();
  void run();
  void run_in_one_shard(model::ShardId shard);
  void run_distributed_commit();
  void run_buffered();
  void on_attempt_finished(router::Answer answer);
  void end(router::Answer answer);
  void note_named_keys();

  Coordinator& coordinator_;
  const base::Buffer command_;
  const bool read_only_;
  const base::Instant deadline_;
  const std::optional<base::Instant> began_;
  bool is_cross_shard_script_;  // it is a script that has used keys of several shards
  router::OnAnswer done_;
  std::vector<codec::Operation> operations_;
  std::shared_ptr<TxnAttempt> attempt_;
  std::optional<model::ShardId> only_shard_;  // of the attempt
  std::set<codec::QualifiedKey> keys_;        // known so far, from the first claim on
  std::optional<std::int64_t> since_;         // its rank in the queues
  // Those in front of a read may only lock its keys, for seconds, and are not in its way: so it
  // tries without its turn. Ever later, since it gives up its place for that.
  base::Duration read_lock_timeout_ = base::Duration::milliseconds(50);
  unsigned conflicts_ = 0;
  unsigned moves_ = 0;
};

}  // namespace ostraka::txn
