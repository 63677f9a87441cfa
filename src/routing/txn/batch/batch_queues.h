// Queues a node's cross-shard calls that would conflict, and runs them in batches.
//
// Concurrent transactions on one key abort each other, and each then needs its own log entries. So
// such calls wait in a queue while its batch runs. When the batch has released its keys, the
// waiting calls run one after the other in one transaction. They are concurrent calls, so any order
// among them is valid. A call never waits for a batch to fill. A subclass selects the calls and
// their queues.
//
// The queues only save work. The transactions alone guarantee isolation.
//
// Failures:
// - A batch fails with a definite error, which one call may have caused: each call runs alone.
// - A batch has an unknown outcome: so do all of its calls.
// - A batch is slow: its queue stops waiting for it.
// - A call is close to its deadline: it leaves the queue and runs alone.
//
// Design: docs/design/0043. Threads: one reactor. The destructor runs no callbacks.
#pragma once

#include "codec/command/operation.h"
#include "codec/txn/transaction.h"
#include "routing/router/transaction_layer.h"
#include "routing/txn/command_run.h"
#include "routing/txn/coordinator.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <vector>

namespace ostraka::txn {

class BatchQueues {
 public:
  BatchQueues(const BatchQueues&) = delete;
  BatchQueues& operator=(const BatchQueues&) = delete;
  virtual ~BatchQueues() = default;

  [[nodiscard]] std::shared_ptr<router::CommandTransaction> make_transaction(
      CommandRun::Request request, router::OnAnswer done);

 protected:
  // One call. It has several operations if the router has combined a pipeline.
  class Member final : public router::CommandTransaction,
                       public std::enable_shared_from_this<Member> {
   public:
    Member(BatchQueues& owner, CommandRun::Request call, router::OnAnswer on_answer);

    void start() override { owner_.admit(shared_from_this()); }
    // A batch with other members continues.
    void abandon() override;
    void end(router::Answer answer);

    const CommandRun::Request request;
    const std::vector<codec::Operation> operations;
    std::set<codec::QualifiedKey> queue_keys;  // it waits for a running batch with one of these
    router::OnAnswer done;                     // null: abandoned or ended
    std::weak_ptr<CommandRun> own_run;

   private:
    BatchQueues& owner_;
  };
  using Batch = std::vector<std::shared_ptr<Member>>;

  struct Queue {
    std::deque<std::shared_ptr<Member>> waiting;
    std::vector<codec::QualifiedKey> keys;  // its entries in queues_
    std::uint64_t turn = 0;                 // callbacks of earlier batches are ignored
    std::size_t running_operations = 0;
  };
  // Of a batch with several members.
  struct Limits {
    std::size_t operations = 0;
    std::size_t bytes = 0;
  };

  BatchQueues(Coordinator& coordinator, Limits limits)
      : coordinator_(coordinator), limits_(limits) {}

  // The call has started. Must lead to enqueue() or to Member::end().
  virtual void admit(const std::shared_ptr<Member>& member) = 0;
  // Adjusts the request of a batch that is about to run.
  virtual void configure(const Batch& batch, bool has_lock, CommandRun::Request& request) = 0;
  // The queue has its first call. Must lead to start_next().
  virtual void on_opened(const std::shared_ptr<Queue>& queue) { start_next(queue); }
  // The queue has stopped waiting for its batch.
  virtual void on_slow_batch() {}
  // The queue's batch has released its keys. Must lead to start_next().
  virtual void on_released(const std::shared_ptr<Queue>& queue,
                           const CommandRun::Summary& summary) = 0;

  void enqueue(const std::shared_ptr<Member>& member);
  // The locks of the attempt `lock` are released when the batch has ended.
  void start_next(const std::shared_ptr<Queue>& queue,
                  const std::shared_ptr<TxnAttempt>& lock = nullptr);
  void run(const Batch& batch, CommandRun::OnReleased on_released,
           const std::shared_ptr<TxnAttempt>& lock = nullptr);
  [[nodiscard]] base::Instant now() const { return coordinator_.context.executor.now(); }

  Coordinator& coordinator_;

 private:
  [[nodiscard]] bool has_time_to_wait(const Member& member) const;
  void claim_keys(const std::shared_ptr<Queue>& queue, const Member& member);
  void release_keys(Queue& queue);
  [[nodiscard]] Batch take_batch(Queue& queue) const;
  void distribute(const Batch& batch, router::Answer answer);

  const Limits limits_;
  std::map<codec::QualifiedKey, std::shared_ptr<Queue>> queues_;  // by the running batches' keys
};

}  // namespace ostraka::txn
