#include "routing/txn/commit/commit_batcher.h"

#include "codec/command/result_value.h"
#include "codec/txn/transaction.h"
#include "routing/txn/commit/committed_results.h"
#include "routing/txn/commit/parallel_commit.h"
#include "routing/txn/commit/round.h"

#include <algorithm>
#include <utility>

namespace ostraka::txn {
namespace {

// A larger batch is more likely to meet a lock, and then all of its members must retry.
constexpr std::size_t kCommitBatchCommandsMax = 32;
constexpr std::size_t kCommitBatchBytesMax = std::size_t{64} << 10;
// Every command searches the open batches linearly.
constexpr std::size_t kOpenCommitBatchesMax = 64;

// A read-set check would abort the other members, and a keyless operation applies to its whole
// command.
bool uses_only_named_keys(const codec::Operation& operation) {
  return !codec::is_read_set_check(operation.code) && !codec::has_no_key(operation.code) &&
         !codec::is_range_operation(operation.code);
}

}  // namespace

void CommitBatcher::commit(std::shared_ptr<TxnAttempt> attempt, base::ByteView command,
                           const std::vector<codec::Operation>& operations, OnCommitted done) {
  Member member{.attempt = std::move(attempt), .operations = &operations, .done = std::move(done)};
  std::vector<model::ShardId> shards;
  if (command.size() < kCommitBatchBytesMax &&
      std::ranges::all_of(operations, uses_only_named_keys)) {
    shards = shards_of(coordinator_.context, operations).value_or(std::vector<model::ShardId>());
  }
  std::ranges::sort(shards);
  shards.erase(std::ranges::unique(shards).begin(), shards.end());
  const bool only_removes = codec::only_removes(command);
  auto batch = std::ranges::find_if(open_, [&](const CommitBatch& each) {
    return each.shards == shards && each.only_removes == only_removes &&
           each.members.size() < kCommitBatchCommandsMax &&
           each.bytes + command.size() <= kCommitBatchBytesMax;
  });
  if (shards.empty() || (batch == open_.end() && open_.size() == kOpenCommitBatchesMax)) {
    commit_alone(std::move(member));
    return;
  }
  if (open_.empty()) {
    coordinator_.async_calls.soon([this] {
      for (CommitBatch& each : std::exchange(open_, {})) {
        commit_batch(std::move(each.members));
      }
    });
  }
  if (batch == open_.end()) {
    batch = open_.insert(batch, {.shards = std::move(shards), .only_removes = only_removes});
  }
  batch->bytes += command.size();
  batch->members.push_back(std::move(member));
}

void CommitBatcher::commit_alone(Member member) {
  commit_parallel_or_two_phase(coordinator_, std::move(member.attempt), *member.operations,
                               std::move(member.done));
}

void CommitBatcher::commit_batch(std::vector<Member> members) {
  if (members.size() == 1) {
    commit_alone(std::move(members.front()));
    return;
  }
  std::vector<codec::Operation> operations;
  base::Instant deadline = base::Instant::never();
  for (const Member& member : members) {
    operations.insert(operations.end(), member.operations->begin(), member.operations->end());
    deadline = std::min(deadline, member.attempt->deadline);
  }
  commit_parallel_or_two_phase(
      coordinator_, coordinator_.begin_attempt(deadline), std::move(operations),
      [this, all = std::move(members)](const base::Result<CommitResult>& outcome) mutable {
        distribute_results(all, outcome);
      });
}

void CommitBatcher::distribute_results(std::vector<Member>& members,
                                       const base::Result<CommitResult>& outcome) {
  if (!outcome.has_value()) {
    const base::ErrorCode code = outcome.error().code;
    // A permanent, definite error may be caused by one member, so each member retries alone.
    const bool should_retry_alone =
        base::certainty_of(code) == base::Certainty::definite && !base::is_retryable(code);
    for (Member& member : members) {
      should_retry_alone ? commit_alone(std::move(member)) : member.done(outcome);
    }
    return;
  }
  coordinator_.context.counters.transactions += members.size() - 1;
  base::ByteView results = outcome->results;
  for (Member& member : members) {
    CommitResult own;
    for (std::size_t i = 0; i < member.operations->size(); ++i) {
      own.results += take_committed_result(results);
    }
    member.done(std::move(own));
  }
}

}  // namespace ostraka::txn
