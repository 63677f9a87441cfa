#include "routing/txn/buffer/cross_shard_run.h"

#include "base/assert.h"
#include "codec/txn/read_steps.h"
#include "codec/txn/transaction.h"
#include "codec/types/collection.h"
#include "routing/txn/commit/two_phase_commit.h"

#include <algorithm>
#include <atomic>
#include <utility>

namespace ostraka::txn {
namespace {

constexpr unsigned kCombinationLane = 55;
// A smaller combination takes about a millisecond, and does not wait behind large ones.
constexpr std::size_t kPooledCombinationBytesMin = std::size_t{32} << 10;
constexpr base::Duration kCombinationTimeMax = base::Duration::seconds(60);

// Shared with the pool's thread.
struct PooledCombination {
  std::move_only_function<CrossShardRun::Results()> job;
  CrossShardRun::Results results = {};
  std::atomic<bool> is_abandoned = false;
};

}  // namespace

codec::ResultValue first_value(base::ByteView result) {
  codec::ResultValue value;
  return codec::ResultReader(result).take(value) ? value : codec::ResultValue();
}

std::vector<base::ByteView> results_in(base::ByteView array) {
  std::vector<base::ByteView> results;
  codec::ResultReader reader(array);
  codec::ResultValue head;
  if (!reader.take(head) || head.kind != codec::ValueKind::array) {
    return results;
  }
  array.remove_prefix(array.size() - reader.remaining());
  for (auto next = codec::take_value(array); next.has_value(); next = codec::take_value(array)) {
    results.push_back(*next);
  }
  return results;
}

std::vector<base::ByteView> CrossShardRun::keys() const {
  std::vector<base::ByteView> named;
  codec::visit_keys(operation, [&named](model::KeyspaceId /*keyspace*/, base::ByteView key) {
    named.push_back(key);
    return true;
  });
  return named;
}

void CrossShardRun::perform(const std::vector<codec::Operation>& operations, Then then) {
  txn_buffer_->perform(
      operations, [self = shared_from_this(), next = std::move(then)](Answers answers) mutable {
        answers.has_value() ? next(*self, *answers) : self->done_(std::unexpected(answers.error()));
      });
}

// The result depends only on the operations, so any replica can compute it, however stale.
void CrossShardRun::compute(const std::vector<codec::Operation>& operations, Then then) {
  constexpr std::size_t kVersionAndTime = 2;
  codec::CommandBuilder tried;
  tried.add({.code = codec::OpCode::at_time, .keyspace = kScratchKeyspace, .expiry_ms = 1});
  for (codec::Operation each : operations) {
    each.keyspace = kScratchKeyspace;
    tried.add(each);
  }
  const std::string inner = tried.take();
  const codec::Operation view =
      codec::ViewStep{.keyspace = kScratchKeyspace, .command = inner, .replayed_count = 1}.encode();
  txn_buffer_->coordinator().async_calls.ask(
      {.shard = model::kMetaShard,
       .command = base::Buffer::take(codec::command_of({&view, 1})),
       .read_only = true,
       .deadline = txn_buffer_->attempt().deadline,
       .consistency = {.kind = router::ConsistencyKind::stale, .max_staleness = {}}},
      [self = shared_from_this(), count = operations.size(),
       next = std::move(then)](const router::Answer& viewed) mutable {
        if (!viewed.has_value()) {
          self->done_(std::unexpected(not_committed(viewed.error())));
          return;
        }
        const std::vector<base::ByteView> results = results_in(*viewed);
        if (results.size() != kVersionAndTime + count) {
          self->done_(base::fail(base::ErrorCode::malformed, "what the home shard has computed"));
          return;
        }
        next(*self, Results(results.begin() + kVersionAndTime, results.end()));
      });
}

// The router owns the continuation, through the timeout, so that it also ends when the router
// stops.
void CrossShardRun::combine(const codec::Operation& whole, std::size_t bytes, Fetch fetch,
                            Then then) {
  Coordinator& coordinator = txn_buffer_->coordinator();
  const auto work = std::make_shared<PooledCombination>();
  work->job = [command = codec::command_of({&whole, 1}), sources = std::move(fetch),
               is_limited = coordinator.has_version(model::kClusterVersionMemory)]() mutable {
    codec::Operation decoded;
    const bool is_decoded = codec::CommandReader(command).next(decoded).value_or(false);
    OSTRAKA_ASSERT(is_decoded, "the operation was just encoded");
    return kv::combine_fetched(decoded, sources(), is_limited);
  };
  // A source that is named repeatedly is examined each time.
  if (bytes * (1 + codec::count_items(whole.value)) < kPooledCombinationBytesMin) {
    then(*this, work->job());
    return;
  }
  using Finish = std::move_only_function<void(const Results*)>;
  const auto finish = std::make_shared<Finish>([self = shared_from_this(), next = std::move(then)](
                                                   const Results* results) mutable {
    if (results != nullptr) {
      next(*self, *results);
      return;
    }
    const bool is_stopping = self->txn_buffer_->coordinator().context.stopped();
    self->done_(is_stopping ? base::fail(base::ErrorCode::shutting_down)
                            : base::fail(base::ErrorCode::busy, "other large sets are combined"));
  });
  port::Executor& executor = coordinator.context.executor;
  const base::Instant now = executor.now();
  coordinator.async_calls.after(
      std::min(txn_buffer_->attempt().deadline, now + kCombinationTimeMax) - now,
      [finish, weak = std::weak_ptr(work)] {
        if (const auto running = weak.lock()) {
          running->is_abandoned = true;
        }
        if (*finish != nullptr) {
          std::exchange(*finish, nullptr)(nullptr);
        }
      });
  executor.run_blocking(
      kCombinationLane,
      [work] {
        if (!work->is_abandoned) {
          work->results = std::exchange(work->job, nullptr)();
        }
      },
      [work, weak = std::weak_ptr(finish)] {
        if (const auto waiting = weak.lock(); waiting != nullptr && *waiting != nullptr) {
          std::exchange(*waiting, nullptr)(&work->results);
        }
      });
}

// If any write fails, others may already be buffered, so the transaction must not commit.
void CrossShardRun::write(const std::vector<codec::Operation>& writes, std::string results) {
  perform(writes, [kept = std::move(results)](CrossShardRun& run, const Results& written) mutable {
    if (std::ranges::any_of(written, has_failed)) {
      run.done_(base::fail(base::ErrorCode::too_large, "what a command writes to several shards"));
    } else {
      run.done_(std::move(kept));
    }
  });
}

void CrossShardRun::answer(std::string results) {
  txn_buffer_->coordinator().async_calls.soon(
      [self = shared_from_this(), kept = std::move(results)]() mutable {
        self->done_(std::move(kept));
      });
}

void CrossShardRun::answer_nil() {
  std::string results;
  codec::ResultWriter(results).nil();
  answer(std::move(results));
}

void CrossShardRun::answer_integer(std::int64_t number) {
  std::string results;
  codec::ResultWriter(results).integer(number);
  answer(std::move(results));
}

void CrossShardRun::refuse(codec::Failure failure) {
  std::string results;
  codec::ResultWriter(results).failure(failure);
  answer(std::move(results));
}

}  // namespace ostraka::txn
