#include "routing/router/sharded/ordered_session.h"

#include "base/assert.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>

namespace ostraka::router {
namespace {

// Calls without a proxy do not report their end, so it is polled.
constexpr base::Duration kUnwatchedPoll = base::Duration::microseconds(500);
constexpr std::size_t kSpareProxiesMax = 32;
// The results of a run travel in one frame and stay in the shard's session table for a while.
constexpr std::size_t kRunResultBytesWanted = std::size_t{1} << 20;
constexpr std::size_t kRunValuesMax = 512;
constexpr std::size_t kRunReadsMin = 4;
constexpr std::size_t kRunReadsMax = 1024;
constexpr std::size_t kReadResultBytesWanted = std::size_t{4} << 20;

bool is_ordered(const ShardMap& map, model::KeyspaceId id) {
  const model::KeyspaceRecord* keyspace = model::is_partitioned(id) ? map.keyspace(id) : nullptr;
  return keyspace != nullptr &&
         model::pipeline_order_of(*keyspace) == model::PipelineOrder::connection;
}

bool uses_ordered_keyspace(const ShardMap& map, base::ByteView command) {
  if (is_ordered(map, codec::first_keyspace(command))) {
    return true;
  }
  if (codec::has_one_operation(command) && !codec::is_only(command, codec::OpCode::copy) &&
      !codec::is_only(command, codec::OpCode::swap_keyspaces)) {
    return false;
  }
  codec::CommandReader reader(command);
  for (codec::Operation operation; reader.next(operation).value_or(false);) {
    if (is_ordered(map, operation.keyspace) || is_ordered(map, operation.keyspace2)) {
      return true;
    }
  }
  return false;
}

// Splits a run's results by call. Returns nothing unless there is one result per operation.
std::vector<base::ByteView> split_results(const std::vector<QueuedCall>& run,
                                          base::ByteView results) {
  std::vector<base::ByteView> shares;
  shares.reserve(run.size());
  for (const QueuedCall& member : run) {
    const base::ByteView before = results;
    const std::uint32_t count = codec::CommandReader(member.call->command.view()).operation_count();
    for (std::uint32_t i = 0; i < count; ++i) {
      if (!codec::take_value(results).has_value()) {
        return {};
      }
    }
    shares.push_back(before.substr(0, before.size() - results.size()));
  }
  return shares;
}

}  // namespace

OrderedSession::OrderedSession(std::unique_ptr<Session> inner, SessionServices& services)
    : services_(services), context_(services.context), inner_(std::move(inner)) {}

OrderedSession::~OrderedSession() {
  *alive_ = nullptr;
  inner_.reset();
  while (!queue_.empty()) {
    dequeue().call->complete(base::fail(base::ErrorCode::cancelled));
  }
}

void OrderedSession::submit(Call& call) {
  const Phase phase = context_.has_keyspaces() ? phase_of(call) : Phase();
  if ((phase.kind == Kind::unordered && active_.empty() && queue_.empty()) || context_.stopped()) {
    has_unwatched_ = true;
    inner_->submit(call);
  } else if (queue_.empty() && !(phase.goes_alone() && call.is_followed) && may_start(phase)) {
    phase_ = phase;
    start_single(call, call.deadline);
  } else {
    enqueue(call);
  }
}

OrderedSession::Phase OrderedSession::phase_of(const Call& call) {
  const base::ByteView command = call.command.view();
  if (call.only_shard.is_none() ? !uses_ordered_keyspace(context_.map(), command)
                                : !is_ordered(context_.map(), codec::first_keyspace(command))) {
    return {};
  }
  if (call.read_only) {
    const bool is_linearizable = call.consistency.kind == ConsistencyKind::linearizable;
    return {.kind = is_linearizable ? Kind::read : Kind::stale_read};
  }
  if (codec::is_only(command, codec::OpCode::run_script)) {
    const base::Result<CommandRoute> route = context_.finder.find(context_.map(), command);
    if (route.has_value() && !route->several) {
      return {.kind = Kind::script, .shard = route->shard};
    }
  }
  return {.kind = Kind::write};
}

bool OrderedSession::may_start(Phase phase) {
  if (!active_.empty()) {
    return phase == phase_ && !phase.goes_alone();
  }
  has_unwatched_ = has_unwatched_ && inner_->in_flight() > 0;
  return !has_unwatched_;
}

// Time spent waiting for successful calls does not count towards the deadline. Otherwise the end of
// a long pipeline would time out in a healthy cluster.
base::Instant OrderedSession::deadline_of(const QueuedCall& queued) const {
  const base::Instant deadline = queued.call->deadline;
  return succeeded_at_ > queued.since && deadline != base::Instant::never()
             ? deadline + (succeeded_at_ - queued.since)
             : deadline;
}

void OrderedSession::enqueue(Call& call) {
  const RouterOptions& options = context_.options;
  const std::size_t size = call.command.size();
  const bool fits = queue_.size() < options.session_calls_max &&
                    queued_bytes_ + size <= options.session_bytes_max &&
                    context_.load.has_room(options, size, queue_.empty());
  if (!fits && context_.load.calls > 0) {
    ++context_.counters.busy;
    call.complete(base::fail(base::ErrorCode::busy));
    return;
  }
  queue_.push_back({.call = &call, .since = context_.executor.now()});
  queued_bytes_ += size;
  context_.load.bytes += size;
  ++context_.load.calls;
  advance_soon();
}

void OrderedSession::put_back(const QueuedCall& queued) {
  queue_.push_front(queued);
  queued_bytes_ += queued.call->command.size();
  context_.load.bytes += queued.call->command.size();
  ++context_.load.calls;
}

QueuedCall OrderedSession::dequeue() {
  const QueuedCall first = queue_.front();
  queue_.pop_front();
  queued_bytes_ -= first.call->command.size();
  context_.load.bytes -= first.call->command.size();
  --context_.load.calls;
  return first;
}

void OrderedSession::advance_soon() {
  // A read that the destructor cancels calls this too.
  if (*alive_ == nullptr || std::exchange(is_advance_due_, true)) {
    return;
  }
  port::Closure closure = [alive = alive_] {
    if (*alive != nullptr) {
      (*alive)->advance();
    }
  };
  if (has_unwatched_ && inner_->in_flight() > 0) {
    services_.async_calls.after(kUnwatchedPoll, std::move(closure));
  } else {
    services_.async_calls.soon(std::move(closure));
  }
}

// A call may complete synchronously, and its client may then destroy the session.
void OrderedSession::advance() {
  const std::shared_ptr<OrderedSession*> alive = alive_;
  is_advance_due_ = false;
  while (spare_.size() > kSpareProxiesMax && active_.empty() && queue_.empty()) {
    spare_.pop_back();
  }
  if (reads_ != nullptr) {
    advance_reads();
  }
  while (*alive != nullptr && !queue_.empty() && reads_ == nullptr) {
    const base::Instant deadline = deadline_of(queue_.front());
    if (context_.stopped()) {
      dequeue().call->complete(base::fail(base::ErrorCode::shutting_down));
      continue;
    }
    if (context_.executor.now() >= deadline) {
      ++context_.counters.deadlines;
      dequeue().call->complete(
          base::fail(delay_cause_, "it waited for an earlier command until its deadline"));
      continue;
    }
    const Phase phase = phase_of(*queue_.front().call);
    if (!may_start(phase)) {
      if (has_unwatched_) {
        advance_soon();
      }
      return;
    }
    phase_ = phase;
    if (phase.kind == Kind::read && queue_.size() > 1) {
      start_reads(deadline);
      continue;
    }
    const std::size_t length =
        phase.kind == Kind::write ? length_of_write_run(services_, queue_, values_max_) : 1;
    if (length == 1) {
      start_single(*dequeue().call, deadline);
    } else {
      start_run(length);
    }
  }
}

OrderedSession::Proxy& OrderedSession::take_proxy() {
  if (spare_.empty()) {
    spare_.emplace_back().owner = this;
    spare_.back().place = spare_.begin();
  }
  active_.splice(active_.end(), spare_, spare_.begin());
  return active_.back();
}

void OrderedSession::start_single(Call& call, base::Instant deadline) {
  Proxy& proxy = take_proxy();
  proxy.single = &call;
  proxy.is_write_run = false;
  proxy.command = call.command;
  proxy.only_shard = call.only_shard;
  proxy.read_only = call.read_only;
  proxy.consistency = call.consistency;
  proxy.deadline = deadline;
  proxy.began = call.began;
  proxy.reached = {};
  inner_->submit(proxy);
}

void OrderedSession::start_run(std::size_t length) {
  OSTRAKA_ASSERT(active_.empty() && length <= queue_.size(), "a run of writes is in flight alone");
  Proxy& proxy = take_proxy();
  proxy.single = nullptr;
  proxy.only_shard = {};
  proxy.is_write_run =
      !codec::is_only(queue_.front().call->command.view(), codec::OpCode::run_script);
  proxy.read_only = false;
  proxy.consistency = {};
  proxy.deadline = deadline_of(queue_.front());
  proxy.began = queue_[length - 1].call->began;  // so every call gets its full commit wait
  codec::CommandBuilder command;
  proxy.run.reserve(length);
  while (proxy.run.size() < length) {
    codec::CommandReader reader(proxy.run.emplace_back(dequeue()).call->command.view());
    for (codec::Operation operation; reader.next(operation).value_or(false);) {
      // Even if their shards merge meanwhile: a shard runs one script per command.
      operation.flags |= operation.code == codec::OpCode::run_script ? codec::kScriptCrossShard : 0;
      command.add(operation);
    }
  }
  proxy.command = base::Buffer::take(command.take());
  inner_->submit(proxy);
}

void OrderedSession::start_reads(base::Instant deadline) {
  auto run = std::make_unique<ReadRun>(services_, queue_, reads_max_, [this] { advance_soon(); });
  if (run->length() < 2) {
    start_single(*dequeue().call, deadline);
    return;
  }
  reads_ = std::move(run);
  advance_reads();
}

// A run that answers nothing leaves its first read to be sent alone, so every read makes progress.
void OrderedSession::advance_reads() {
  const base::Instant deadline = deadline_of(queue_.front());
  if (!reads_->advance(*inner_, deadline)) {
    return;
  }
  const std::unique_ptr<ReadRun> run = std::move(reads_);
  const std::size_t answered = run->answered();
  const std::size_t fitting = kReadResultBytesWanted * answered / (run->result_bytes() + 1);
  const std::size_t wanted = answered == run->length() ? reads_max_ * 4 : answered * 2;
  reads_max_ = std::clamp(std::min(wanted, fitting), kRunReadsMin, kRunReadsMax);
  queue_.front().is_unbatchable = answered == 0;
  const base::Instant now = context_.executor.now();
  const std::optional<base::Error>& error = run->error();
  if (error.has_value() && now >= deadline) {
    note_failure(error->code);
  } else if (answered > 0) {
    succeeded_at_ = now;
  }
  const std::shared_ptr<OrderedSession*> alive = alive_;
  for (std::size_t i = 0; i < answered && *alive != nullptr; ++i) {
    dequeue().call->complete(run->results_of(i));
  }
}

void OrderedSession::note_failure(base::ErrorCode code) {
  const bool is_definite = base::certainty_of(code) == base::Certainty::definite;
  delay_cause_ = !is_definite               ? base::ErrorCode::no_quorum
                 : base::is_retryable(code) ? code
                                            : base::ErrorCode::busy;
}

// The proxy is freed no earlier than the next turn, because its completer may still use it.
void OrderedSession::on_complete(Proxy& proxy, const base::Result<base::ByteView>& results) {
  const std::shared_ptr<OrderedSession*> alive = alive_;
  spare_.splice(spare_.begin(), active_, proxy.place);
  const base::Buffer command = std::exchange(proxy.command, {});
  const bool is_moving =
      !results.has_value() && results.error().code == base::ErrorCode::database_moves;
  if (!results.has_value()) {
    note_failure(results.error().code);
  } else if (!queue_.empty()) {
    succeeded_at_ = context_.executor.now();
  }
  if (proxy.single != nullptr) {
    proxy.single->consistency = proxy.consistency;
    proxy.single->reached = proxy.reached;
    proxy.single->complete(results);
  } else {
    end_run(std::exchange(proxy.run, {}), results);
  }
  // The gateway resends these calls in order once the database has migrated. A shard that still
  // serves must not execute a later call first.
  if (*alive != nullptr && is_moving) {
    fail_queued({base::ErrorCode::database_moves, {}});
  }
  if (*alive != nullptr && active_.empty() &&
      (!queue_.empty() || spare_.size() > kSpareProxiesMax)) {
    advance_soon();
  }
}

void OrderedSession::end_run(const std::vector<QueuedCall>& run,
                             const base::Result<base::ByteView>& results) {
  // Nothing was applied, and the cause may be a single command or the total size.
  const bool is_rejected =
      results.has_value() ? codec::sole_failure(*results).has_value()
                          : base::certainty_of(results.error().code) == base::Certainty::definite &&
                                !base::is_retryable(results.error().code);
  if (is_rejected) {
    for (const QueuedCall& member : std::views::reverse(run)) {
      put_back({.call = member.call, .since = member.since, .is_unbatchable = true});
    }
    return;
  }
  if (!results.has_value()) {
    for (const QueuedCall& member : run) {
      member.call->complete(results);
    }
    return;
  }
  const std::vector<base::ByteView> shares = split_results(run, *results);
  values_max_ = results->size() > kRunResultBytesWanted ? kValuesAtFirst
                : results->size() > kRunResultBytesWanted / 4
                    ? values_max_
                    : std::min(values_max_ * 4, kRunValuesMax);
  for (std::size_t i = 0; i < run.size(); ++i) {
    run[i].call->complete(shares.empty()
                              ? base::fail(base::ErrorCode::unknown_outcome, "malformed results")
                              : base::Result<base::ByteView>(shares[i]));
  }
}

void OrderedSession::fail_queued(const base::Error& error) {
  std::vector<Call*> calls;
  while (!queue_.empty()) {
    calls.push_back(dequeue().call);
  }
  for (Call* call : calls) {
    call->complete(std::unexpected(error));
  }
}

}  // namespace ostraka::router
