#include "routing/txn/batch/pipeline_queues.h"

#include "routing/txn/locks/lock_acquisition.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::txn {
namespace {

// With keys of up to about 28 bytes, such a batch still fits a parallel commit.
constexpr std::size_t kPipelineBatchOperationsMax = 512;
constexpr std::size_t kPipelineBatchBytesMax = std::size_t{512} << 10;
// A key that stays locked, or a shard without a quorum, must not fail the runs of a batch that do
// not need it. After this time they run alone, with most of their five seconds left.
constexpr base::Duration kBatchLockWaitMax = base::Duration::seconds(1);
// The key of the batch lock. It is only locked. A client's write to it is correct, but may be slow.
constexpr base::ByteView kBatchLockKey = "ostraka:pipeline-batches";
// The queue has no timer meanwhile, and its runs must not wait much longer than for a slow batch.
constexpr base::Duration kBatchLockTimeout = base::Duration::milliseconds(250);
constexpr base::Duration kKeyLocksAfterSlowBatch = base::Duration::seconds(2);

}  // namespace

PipelineQueues::PipelineQueues(Coordinator& coordinator)
    : BatchQueues(coordinator,
                  {.operations = kPipelineBatchOperationsMax, .bytes = kPipelineBatchBytesMax}) {}

// A run that has met locks as a plain command is in one shard, and needs no commit protocol.
bool PipelineQueues::takes(const router::RoutedCall& routed) {
  return routed.call->is_write_run && routed.lock_conflicts == 0;
}

void PipelineQueues::admit(const std::shared_ptr<Member>& member) {
  const auto is_contended = [this, at = now()](const codec::Operation& operation) {
    return contended_.contains(operation.keyspace, operation.key, at);
  };
  if (std::ranges::any_of(member->operations, is_contended)) {
    enqueue_in_keyspace(member);
    return;
  }
  CommandRun::Request request = member->request;
  request.ends_at_conflict = true;
  const auto attempt = std::make_shared<CommandRun>(
      coordinator_, std::move(request), [this, member](router::Answer answer) {
        if (answer.has_value() || answer.error().code != base::ErrorCode::conflict) {
          member->end(std::move(answer));
          return;
        }
        for (const codec::Operation& operation : member->operations) {
          contended_.add(ContendedKeys::hash_of(operation.keyspace, operation.key), now());
        }
        enqueue_in_keyspace(member);
      });
  member->own_run = attempt;
  attempt->start();
}

// With queues by key, runs that happen to share no key with the running batch would open further
// queues, whose small batches would wait for each other's locks.
void PipelineQueues::enqueue_in_keyspace(const std::shared_ptr<Member>& member) {
  member->queue_keys = {{.keyspace = member->operations.front().keyspace, .key = {}}};
  enqueue(member);
}

void PipelineQueues::configure(const Batch& batch, bool has_lock, CommandRun::Request& request) {
  request.locks_first = !has_lock;
  if (batch.size() > 1) {
    request.locks_until = now() + kBatchLockWaitMax;
    coordinator_.context.counters.batched_runs += batch.size();
    note_shared_keys(batch);
  }
}

// Batches have no conflicts, so their keys would otherwise count as free again and again.
void PipelineQueues::note_shared_keys(const Batch& batch) {
  std::vector<std::pair<std::uint64_t, std::size_t>> uses;  // a key's hash, and a member
  for (std::size_t i = 0; i < batch.size(); ++i) {
    for (const codec::Operation& operation : batch[i]->operations) {
      uses.emplace_back(ContendedKeys::hash_of(operation.keyspace, operation.key), i);
    }
  }
  std::ranges::sort(uses);
  const base::Instant at = now();
  for (std::size_t i = 1; i < uses.size(); ++i) {
    if (uses[i].first == uses[i - 1].first && uses[i].second != uses[i - 1].second) {
      contended_.add(uses[i].first, at);
    }
  }
}

void PipelineQueues::on_opened(const std::shared_ptr<Queue>& queue) {
  if (queue->waiting.empty() || now() < locks_keys_until_) {
    start_next(queue);
    return;
  }
  const model::KeyspaceId keyspace = queue->waiting.front()->operations.front().keyspace;
  base::Instant deadline = now() + kBatchLockTimeout;
  for (const std::shared_ptr<Member>& member : queue->waiting) {
    deadline = std::min(deadline, member->request.deadline);
  }
  const std::shared_ptr<TxnAttempt> attempt = coordinator_.begin_attempt(deadline);
  // Ranked by the wall clock. The nodes' estimates of the log time differ by more than a batch
  // takes, so one node would keep overtaking the holder.
  lock_keys(coordinator_, attempt, {{.keyspace = keyspace, .key = std::string(kBatchLockKey)}},
            {.since = coordinator_.context.executor.wall_now().as_milliseconds()},
            [this, queue, attempt](const base::Status& locked) {
              if (locked.has_value()) {
                start_next(queue, attempt);
                coordinator_.forget_now();  // shares the log entries of the batch
                return;
              }
              coordinator_.release_locks(*attempt);
              on_slow_batch();
              start_next(queue);
            });
}

void PipelineQueues::on_slow_batch() { locks_keys_until_ = now() + kKeyLocksAfterSlowBatch; }

void PipelineQueues::on_released(const std::shared_ptr<Queue>& queue,
                                 const CommandRun::Summary& /*summary*/) {
  on_opened(queue);
}

}  // namespace ostraka::txn
