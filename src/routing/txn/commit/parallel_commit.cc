#include "routing/txn/commit/parallel_commit.h"

#include "base/assert.h"
#include "codec/command/result_value.h"
#include "codec/txn/steps.h"
#include "routing/txn/commit/committed_results.h"
#include "routing/txn/commit/round.h"
#include "routing/txn/commit/two_phase_commit.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::txn {
namespace {

// Every write intent stores the participant keys, and the first part a list of all keys. More
// shards also make it more likely that one is unavailable and blocks the others.
constexpr std::size_t kPartsMax = 16;
constexpr std::size_t kParticipantKeyBytesMax = 256;
constexpr std::size_t kKeyListBytesMax = std::size_t{16} << 10;

// The operations that one shard prepares.
struct Part {
  model::ShardId shard;
  std::vector<std::size_t> operations = {};
};

struct Plan {
  std::vector<Part> parts = {};
  std::vector<std::string> participant_keys = {};  // one per part
  std::vector<codec::QualifiedKey> keys = {};
  std::string key_list = {};
};

// Returns nullopt if parallel commit does not apply. It requires a single keyspace: if a second
// keyspace were dropped, recovery could not tell whether its shard had prepared.
std::optional<Plan> plan_parallel_commit(Coordinator& coordinator,
                                         const std::vector<codec::Operation>& operations) {
  const auto shards = shards_of(coordinator.context, operations);
  if (!shards.has_value()) {
    return std::nullopt;
  }
  Plan plan;
  plan.keys.reserve(operations.size());
  for (std::size_t i = 0; i < operations.size(); ++i) {
    const codec::Operation& operation = operations[i];
    auto part = std::ranges::find(plan.parts, (*shards)[i], &Part::shard);
    if (part == plan.parts.end()) {
      part = plan.parts.insert(part, {.shard = (*shards)[i]});
    }
    part->operations.push_back(i);
    if (codec::has_no_key(operation.code)) {
      continue;
    }
    // A write buffer has several operations in a row for each key.
    if (plan.keys.empty() || plan.keys.back().key != operation.key) {
      plan.keys.push_back({.keyspace = operation.keyspace, .key = std::string(operation.key)});
      codec::append_qualified_key(plan.key_list, operation.keyspace, operation.key);
    }
    if (plan.participant_keys.size() < plan.parts.size()) {
      plan.participant_keys.emplace_back(operation.key);
    }
    if (!model::is_partitioned(operation.keyspace) ||
        (codec::is_txn_step(operation.code) && operation.code != codec::OpCode::at_time) ||
        operation.keyspace != plan.keys.front().keyspace || plan.parts.size() > kPartsMax ||
        plan.participant_keys.back().size() > kParticipantKeyBytesMax ||
        plan.key_list.size() > kKeyListBytesMax) {
      return std::nullopt;
    }
  }
  // If a shard has no leader, the write intents in the other shards would block their keys.
  const bool have_leaders = std::ranges::all_of(plan.parts, [&coordinator](const Part& part) {
    return !coordinator.shards.at(part.shard).leader().is_none();
  });
  return plan.parts.size() > 1 && have_leaders ? std::optional(std::move(plan)) : std::nullopt;
}

class ParallelCommit : public std::enable_shared_from_this<ParallelCommit> {
 public:
  ParallelCommit(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt, Plan plan,
                 OnCommitted done)
      : coordinator_(coordinator),
        attempt_(std::move(attempt)),
        done_(std::move(done)),
        parts_(std::move(plan.parts)),
        keys_(std::move(plan.keys)),
        key_list_(std::move(plan.key_list)),
        name_{.id = attempt_->id,
              .primary_key = {.keyspace = keys_.front().keyspace, .key = {}},
              .expiry_ms = coordinator.commit_deadline_ms(),
              .participant_keys = std::move(plan.participant_keys)},
        answers_(parts_.size()),
        open_(parts_.size()) {}

  void prepare(const std::vector<codec::Operation>& operations) {
    operation_count_ = operations.size();
    OSTRAKA_ASSERT(name_.participant_keys.size() == parts_.size(),
                   "each shard has one participant key");
    // Releasing the lock of a prepared key would drop its write intent, even if the outcome is
    // unknown and the transaction has committed.
    for (const codec::QualifiedKey& key : keys_) {
      attempt_->locked.erase(key);
    }
    // The recovery of an older release takes any part's list for complete.
    const bool lists_keys_once = coordinator_.has_version(model::kClusterVersionOneKeyList);
    for (std::size_t part = 0; part < parts_.size(); ++part) {
      name_.primary_key.key = name_.participant_keys[part];
      const std::string name = codec::encode_txn_meta(name_);
      if (part > 0 && lists_keys_once) {
        key_list_.clear();
        codec::append_qualified_key(key_list_, name_.primary_key.keyspace, name_.primary_key.key);
      }
      const codec::PrepareStep step{
          .keyspace = name_.primary_key.keyspace,
          .name = name,
          .all_keys = key_list_,
          .extra_lease_ms = attempt_->extra_lease_ms + lease_for_size_ms(operations),
          .results_were_seen = attempt_->has_returned_results};
      codec::CommandBuilder command;
      command.add(step.encode());
      for (const std::size_t i : parts_[part].operations) {
        command.add(operations[i]);
      }
      coordinator_.async_calls.ask({.shard = parts_[part].shard,
                                    .command = base::Buffer::take(command.take()),
                                    .deadline = attempt_->deadline},
                                   [self = shared_from_this(), part](router::Answer answer) {
                                     self->on_answer(part, std::move(answer));
                                   });
    }
  }

 private:
  void on_answer(std::size_t part, router::Answer answer) {
    OSTRAKA_ASSERT(open_ > 0 && answers_[part].empty(), "each shard answers once");
    base::ByteView results = answer.has_value() ? base::ByteView(*answer) : base::ByteView();
    if (const auto prepared = take_prepare_timestamp(results)) {
      timestamps_.note(*prepared);
      answers_[part] = results;
    } else if (coordinator_.async_calls.has_moved(answer)) {
      record_refusal(base::fail(base::ErrorCode::conflict));
    } else if (answer.has_value()) {
      record_refusal(outcome_of_rejection(coordinator_, *attempt_, *answer));
    } else if (base::certainty_of(answer.error().code) == base::Certainty::definite) {
      record_refusal(std::unexpected(answer.error()));
    } else {
      ambiguous_error_ = {base::ErrorCode::unknown_outcome, answer.error().context};
    }
    if (--open_ == 0) {
      end();
    }
  }

  // A failed condition is final and takes precedence; a lock conflict only causes a retry.
  void record_refusal(base::Result<CommitResult> outcome) {
    if (!refusal_.has_value()) {
      abort_attempt();  // abort at once: other shards may be slow to reply
    }
    if (!refusal_.has_value() || outcome.has_value()) {
      refusal_ = std::move(outcome);
    }
  }

  void end() {
    if (refusal_.has_value()) {
      done_(*std::move(refusal_));
    } else if (ambiguous_error_.has_value()) {
      done_(std::unexpected(*std::move(ambiguous_error_)));  // recovery decides the outcome
    } else if (const std::optional<codec::Timestamp> timestamp =
                   timestamps_.parallel_commit_timestamp()) {
      commit(*timestamp);
    } else {
      abort_attempt();
      done_(base::fail(base::ErrorCode::conflict));
    }
  }

  // Submits the resolve steps before replying, but does not wait for their results. The client's
  // next write therefore follows the resolution in each log.
  void commit(codec::Timestamp timestamp) {
    OSTRAKA_ASSERT(open_ == 0 && !is_resolved_,
                   "a transaction commits only when every shard has prepared");
    ++coordinator_.context.counters.transactions;
    coordinator_.finish(name_, std::move(keys_), timestamp,
                        std::exchange(attempt_->on_resolved, nullptr));
    std::vector<base::ByteView> by_operation(operation_count_);
    for (std::size_t part = 0; part < parts_.size(); ++part) {
      base::ByteView results = answers_[part];
      for (const std::size_t i : parts_[part].operations) {
        by_operation[i] = take_committed_result(results);
      }
    }
    CommitResult committed;
    for (const base::ByteView result : by_operation) {
      OSTRAKA_ASSERT(!result.empty(), "every operation was prepared in some shard");
      committed.results += result;
    }
    done_(std::move(committed));
  }

  // Aborts the transaction. A status check of the participant keys reaches the same outcome.
  void abort_attempt() {
    OSTRAKA_ASSERT(!is_resolved_, "a transaction is aborted once");
    is_resolved_ = true;
    coordinator_.resolve(attempt_->id, std::move(keys_), {});
  }

  Coordinator& coordinator_;
  const std::shared_ptr<TxnAttempt> attempt_;
  OnCommitted done_;
  const std::vector<Part> parts_;
  std::vector<codec::QualifiedKey> keys_;
  std::string key_list_;
  codec::TxnMeta name_;
  std::vector<std::string> answers_;  // one per part
  std::size_t open_;
  std::size_t operation_count_ = 0;
  bool is_resolved_ = false;
  PrepareTimestamps timestamps_;
  std::optional<base::Result<CommitResult>> refusal_;  // a part will never be prepared
  std::optional<base::Error> ambiguous_error_;         // a part may or may not be prepared
};

}  // namespace

void commit_parallel_or_two_phase(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
                                  std::vector<codec::Operation> operations, OnCommitted done) {
  const bool is_ending =
      attempt->is_abandoned || coordinator.async_calls.abort_reason(attempt->deadline).has_value();
  if (auto plan = is_ending ? std::nullopt : plan_parallel_commit(coordinator, operations)) {
    std::make_shared<ParallelCommit>(coordinator, std::move(attempt), *std::move(plan),
                                     std::move(done))
        ->prepare(operations);
  } else {
    commit_two_phase(coordinator, std::move(attempt), std::move(operations), std::move(done));
  }
}

}  // namespace ostraka::txn
