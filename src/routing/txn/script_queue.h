// Queues a node's cross-shard scripts that declare a common key, and runs them in batches.
//
// Concurrent transactions on one key abort each other, and each then needs its own log entries. So
// a script that shares a key with a running batch waits in that batch's queue. When the batch has
// released its keys, the waiting scripts run one after the other in one transaction. They are
// concurrent calls, so any order among them is valid. A script never waits for a batch to fill.
// Moves between lists are queued too, because job queues use them on the keys of their scripts.
//
// The queues only save work. The transactions alone guarantee isolation.
//
// Failures:
// - A batch fails with a definite error, which one script may have caused: each script runs alone.
// - A batch has an unknown outcome: so do all of its scripts.
// - A batch is slow: its queue stops waiting for it.
//
// Design: docs/design/0043. Threads: one reactor. The destructor runs no callbacks.
#pragma once

#include "base/time.h"
#include "codec/txn/transaction.h"
#include "routing/router/sharded/routed_call.h"
#include "routing/router/transaction_layer.h"
#include "routing/txn/command_run.h"
#include "routing/txn/coordinator.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

namespace ostraka::txn {

class ScriptQueues {
 public:
  explicit ScriptQueues(Coordinator& coordinator) : coordinator_(coordinator) {}

  [[nodiscard]] bool takes(const router::RoutedCall& routed) const;
  [[nodiscard]] std::shared_ptr<router::CommandTransaction> make_transaction(
      CommandRun::Request request, router::OnAnswer done);

 private:
  class Member;
  struct Queue;
  using Batch = std::vector<std::shared_ptr<Member>>;

  void add(const std::shared_ptr<Member>& member);
  void claim_keys(const std::shared_ptr<Queue>& queue, const Member& member);
  void release_keys(Queue& queue);
  [[nodiscard]] static Batch take_batch(Queue& queue);
  void start_next(const std::shared_ptr<Queue>& queue);
  void on_released(const std::shared_ptr<Queue>& queue, const CommandRun::Summary& summary);
  void run(const Batch& batch, CommandRun::OnReleased on_released);
  void distribute(const Batch& batch, router::Answer answer);
  [[nodiscard]] base::Instant& contended_until(const codec::QualifiedKey& key);

  Coordinator& coordinator_;
  std::map<codec::QualifiedKey, std::shared_ptr<Queue>> queues_;  // by the running batches' keys
  // By key hash. A collision only makes a batch take locks that it does not need.
  std::array<base::Instant, 1024> contended_until_{};
};

}  // namespace ostraka::txn
