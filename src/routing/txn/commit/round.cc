#include "routing/txn/commit/round.h"

#include "base/assert.h"
#include "codec/command/result_value.h"

#include <algorithm>
#include <map>
#include <memory>
#include <numeric>
#include <utility>

namespace ostraka::txn {
namespace {

// Cleanup operations are independent and are split into batches, so that no command is too large.
constexpr std::size_t kCleanupBatch = 1000;

class Round : public std::enable_shared_from_this<Round> {
 public:
  Round(Coordinator& coordinator, RoundRequest request,
        std::move_only_function<void(RoundOutcome)> done)
      : coordinator_(coordinator), request_(std::move(request)), done_(std::move(done)) {
    outcome_.answers.resize(request_.operations.size());
    left_.resize(request_.operations.size());
    std::iota(left_.begin(), left_.end(), 0);
  }

  void send() {
    if (request_.is_background_cleanup) {
      std::erase_if(left_, [this](std::size_t i) {
        return coordinator_.context.map().was_dropped(request_.operations[i].keyspace);
      });
    }
    std::ranges::sort(left_);
    std::vector<codec::Operation> operations;
    operations.reserve(left_.size());
    for (const std::size_t i : left_) {
      operations.push_back(request_.operations[i]);
    }
    const auto shards = shards_of(coordinator_.context, operations);
    if (!shards.has_value() && !base::is_retryable(shards.error().code)) {
      outcome_.error = shards.error();
    }
    std::map<model::ShardId, std::vector<std::size_t>> parts;
    for (std::size_t i = 0; shards.has_value() && i < left_.size(); ++i) {
      std::vector<std::size_t>& part = parts[(*shards)[i]];
      if (request_.is_background_cleanup && part.size() == kCleanupBatch) {
        ask((*shards)[i], std::exchange(part, {}));
      }
      part.push_back(left_[i]);
    }
    if (parts.empty()) {
      coordinator_.async_calls.soon([self = shared_from_this()] { self->proceed(); });
      return;
    }
    left_.clear();
    for (auto& [shard, part] : parts) {
      ask(shard, std::move(part));
    }
  }

 private:
  void ask(model::ShardId shard, std::vector<std::size_t> part) {
    codec::CommandBuilder command;
    if (request_.first.has_value()) {
      command.add(*request_.first);
    }
    for (const std::size_t i : part) {
      command.add(request_.operations[i]);
    }
    ++open_;
    // A replica that has refused the keys may lag behind the map, so a retry goes to the leader.
    const router::ConsistencyKind kind = request_.is_stale_read && moves_ == 0
                                             ? router::ConsistencyKind::stale
                                             : router::ConsistencyKind::linearizable;
    coordinator_.async_calls.ask(
        {.shard = shard,
         .command = base::Buffer::take(command.take()),
         .read_only = request_.read_only,
         .deadline = request_.deadline,
         .consistency = {.kind = kind, .max_staleness = {}}},
        [self = shared_from_this(), shard, asked = std::move(part)](const router::Answer& answer) {
          self->take(shard, asked, answer);
          if (--self->open_ == 0) {
            self->proceed();
          }
        });
  }

  void take(model::ShardId shard, const std::vector<std::size_t>& part,
            const router::Answer& answer) {
    const bool is_busy = !answer.has_value() && answer.error().code == base::ErrorCode::busy;
    if (coordinator_.async_calls.has_moved(answer) || (is_busy && request_.is_background_cleanup)) {
      left_.insert(left_.end(), part.begin(), part.end());
      return;
    }
    if (!answer.has_value()) {
      outcome_.error = outcome_.error.value_or(answer.error());
      return;
    }
    // Each shard limits only its own reply; the replies of many shards could exhaust memory.
    bytes_ += answer->size();
    if (bytes_ > coordinator_.context.options.node_bytes_max) {
      outcome_.error = {base::ErrorCode::too_large, "the answer to one command"};
      return;
    }
    base::ByteView results = *answer;
    const bool has_first =
        request_.first.has_value() && request_.first->code != codec::OpCode::scan_horizon;
    const bool is_refused = has_first
                                ? !results.starts_with(static_cast<char>(codec::ValueKind::ok))
                                : codec::is_sole_failure(results, codec::Failure::locked);
    if (is_refused) {
      // A failed condition is final and takes precedence; a lock conflict only causes a retry.
      if (!outcome_.refusal.has_value() || !codec::sole_failure(results).has_value()) {
        outcome_.refusal = *answer;
      }
      outcome_.refusing.push_back(shard);
      return;
    }
    ++outcome_.commands;
    if (has_first && request_.first->code == codec::OpCode::prepare) {
      // Nothing is committed yet, so a bad answer only aborts the transaction.
      const auto prepared = take_prepare_timestamp(results);
      if (!prepared.has_value() || prepared->timestamp == 0) {
        outcome_.error = {base::ErrorCode::malformed, "a shard has staged without a timestamp"};
        return;
      }
      outcome_.timestamps.note(*prepared);
    } else if (has_first) {
      results.remove_prefix(1);
    }
    for (const std::size_t i : part) {
      const base::Result<base::ByteView> value = codec::take_value(results);
      if (!value.has_value()) {
        outcome_.error = value.error();
        return;
      }
      outcome_.answers[i] = *value;
    }
  }

  void proceed() {
    OSTRAKA_ASSERT(open_ == 0, "a round continues only when no request is in flight");
    if (outcome_.is_complete() && !left_.empty()) {
      outcome_.error = coordinator_.async_calls.abort_reason(request_.deadline);
    }
    if (!outcome_.is_complete() || left_.empty()) {
      done_(std::move(outcome_));
      return;
    }
    coordinator_.async_calls.after(router::AsyncCalls::backoff_after_moves(moves_++),
                                   [self = shared_from_this()] { self->send(); });
  }

  Coordinator& coordinator_;
  const RoundRequest request_;
  std::move_only_function<void(RoundOutcome)> done_;
  RoundOutcome outcome_;
  std::vector<std::size_t> left_;  // operations with no result and not in flight
  std::size_t open_ = 0;
  std::size_t bytes_ = 0;  // total size of the replies
  unsigned moves_ = 0;
};

}  // namespace

void run_round(Coordinator& coordinator, RoundRequest request,
               std::move_only_function<void(RoundOutcome)> done) {
  std::make_shared<Round>(coordinator, std::move(request), std::move(done))->send();
}

std::optional<std::int64_t> integer_in(base::ByteView result) {
  codec::ResultValue value;
  return codec::ResultReader(result).take(value) && value.kind == codec::ValueKind::integer
             ? std::optional(value.integer)
             : std::nullopt;
}

base::Result<std::vector<model::ShardId>> shards_of(
    router::ShardedContext& context, const std::vector<codec::Operation>& operations) {
  std::vector<model::ShardId> shards;
  shards.reserve(operations.size());
  for (const codec::Operation& operation : operations) {
    OSTRAKA_ASSIGN(const router::CommandRoute route, context.finder.find(context.map(), operation));
    shards.push_back(route.shard.is_none() && !shards.empty() ? shards.back() : route.shard);
  }
  const auto first = std::ranges::find_if_not(shards, &model::ShardId::is_none);
  const model::ShardId any = first == shards.end() ? context.options.shard : *first;
  std::fill(shards.begin(), first, any);
  return shards;
}

}  // namespace ostraka::txn
