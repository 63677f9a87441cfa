#include "routing/txn/script_queue.h"

#include "base/hash.h"
#include "codec/command/result_value.h"
#include "codec/command/script_flags.h"
#include "routing/txn/commit/committed_results.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <utility>

namespace ostraka::txn {
namespace {

// Each access to a key replays the batch's earlier writes to it, so the cost grows quadratically.
constexpr std::size_t kBatchScriptsMax = 16;
constexpr std::size_t kScriptBatchBytesMax = std::size_t{1} << 20;
// How long a queue waits for its running batch.
constexpr base::Duration kBatchWaitMax = base::Duration::milliseconds(250);
// After a conflict, batches lock their keys first for this long, instead of trying without locks.
constexpr base::Duration kContendedFor = base::Duration::milliseconds(250);
// If this many scripts in a row write nothing, the scripts behind them probably do not conflict.
constexpr std::size_t kReadOnlyScriptsMin = 8;
// For this many scripts, local reads save more than one more log entry in each shard costs.
constexpr std::size_t kScriptsWorthAnEntry = 4;

bool may_share_transaction(const codec::Operation& operation) {
  return operation.code == codec::OpCode::list_move ||
         (operation.code == codec::OpCode::run_script &&
          (operation.flags & codec::kScriptReadOnly) == 0);
}

}  // namespace

// One call. It has several scripts if the router has combined a pipeline.
class ScriptQueues::Member final : public router::CommandTransaction,
                                   public std::enable_shared_from_this<Member> {
 public:
  Member(ScriptQueues& owner, CommandRun::Request call, router::OnAnswer on_answer)
      : request(std::move(call)),
        operations(
            codec::operations_of(request.command.view()).value_or(std::vector<codec::Operation>())),
        done(std::move(on_answer)),
        owner_(owner) {
    add_named_keys(operations, keys);
    // All functions name the same key of the meta shard, which they only read.
    std::erase_if(keys, [](const auto& key) { return !model::is_partitioned(key.keyspace); });
  }

  void start() override { owner_.add(shared_from_this()); }
  // A batch with other members continues.
  void abandon() override {
    done = nullptr;
    if (const std::shared_ptr<CommandRun> run = own_run.lock()) {
      run->abandon();
    }
  }
  void end(router::Answer answer) {
    if (router::OnAnswer then = std::exchange(done, nullptr)) {
      then(std::move(answer));
    }
  }

  const CommandRun::Request request;
  const std::vector<codec::Operation> operations;
  std::set<codec::QualifiedKey> keys;
  router::OnAnswer done;  // null: abandoned or ended
  std::weak_ptr<CommandRun> own_run;

 private:
  ScriptQueues& owner_;
};

struct ScriptQueues::Queue {
  std::deque<std::shared_ptr<Member>> waiting;
  std::vector<codec::QualifiedKey> keys;  // its entries in queues_
  std::uint64_t turn = 0;                 // callbacks of earlier batches are ignored
  std::size_t running_scripts = 0;
};

// A script that declares the keys of only one shard is not queued: its other keys are unknown.
bool ScriptQueues::takes(const router::RoutedCall& routed) const {
  const base::ByteView command = routed.call->command.view();
  codec::CommandReader reader(command);
  for (codec::Operation operation; reader.next(operation).value_or(false);) {
    if (!may_share_transaction(operation)) {
      return false;
    }
  }
  router::ShardedContext& context = coordinator_.context;
  const base::Result<router::CommandRoute> route = context.finder.find(context.map(), command);
  return route.has_value() && route->several;
}

std::shared_ptr<router::CommandTransaction> ScriptQueues::make_transaction(
    CommandRun::Request request, router::OnAnswer done) {
  return std::make_shared<Member>(*this, std::move(request), std::move(done));
}

void ScriptQueues::add(const std::shared_ptr<Member>& member) {
  for (const codec::QualifiedKey& key : member->keys) {
    if (const auto found = queues_.find(key); found != queues_.end()) {
      found->second->waiting.push_back(member);
      return;
    }
  }
  const auto queue = std::make_shared<Queue>();
  queue->waiting.push_back(member);
  claim_keys(queue, *member);
  coordinator_.async_calls.soon([this, queue] { start_next(queue); });
}

void ScriptQueues::claim_keys(const std::shared_ptr<Queue>& queue, const Member& member) {
  for (const codec::QualifiedKey& key : member.keys) {
    if (queues_.try_emplace(key, queue).second) {
      queue->keys.push_back(key);
    }
  }
}

void ScriptQueues::release_keys(Queue& queue) {
  ++queue.turn;
  for (const codec::QualifiedKey& key : std::exchange(queue.keys, {})) {
    queues_.erase(key);
  }
}

// Empty only if no call waits.
ScriptQueues::Batch ScriptQueues::take_batch(Queue& queue) {
  Batch batch;
  std::size_t scripts = 0;
  std::size_t bytes = 0;
  for (; !queue.waiting.empty(); queue.waiting.pop_front()) {
    const std::shared_ptr<Member>& next = queue.waiting.front();
    if (!next->done) {
      continue;
    }
    if (!batch.empty() && (scripts + next->operations.size() > kBatchScriptsMax ||
                           bytes + next->request.command.size() > kScriptBatchBytesMax)) {
      break;
    }
    scripts += next->operations.size();
    bytes += next->request.command.size();
    batch.push_back(next);
  }
  queue.running_scripts = scripts;
  return batch;
}

void ScriptQueues::start_next(const std::shared_ptr<Queue>& queue) {
  release_keys(*queue);
  const Batch batch = take_batch(*queue);
  if (batch.empty()) {
    return;
  }
  for (const std::shared_ptr<Member>& member : batch) {
    claim_keys(queue, *member);
  }
  run(batch, [this, queue, turn = queue->turn](const CommandRun::Summary& summary) {
    if (queue->turn == turn) {
      on_released(queue, summary);
    }
  });
  // All waiting scripts start then. Otherwise each batch of a long queue would add its own wait.
  coordinator_.async_calls.after(kBatchWaitMax, [this, queue, turn = queue->turn] {
    if (queue->turn == turn) {
      release_keys(*queue);
      for (Batch next = take_batch(*queue); !next.empty(); next = take_batch(*queue)) {
        run(next, nullptr);
      }
    }
  });
}

void ScriptQueues::on_released(const std::shared_ptr<Queue>& queue,
                               const CommandRun::Summary& summary) {
  if (summary.had_conflict) {
    for (const codec::QualifiedKey& key : queue->keys) {
      contended_until(key) = coordinator_.context.executor.now() + kContendedFor;
    }
  }
  if (!summary.has_written && queue->running_scripts >= kReadOnlyScriptsMin) {
    for (const std::shared_ptr<Member>& member : std::exchange(queue->waiting, {})) {
      run({member}, nullptr);
    }
  }
  start_next(queue);
  // A follower learns of a commit with the next entry. Without one, this node's replicas would lack
  // the last batch's writes for the whole next batch.
  if (queue->running_scripts >= kScriptsWorthAnEntry) {
    coordinator_.forget_now();
  }
}

void ScriptQueues::run(const Batch& batch, CommandRun::OnReleased on_released) {
  Member& first = *batch.front();
  CommandRun::Request request = first.request;
  codec::CommandBuilder command;
  for (const std::shared_ptr<Member>& member : batch) {
    request.deadline = std::min(request.deadline, member->request.deadline);
    request.began = std::max(request.began, member->request.began);  // for the full commit wait
    request.locks_first =
        request.locks_first || std::ranges::any_of(member->keys, [this](const auto& key) {
          return contended_until(key) > coordinator_.context.executor.now();
        });
    for (std::size_t i = 0; batch.size() > 1 && i < member->operations.size(); ++i) {
      command.add(member->operations[i]);
    }
  }
  if (batch.size() > 1) {
    request.command = base::Buffer::take(command.take());
    request.is_cross_shard_script =
        true;  // even after a merge: a shard runs one script per command
  }
  request.on_released = std::move(on_released);
  const auto run = std::make_shared<CommandRun>(
      coordinator_, std::move(request),
      [this, batch](router::Answer answer) { distribute(batch, std::move(answer)); });
  if (batch.size() == 1) {
    first.own_run = run;
  }
  run->start();
  if (batch.size() == 1 && !first.done) {
    run->abandon();
  }
}

void ScriptQueues::distribute(const Batch& batch, router::Answer answer) {
  if (batch.size() == 1) {
    batch.front()->end(std::move(answer));
    return;
  }
  base::ByteView results = answer.has_value() ? base::ByteView(*answer) : base::ByteView();
  for (const std::shared_ptr<Member>& member : batch) {
    if (answer.has_value()) {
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

base::Instant& ScriptQueues::contended_until(const codec::QualifiedKey& key) {
  return contended_until_[(base::hash64(key.key) + key.keyspace.value()) % contended_until_.size()];
}

}  // namespace ostraka::txn
