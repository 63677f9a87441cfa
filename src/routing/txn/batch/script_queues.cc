#include "routing/txn/batch/script_queues.h"

#include "codec/command/script_flags.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

namespace ostraka::txn {
namespace {

// Each access to a key replays the batch's earlier writes to it, so the cost grows quadratically.
constexpr std::size_t kBatchScriptsMax = 16;
constexpr std::size_t kScriptBatchBytesMax = std::size_t{1} << 20;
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

ScriptQueues::ScriptQueues(Coordinator& coordinator)
    : BatchQueues(coordinator, {.operations = kBatchScriptsMax, .bytes = kScriptBatchBytesMax}) {}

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

void ScriptQueues::admit(const std::shared_ptr<Member>& member) {
  add_named_keys(member->operations, member->queue_keys);
  // All functions name the same key of the meta shard, which they only read.
  std::erase_if(member->queue_keys,
                [](const auto& key) { return !model::is_partitioned(key.keyspace); });
  enqueue(member);
}

void ScriptQueues::configure(const Batch& batch, bool /*has_lock*/, CommandRun::Request& request) {
  const auto is_contended = [this, at = now()](const codec::QualifiedKey& key) {
    return contended_.contains(key.keyspace, key.key, at);
  };
  request.locks_first = std::ranges::any_of(batch, [&](const std::shared_ptr<Member>& member) {
    return std::ranges::any_of(member->queue_keys, is_contended);
  });
}

void ScriptQueues::on_released(const std::shared_ptr<Queue>& queue,
                               const CommandRun::Summary& summary) {
  if (summary.had_conflict) {
    for (const codec::QualifiedKey& key : queue->keys) {
      contended_.add(ContendedKeys::hash_of(key.keyspace, key.key), now());
    }
  }
  if (!summary.has_written && queue->running_operations >= kReadOnlyScriptsMin) {
    for (const std::shared_ptr<Member>& member : std::exchange(queue->waiting, {})) {
      run({member}, nullptr);
    }
  }
  start_next(queue);
  // A follower learns of a commit with the next entry. Without one, this node's replicas would lack
  // the last batch's writes for the whole next batch.
  if (queue->running_operations >= kScriptsWorthAnEntry) {
    coordinator_.forget_now();
  }
}

}  // namespace ostraka::txn
