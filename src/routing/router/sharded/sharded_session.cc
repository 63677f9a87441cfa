#include "routing/router/sharded/sharded_session.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/command/result_value.h"
#include "codec/txn/transaction.h"
#include "codec/types/collection.h"
#include "routing/router/sharded/commit_wait.h"

#include <algorithm>
#include <utility>

namespace ostraka::router {

namespace {

// A shard that returns a call repeatedly may lag the map rather than lead it, so it gets more time.
constexpr std::uint32_t kPauseDoublingsMax = 4;
// Most locks are released within one replication round, so a call is first just resent this often.
constexpr std::uint32_t kPlainTries = 2;
constexpr std::uint32_t kLockBackoffDoublingsMax = 5;
constexpr base::Duration kLockBackoff = base::Duration::microseconds(500);

bool is_wrong_shard(const base::Result<base::ByteView>& results) {
  return results.has_value() && codec::is_sole_failure(*results, codec::Failure::wrong_shard);
}

bool may_be_done(const base::Result<base::ByteView>& results) {
  return results.has_value() ||
         base::certainty_of(results.error().code) == base::Certainty::indefinite;
}

base::Result<CommandRoute> route_of(ShardedContext& context, const Call& call) {
  if (call.only_shard.is_none()) {
    return context.finder.find(context.map(), call.command.view());
  }
  if (context.map().shard(call.only_shard) == nullptr) {
    return base::fail(base::ErrorCode::stale_epoch);
  }
  return CommandRoute{.shard = call.only_shard};
}

// Follower reads are not atomic across shards anyway. They need a transaction only if one operation
// uses several keys, or if a session must not see an effect without its cause.
bool needs_transaction(const Call& call, const CommandRoute& route) {
  if (route.scans) {
    return route.wants_all ||
           (!call.read_only && !planted(base::PlantedBug::router_flush_by_shard));
  }
  if (!call.read_only || call.consistency.kind == ConsistencyKind::linearizable ||
      call.consistency.mark != nullptr || mixes_keyspaces(call.command.view())) {
    return true;
  }
  codec::CommandReader reader(call.command.view());
  for (codec::Operation operation; reader.next(operation).value_or(false);) {
    if (codec::has_key_list(operation.code)) {
      return true;
    }
  }
  return false;
}

// Whether an earlier call that may share a key was returned because its keys moved. A read that was
// answered meanwhile is repeated after that call, which would otherwise have to fail.
bool has_passed_returned_call(const RoutedCall& read) {
  for (const RoutedCall* call = read.earlier; call != nullptr; call = call->earlier) {
    if (call->blocks_later_calls() && !call->had_lock_conflict && call->run == nullptr &&
        (call->keys & read.keys) != 0) {
      return true;
    }
  }
  return false;
}

// An etcd keyspace refuses key locks (api_guard.h). Its commands meet only the shard lock of a
// backup, and are resent until that lock ends.
bool can_lock_keys(const Call& call) {
  return !codec::is_only(call.command.view(), codec::OpCode::etcd_read) &&
         !codec::is_only(call.command.view(), codec::OpCode::etcd_write);
}

void record_lock_conflict(ShardCall& part, const codec::LockConflict& refusal) {
  RoutedCall& routed = *part.of;
  ShardEntry& entry = *part.shard_channel->entry;
  entry.refusals = std::max(entry.refusals, refusal.refusals);
  if (refusal.is_pipelined_successor) {
    return;
  }
  ++routed.lock_conflicts;
  // A scan has no keys to lock. It waits only for write intents that existed when it arrived.
  if (!routed.scans) {
    routed.runs_alone = routed.lock_conflicts > kPlainTries && can_lock_keys(*routed.call);
  } else if (routed.call->read_only && routed.scattered == nullptr &&
             (!routed.horizon.has_value() ||
              routed.horizon->map_generation != routed.map_generation)) {
    routed.horizon = {.map_generation = routed.map_generation, .version = refusal.version};
  }
}

// Whether a read has overtaken a call in a lock conflict. It is then repeated after that call.
bool has_overtaken(const RoutedCall& routed) {
  for (const RoutedCall* call = routed.earlier; call != nullptr; call = call->earlier) {
    if (call->had_lock_conflict && call->shard == routed.shard && (call->keys & routed.keys) != 0) {
      return true;
    }
  }
  return false;
}

}  // namespace

void ShardCall::complete(const base::Result<base::ByteView>& results) {
  of->session->on_answer(*this, results);
}

ShardedSession::~ShardedSession() {
  ending_ = true;
  if (scan_ != nullptr) {
    scan_->session_lives = false;
  }
  context_.forget(*this);
  pipelines_.close();
  while (first_ != nullptr) {
    if (first_->run != nullptr) {
      first_->run->abandon();
      first_->sent = false;
    }
    finish(*first_, base::fail(base::ErrorCode::cancelled));
  }
}

bool ShardedSession::fits(std::size_t bytes) const {
  const RouterOptions& options = context_.options;
  const RouterLoad& load = context_.load;
  const bool here = calls_ == 0 || (bytes_ + bytes <= options.session_bytes_max &&
                                    calls_ < options.session_calls_max);
  return here && load.has_room(options, bytes, calls_ == 0);
}

void ShardedSession::submit(Call& call) {
  if (ending_ || context_.stopped() || !fits(call.command.size())) {
    ++context_.counters.busy;
    call.complete(base::fail(ending_              ? base::ErrorCode::cancelled
                             : context_.stopped() ? base::ErrorCode::shutting_down
                                                  : base::ErrorCode::busy));
    return;
  }
  RoutedCall& routed = context_.take_call();
  link(routed, call);
  if (calls_ == 1) {
    map_generation_ = context_.map_generation();
    pipelines_.open_window();
  }
  const bool waits = context_.map().has_commit_waits() && begin_commit_wait(routed);
  start(routed, /*in_turn=*/!waits && is_settled());
}

bool ShardedSession::begin_commit_wait(RoutedCall& routed) {
  const Call& call = *routed.call;
  if (call.read_only || planted(base::PlantedBug::router_write_does_not_wait)) {
    return false;
  }
  const base::Instant now = context_.executor.now();
  routed.began = std::min(call.began, now);
  routed.commit_wait_ends = *routed.began + commit_wait_of(context_.map(), call.command.view());
  return routed.commit_wait_ends > now;
}

// No call is waiting, and all calls in flight were routed by the current map.
bool ShardedSession::is_settled() const {
  return (waiting_ + blocking_calls_ == 0 && map_generation_ == context_.map_generation()) ||
         planted(base::PlantedBug::router_overtake_moved);
}

void ShardedSession::start(RoutedCall& routed, bool in_turn) {
  routed.map_generation = context_.map_generation();
  const base::Result<CommandRoute> route = route_of(context_, *routed.call);
  if (!route.has_value()) {
    fail(routed, route.error());
    return;
  }
  routed.keys = route->keys;
  routed.shard = route->shard;
  routed.scans = route->scans;
  if (route->several && routed.scattered == nullptr && needs_transaction(*routed.call, *route) &&
      services_.has_transactions()) {
    routed.runs_alone = true;
  }
  if (!routed.runs_alone && (route->several || (route->draws && routed.call->read_only))) {
    if (const base::Status status = scatter(routed); !status.has_value()) {
      finish(routed, std::unexpected(status.error()));
      return;
    }
  }
  if (!in_turn || is_held_back(routed)) {
    wait(routed);
    return;
  }
  routed.had_lock_conflict = false;
  if (routed.runs_alone) {
    run_alone(routed);
  } else if (routed.scattered != nullptr) {
    send_requests(routed);
  } else {
    routed.sent = true;
    ask(routed.whole, route->shard, routed.call->command);
  }
}

// The call could not be routed. If the error is retryable, the next map may locate its keys.
void ShardedSession::fail(RoutedCall& routed, const base::Error& error) {
  if (base::is_retryable(error.code) && routed.call->only_shard.is_none()) {
    requeue(routed);
  } else {
    end(routed, error);
  }
}

// May complete synchronously.
void ShardedSession::ask(ShardCall& part, model::ShardId shard, base::Buffer command) {
  const Call& call = *part.of->call;
  ShardChannel& shard_channel = pipelines_.shard_channel_to(shard);
  part.command = pipelines_.keep_order(shard_channel, *part.of, std::move(command));
  ++shard_channel.calls;
  part.shard_channel = &shard_channel;
  part.read_only = call.read_only;
  // A stale local replica may predate the split, so a returned call goes to the leader.
  part.consistency = part.of->returns == 0 ? call.consistency : Consistency{};
  part.deadline = call.deadline;
  shard_channel.session->submit(part);
}

void ShardedSession::wait(RoutedCall& routed) {
  if (!routed.waiting) {
    routed.waiting = true;
    ++waiting_;
  }
  if (scan_ != nullptr) {
    scan_->blocked |= routed.keys;
  }
  context_.schedule_session(*this);
}

// The map or the shard is stale: retries with the next map, or after a backoff.
void ShardedSession::requeue(RoutedCall& routed) {
  routed.returned = true;
  const std::int64_t pause = std::int64_t{1} << std::min(routed.returns, kPauseDoublingsMax);
  ++routed.returns;
  routed.retry_at = context_.executor.now() + context_.options.retry_interval * pause;
  wait(routed);
}

// The call was certainly not executed, and another shard or a new router may execute it.
bool ShardedSession::needs_reroute(const base::Result<base::ByteView>& results) const {
  const bool router_ended =
      !results.has_value() && results.error().code == base::ErrorCode::shutting_down;
  return !ending_ && !context_.stopped() && (router_ended || is_wrong_shard(results));
}

void ShardedSession::on_answer(ShardCall& part, const base::Result<base::ByteView>& results) {
  RoutedCall& routed = *part.of;
  const base::Buffer command = std::exchange(part.command, base::Buffer());
  const bool is_lock_conflict = has_lock_conflict(part, results);
  routed.had_lock_conflict |= is_lock_conflict;
  if (!is_lock_conflict) {
    pipelines_.grow_window();
  }
  pipelines_.release(*part.shard_channel);
  const bool has_retries = waiting_ + blocking_calls_ > 0;
  const bool is_requeued =
      needs_reroute(results) || (has_retries && routed.call->read_only && !ending_ &&
                                 may_be_done(results) && has_passed_returned_call(routed));
  if (has_retries && may_be_done(results) && !is_requeued && !is_lock_conflict) {
    mark_overtaken(routed, command.view());
  }
  if (routed.scattered != nullptr) {
    on_part_result(part, results, is_lock_conflict || is_requeued);
    return;
  }
  routed.sent = false;
  if ((is_lock_conflict || is_requeued) && !routed.call->only_shard.is_none()) {
    finish(routed,
           base::fail(is_lock_conflict ? base::ErrorCode::conflict : base::ErrorCode::stale_epoch));
  } else if (is_lock_conflict) {
    retry_after_conflict(routed);
  } else if (is_requeued) {
    requeue(routed);
  } else {
    if (part.consistency.mark != nullptr) [[unlikely]] {
      routed.call->consistency = part.consistency;
    }
    finish(routed, results);
  }
}

// The shard received the keys between two calls in flight: it returned the first and executed
// `done`, or a part of it. Resending the first call now would reverse their order.
void ShardedSession::mark_overtaken(const RoutedCall& done, base::ByteView command) {
  if (planted(base::PlantedBug::router_overtake_moved)) {
    return;
  }
  for (RoutedCall* call = done.earlier; call != nullptr; call = call->earlier) {
    // Under the same map, calls on different shards have no named key in common.
    const bool is_elsewhere = call->had_lock_conflict &&
                              call->map_generation == done.map_generation &&
                              call->shard != done.shard;
    if (!call->blocks_later_calls() || (call->keys & done.keys) == 0 || is_elsewhere) {
      continue;
    }
    const std::string rest =
        call->scattered == nullptr ? std::string() : call->scattered->scatter->rest();
    call->overtaken |= have_common_key(
        call->scattered == nullptr ? call->call->command.view() : base::ByteView(rest), command);
  }
}

void ShardedSession::finish(RoutedCall& routed, const base::Result<base::ByteView>& results) {
  Call& call = *routed.call;
  unlink(routed);
  context_.give_back(routed);
  if (waiting_ > 0 && !ending_) {
    context_.schedule_session(*this);
  }
  call.complete(results);
}

void ShardedSession::link(RoutedCall& routed, Call& call) {
  routed.call = &call;
  routed.session = this;
  routed.earlier = last_;
  (last_ == nullptr ? first_ : last_->later) = &routed;
  last_ = &routed;
  const std::size_t size = call.command.size();
  ++calls_;
  bytes_ += size;
  ++context_.load.calls;
  context_.load.bytes += size;
}

// Removes the call from all lists and resets it.
void ShardedSession::unlink(RoutedCall& routed) {
  OSTRAKA_ASSERT(!routed.sent, "the command is still in flight on a shard");
  if (scan_ != nullptr && scan_->next == &routed) {
    scan_->next = routed.later;
  }
  (routed.earlier == nullptr ? first_ : routed.earlier->later) = routed.later;
  (routed.later == nullptr ? last_ : routed.later->earlier) = routed.earlier;
  const std::size_t size = routed.call->command.size();
  --calls_;
  bytes_ -= size;
  --context_.load.calls;
  context_.load.bytes -= size + (routed.scattered == nullptr ? 0 : routed.scattered->answer_bytes);
  waiting_ -= routed.waiting ? 1 : 0;
  routed.renew();
}

bool ShardedSession::has_lock_conflict(ShardCall& part,
                                       const base::Result<base::ByteView>& results) {
  RoutedCall& routed = *part.of;
  if (ending_ || !results.has_value()) {
    return false;
  }
  if (codec::is_sole_failure(*results, codec::Failure::several_shards)) {
    routed.is_cross_shard_script = true;
    routed.runs_alone = true;
  } else if (codec::is_sole_failure(*results, codec::Failure::locked)) {
    record_lock_conflict(part, codec::read_lock_conflict(*results).value_or(codec::LockConflict()));
  } else {
    return routed.call->read_only && waiting_ + blocking_calls_ > 0 && has_overtaken(routed);
  }
  ++context_.counters.lock_conflict_retries;
  pipelines_.on_refusal(*part.shard_channel);
  return true;
}

void ShardedSession::retry_after_conflict(RoutedCall& routed) {
  routed.returned = true;
  routed.retry_at = context_.executor.now();
  if (routed.lock_conflicts > 0 && !routed.runs_alone) {
    routed.retry_at =
        routed.retry_at + kLockBackoff * (std::int64_t{1} << std::min(routed.lock_conflicts - 1,
                                                                      kLockBackoffDoublingsMax));
  }
  wait(routed);
}

bool ShardedSession::is_held_back(const RoutedCall& routed) const {
  if (routed.runs_alone) {
    return first_ != &routed && (scan_ == nullptr || (scan_->earlier & routed.keys) != 0);
  }
  return pipelines_.is_full(routed.shard);
}

void ShardedSession::run_alone(RoutedCall& routed) {
  routed.sent = true;
  ++blocking_calls_;
  if (scan_ != nullptr) {
    scan_->blocked |= routed.keys;
  }
  routed.run = services_.transactions.make_command_transaction(
      routed, [this, &routed](const Answer& answer) {
        routed.sent = false;
        --blocking_calls_;
        finish(routed, view_of(answer));
      });
  routed.run->start();
}

base::Instant ShardedSession::advance(base::Instant now) {
  Scan scan{.next = first_};
  scan_ = &scan;
  record_sent_later();
  base::Instant wake_at = base::Instant::never();
  bool all_by_this_map = true;
  while (scan.next != nullptr) {
    RoutedCall& routed = *scan.next;
    scan.next = routed.later;
    if (routed.sent) {
      const bool by_this_map = routed.map_generation == context_.map_generation();
      all_by_this_map &= by_this_map;
      if (!by_this_map || routed.blocks_later_calls()) {  // it may be resent
        scan.blocked |= routed.keys;
      }
      scan.earlier |= routed.keys;
      continue;
    }
    const KeyBits keys = routed.keys;  // copied: the call may be destroyed below
    if (const std::optional<base::Error> reason = abort_reason(routed, now)) {
      end(routed, *reason);
    } else if (now < routed.commit_wait_ends) {
      scan.blocked |= routed.keys;
      wake_at = std::min(wake_at, routed.commit_wait_ends);
    } else if (must_wait(routed, now)) {
      scan.blocked |= routed.keys;
      wake_at = std::min(wake_at, routed.call->deadline);
      if (routed.returned && routed.retry_at > now) {
        wake_at = std::min(wake_at, routed.retry_at);
      }
    } else {
      --waiting_;
      routed.waiting = false;
      routed.returned = false;
      start(routed, /*in_turn=*/true);
    }
    if (!scan.session_lives) {
      return base::Instant::never();
    }
    scan.earlier |= keys;
  }
  scan_ = nullptr;
  if (all_by_this_map) {
    map_generation_ = context_.map_generation();
  }
  return wake_at;
}

void ShardedSession::record_sent_later() {
  KeyBits sent = 0;
  for (RoutedCall* call = last_; call != nullptr; call = call->earlier) {
    call->sent_later = sent;
    sent |= call->sent ? call->keys : 0;
  }
}

bool ShardedSession::must_wait(const RoutedCall& routed, base::Instant now) const {
  if (planted(base::PlantedBug::router_overtake_moved)) {
    return routed.returned && now < routed.retry_at;
  }
  if ((routed.keys & scan_->blocked) != 0 || is_held_back(routed)) {
    return true;
  }
  // Later calls in flight are likely to be returned too. If one is executed instead, this call must
  // not be.
  const bool by_same_map = routed.map_generation == context_.map_generation();
  return routed.returned &&
         ((routed.keys & routed.sent_later) != 0 || (by_same_map && now < routed.retry_at));
}

std::optional<base::Error> ShardedSession::abort_reason(const RoutedCall& routed,
                                                        base::Instant now) const {
  if (context_.stopped()) {
    return base::Error{base::ErrorCode::shutting_down, {}};
  }
  if (routed.overtaken) {
    return base::Error{base::ErrorCode::stale_epoch,
                       "its keys moved, and a later command on them was done"};
  }
  if (now >= routed.call->deadline) {
    ++context_.counters.deadlines;
    if (routed.had_lock_conflict) {
      return base::Error{base::ErrorCode::conflict, "its keys were claimed until its deadline"};
    }
    return base::Error{base::ErrorCode::stale_epoch,
                       routed.returned ? "no shard had its keys before the deadline"
                                       : "it waited for an earlier command until its deadline"};
  }
  return std::nullopt;
}

}  // namespace ostraka::router
