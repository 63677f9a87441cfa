#include "routing/txn/batch/batch_queues.h"

#include "base/planted_bug.h"
#include "routing/txn/commit/committed_results.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::txn {
namespace {

// How long a queue waits for its running batch.
constexpr base::Duration kBatchWaitMax = base::Duration::milliseconds(250);

}  // namespace

BatchQueues::Member::Member(BatchQueues& owner, CommandRun::Request call,
                            router::OnAnswer on_answer)
    : request(std::move(call)),
      operations(
          codec::operations_of(request.command.view()).value_or(std::vector<codec::Operation>())),
      done(std::move(on_answer)),
      owner_(owner) {}

void BatchQueues::Member::abandon() {
  done = nullptr;
  if (const std::shared_ptr<CommandRun> run = own_run.lock()) {
    run->abandon();
  }
}

void BatchQueues::Member::end(router::Answer answer) {
  if (router::OnAnswer then = std::exchange(done, nullptr)) {
    then(std::move(answer));
  }
}

std::shared_ptr<router::CommandTransaction> BatchQueues::make_transaction(
    CommandRun::Request request, router::OnAnswer done) {
  return std::make_shared<Member>(*this, std::move(request), std::move(done));
}

// A waiting call has no timer, so it would miss its deadline behind a slow batch.
bool BatchQueues::has_time_to_wait(const Member& member) const {
  return now() + kBatchWaitMax < member.request.deadline;
}

void BatchQueues::enqueue(const std::shared_ptr<Member>& member) {
  if (!has_time_to_wait(*member)) {
    run({member}, nullptr);
    return;
  }
  for (const codec::QualifiedKey& key : member->queue_keys) {
    if (const auto found = queues_.find(key); found != queues_.end()) {
      found->second->waiting.push_back(member);
      return;
    }
  }
  const auto queue = std::make_shared<Queue>();
  queue->waiting.push_back(member);
  claim_keys(queue, *member);
  coordinator_.async_calls.soon([this, queue] { on_opened(queue); });
}

void BatchQueues::claim_keys(const std::shared_ptr<Queue>& queue, const Member& member) {
  for (const codec::QualifiedKey& key : member.queue_keys) {
    if (queues_.try_emplace(key, queue).second) {
      queue->keys.push_back(key);
    }
  }
}

void BatchQueues::release_keys(Queue& queue) {
  ++queue.turn;
  for (const codec::QualifiedKey& key : std::exchange(queue.keys, {})) {
    queues_.erase(key);
  }
}

// Empty only if no call waits.
BatchQueues::Batch BatchQueues::take_batch(Queue& queue) const {
  Batch batch;
  std::size_t operations = 0;
  std::size_t bytes = 0;
  for (; !queue.waiting.empty(); queue.waiting.pop_front()) {
    const std::shared_ptr<Member>& next = queue.waiting.front();
    if (!next->done) {
      continue;
    }
    if (!batch.empty() && (operations + next->operations.size() > limits_.operations ||
                           bytes + next->request.command.size() > limits_.bytes)) {
      break;
    }
    operations += next->operations.size();
    bytes += next->request.command.size();
    batch.push_back(next);
  }
  queue.running_operations = operations;
  return batch;
}

void BatchQueues::start_next(const std::shared_ptr<Queue>& queue,
                             const std::shared_ptr<TxnAttempt>& lock) {
  release_keys(*queue);
  std::erase_if(queue->waiting, [this](const std::shared_ptr<Member>& member) {
    const bool leaves = !has_time_to_wait(*member);
    if (leaves) {
      run({member}, nullptr);
    }
    return leaves;
  });
  const Batch batch = take_batch(*queue);
  if (batch.empty()) {
    if (lock != nullptr) {
      coordinator_.release_locks(*lock);
    }
    return;
  }
  for (const std::shared_ptr<Member>& member : batch) {
    claim_keys(queue, *member);
  }
  auto then = [this, queue, turn = queue->turn](const CommandRun::Summary& summary) {
    if (queue->turn == turn) {
      ++queue->turn;
      on_released(queue, summary);
    }
  };
  run(batch, std::move(then), lock);
  // All waiting calls start then. Otherwise each batch of a long queue would add its own wait.
  coordinator_.async_calls.after(kBatchWaitMax, [this, queue, turn = queue->turn] {
    if (queue->turn == turn) {
      on_slow_batch();
      release_keys(*queue);
      for (Batch next = take_batch(*queue); !next.empty(); next = take_batch(*queue)) {
        run(next, nullptr);
      }
    }
  });
}

void BatchQueues::run(const Batch& batch, CommandRun::OnReleased on_released,
                      const std::shared_ptr<TxnAttempt>& lock) {
  Member& first = *batch.front();
  CommandRun::Request request = first.request;
  codec::CommandBuilder command;
  for (const std::shared_ptr<Member>& member : batch) {
    request.deadline = std::min(request.deadline, member->request.deadline);
    request.began = std::max(request.began, member->request.began);  // for the full commit wait
    for (std::size_t i = 0; batch.size() > 1 && i < member->operations.size(); ++i) {
      command.add(member->operations[i]);
    }
  }
  if (batch.size() > 1) {
    request.command = base::Buffer::take(command.take());
    // Even after a merge. A shard runs one script per command, and may answer a plain command with
    // one failure instead of a result for each operation.
    request.needs_commit_protocol = true;
  }
  configure(batch, lock != nullptr, request);
  request.on_released = std::move(on_released);
  const auto run = std::make_shared<CommandRun>(coordinator_, std::move(request),
                                                [this, batch, lock](router::Answer answer) {
                                                  if (lock != nullptr) {
                                                    coordinator_.release_locks(*lock);
                                                  }
                                                  distribute(batch, std::move(answer));
                                                });
  // An abandoned run gives no answer, and so would not release the lock.
  const bool can_abandon = batch.size() == 1 && lock == nullptr;
  if (can_abandon) {
    first.own_run = run;
  }
  run->start();
  if (can_abandon && !first.done) {
    run->abandon();
  }
}

void BatchQueues::distribute(const Batch& batch, router::Answer answer) {
  if (batch.size() == 1) {
    batch.front()->end(std::move(answer));
    return;
  }
  base::ByteView results = answer.has_value() ? base::ByteView(*answer) : base::ByteView();
  for (const std::shared_ptr<Member>& member : batch) {
    if (answer.has_value()) {
      if (planted(base::PlantedBug::router_batch_shares_results)) {
        results = *answer;
      }
      std::string own;
      for (std::size_t i = 0; i < member->operations.size(); ++i) {
        own += take_committed_result(results);
      }
      member->end(std::move(own));
    } else if (base::certainty_of(answer.error().code) == base::Certainty::definite) {
      run({member}, nullptr);
    } else {
      member->end(answer);
    }
  }
}

}  // namespace ostraka::txn
