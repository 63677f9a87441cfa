#include "txn/commit/parallel_commit.h"

#include "base/assert.h"
#include "codec/command/result_value.h"
#include "codec/txn/steps.h"
#include "txn/commit/committed_results.h"
#include "txn/commit/round.h"
#include "txn/commit/two_phase_commit.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::txn {
namespace {

// Each claim has the witnesses, and each shard a list of all keys. And the more shards, the
// likelier one is lost while all others have to wait for it.
constexpr std::size_t kPartsMax = 8;
constexpr std::size_t kWitnessBytesMax = 256;
constexpr std::size_t kKeyListBytesMax = std::size_t{16} << 10;

// What one shard stages.
struct Part {
  model::ShardId shard;
  std::vector<std::size_t> operations = {};
};

struct Plan {
  std::vector<Part> parts = {};
  std::vector<std::string> witnesses = {};  // by part
  std::vector<codec::KeyName> keys = {};
  std::string key_list = {};
};

// Of one keyspace: were another one dropped, nobody could tell whether its shard had staged.
std::optional<Plan> plan_one_round(Coordinator& coordinator,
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
    plan.keys.push_back({.keyspace = operation.keyspace, .key = std::string(operation.key)});
    codec::append_key_name(plan.key_list, operation.keyspace, operation.key);
    if (plan.witnesses.size() < plan.parts.size()) {
      plan.witnesses.emplace_back(operation.key);
    }
    if (!model::is_partitioned(operation.keyspace) || codec::is_step(operation.code) ||
        operation.keyspace != plan.keys.front().keyspace || plan.parts.size() > kPartsMax ||
        plan.witnesses.back().size() > kWitnessBytesMax ||
        plan.key_list.size() > kKeyListBytesMax) {
      return std::nullopt;
    }
  }
  // Keys that are staged beside a shard without a leader would wait for it.
  const bool are_led = std::ranges::all_of(plan.parts, [&coordinator](const Part& part) {
    return !coordinator.shards.at(part.shard).leader().is_none();
  });
  return plan.parts.size() > 1 && are_led ? std::optional(std::move(plan)) : std::nullopt;
}

class OneRound : public std::enable_shared_from_this<OneRound> {
 public:
  OneRound(Coordinator& coordinator, std::shared_ptr<Attempt> attempt, Plan plan, OnCommitted done)
      : coordinator_(coordinator),
        attempt_(std::move(attempt)),
        done_(std::move(done)),
        parts_(std::move(plan.parts)),
        keys_(std::move(plan.keys)),
        key_list_(std::move(plan.key_list)),
        name_{.id = attempt_->id,
              .anchor = {.keyspace = keys_.front().keyspace, .key = {}},
              .deadline_ms = coordinator.commit_deadline_ms(),
              .witnesses = std::move(plan.witnesses)},
        answers_(parts_.size()),
        open_(parts_.size()) {}

  void stage(const std::vector<codec::Operation>& operations) {
    operation_count_ = operations.size();
    OSTRAKA_ASSERT(name_.witnesses.size() == parts_.size(), "each shard has one witness");
    for (std::size_t part = 0; part < parts_.size(); ++part) {
      name_.anchor.key = name_.witnesses[part];
      const std::string name = codec::encode_name(name_);
      const codec::PrepareStep step{
          .keyspace = name_.anchor.keyspace,
          .name = name,
          .all_keys = key_list_,
          .extra_lease_ms = attempt_->more_lease_ms + lease_for_size_ms(operations)};
      codec::CommandBuilder command;
      command.add(step.encode());
      for (const std::size_t i : parts_[part].operations) {
        command.add(operations[i]);
      }
      coordinator_.errands.ask({.shard = parts_[part].shard,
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
      moments_.note(*prepared);
      answers_[part] = results;
    } else if (coordinator_.errands.has_moved(answer)) {
      note_refusal(base::fail(base::ErrorCode::conflict));
    } else if (answer.has_value()) {
      note_refusal(outcome_of_refusal(coordinator_, *attempt_, *answer));
    } else if (base::certainty_of(answer.error().code) == base::Certainty::definite) {
      note_refusal(std::unexpected(answer.error()));
    } else {
      doubt_ = {base::ErrorCode::unknown_outcome, answer.error().context};
    }
    if (--open_ == 0) {
      end();
    }
  }

  // A guard that does not hold ends the command; a claim only puts it off.
  void note_refusal(base::Result<Committed> outcome) {
    if (!refusal_.has_value()) {
      release();  // at once: another shard may take long to answer
    }
    if (!refusal_.has_value() || outcome.has_value()) {
      refusal_ = std::move(outcome);
    }
  }

  void end() {
    if (refusal_.has_value()) {
      done_(*std::move(refusal_));
    } else if (doubt_.has_value()) {
      done_(std::unexpected(*std::move(doubt_)));  // the shards' leaders will ask each other
    } else if (const std::optional<codec::Moment> moment = moments_.of_one_round()) {
      commit(*moment);
    } else {
      release();
      done_(base::fail(base::ErrorCode::conflict));
    }
  }

  // The releases leave before the answer: the client's next write comes behind them in each log.
  void commit(codec::Moment moment) {
    OSTRAKA_ASSERT(open_ == 0 && !is_released_, "it commits only when every shard has staged");
    ++coordinator_.context.counters.transactions;
    coordinator_.finish(name_, std::move(keys_), moment);
    std::vector<base::ByteView> by_operation(operation_count_);
    for (std::size_t part = 0; part < parts_.size(); ++part) {
      base::ByteView results = answers_[part];
      for (const std::size_t i : parts_[part].operations) {
        by_operation[i] = take_committed_result(results);
      }
    }
    Committed committed;
    for (const base::ByteView result : by_operation) {
      OSTRAKA_ASSERT(!result.empty(), "every operation was staged in some shard");
      committed.results += result;
    }
    done_(std::move(committed));
  }

  // Aborts it. Whoever asks the witnesses comes to the same end.
  void release() {
    OSTRAKA_ASSERT(!is_released_, "a transaction is aborted once");
    is_released_ = true;
    coordinator_.release(attempt_->id, std::move(keys_), {});
  }

  Coordinator& coordinator_;
  const std::shared_ptr<Attempt> attempt_;
  OnCommitted done_;
  const std::vector<Part> parts_;
  std::vector<codec::KeyName> keys_;
  const std::string key_list_;
  codec::TransactionName name_;
  std::vector<std::string> answers_;  // by part
  std::size_t open_;
  std::size_t operation_count_ = 0;
  bool is_released_ = false;
  StageMoments moments_;
  std::optional<base::Result<Committed>> refusal_;  // of a part that will never be staged
  std::optional<base::Error> doubt_;                // whether one is
};

}  // namespace

void commit_in_fewest_rounds(Coordinator& coordinator, std::shared_ptr<Attempt> attempt,
                             std::vector<codec::Operation> operations, OnCommitted done) {
  const bool is_ending =
      attempt->is_abandoned || coordinator.errands.reason_to_end(attempt->deadline).has_value();
  if (auto plan = is_ending ? std::nullopt : plan_one_round(coordinator, operations)) {
    std::make_shared<OneRound>(coordinator, std::move(attempt), *std::move(plan), std::move(done))
        ->stage(operations);
  } else {
    commit_in_two_phases(coordinator, std::move(attempt), std::move(operations), std::move(done));
  }
}

}  // namespace ostraka::txn
