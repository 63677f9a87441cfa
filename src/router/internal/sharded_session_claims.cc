// Calls that meet the claims of transactions over shards, and calls that are such transactions.
#include "codec/result_value.h"
#include "codec/transaction.h"
#include "router/internal/sharded_session.h"

#include <algorithm>
#include <utility>

namespace ostraka::router {
namespace {

// Most claims are gone within a round of the log: so often a call is simply sent again.
constexpr std::uint32_t kPlainTries = 2;
constexpr std::uint32_t kClaimedDoublingsMax = 5;
constexpr base::Duration kClaimedPause = base::Duration::microseconds(500);
// In flight to one shard after a refusal: what follows a call that is refused is sent in vain.
constexpr std::size_t kWindowAfterRefusal = 16;

base::Buffer as_follower(base::ByteView command, std::uint64_t refusals) {
  codec::Operation first{.code = codec::OpCode::follows,
                         .keyspace = codec::first_keyspace(command),
                         .number = static_cast<std::int64_t>(refusals)};
  if (!codec::is_only(command, codec::OpCode::run_script)) {
    return base::Buffer::take(codec::with_first(first, command));
  }
  static_cast<void>(codec::CommandReader(command).next(first));  // it was read for its route
  first.flags |= codec::kScriptFollows;
  first.number2 = static_cast<std::int64_t>(refusals);
  return base::Buffer::take(codec::command_of({&first, 1}));
}

}  // namespace

// A claim may come and go between two calls that are on their way to one key: the first is turned
// away, and the second must be, too. So it says how many refusals there were before either left.
base::Buffer ShardedSession::keep_order(Branch& branch, const RoutedCall& routed,
                                        base::Buffer command) {
  const bool reads = routed.call->read_only;
  if (branch.calls == 0) {
    branch.order = {.refusals = branch.entry->refusals};
  }
  BranchOrder& order = branch.order;
  // A read behind a read matters where both may go through the log, which is among writes only.
  const bool follows =
      (!reads || order.written != 0) && (routed.keys & (order.written | order.read)) != 0;
  (reads ? order.read : order.written) |= routed.keys;
  if (routed.horizon.has_value() && routed.horizon->map_number == context_.map_number()) {
    command = base::Buffer::take(
        codec::with_first({.code = codec::OpCode::walk_past,
                           .keyspace = codec::first_keyspace(command.view()),
                           .number = static_cast<std::int64_t>(routed.horizon->version)},
                          command.view()));
  }
  return follows && services_.has_transactions() ? as_follower(command.view(), order.refusals)
                                                 : std::move(command);
}

bool ShardedSession::is_turned_away(ShardCall& part, const base::Result<base::ByteView>& results) {
  RoutedCall& routed = *part.of;
  if (ending_ || !results.has_value()) {
    return false;
  }
  if (codec::is_sole_failure(*results, codec::Failure::several_shards)) {
    routed.spreads = true;
    routed.runs_alone = true;
  } else if (codec::is_sole_failure(*results, codec::Failure::claimed)) {
    note_refusal(part, codec::read_refusal(*results).value_or(codec::Refusal()));
  } else {
    return routed.call->read_only && waiting_ + holding_up_ > 0 && has_passed_another(routed);
  }
  ++context_.counters.turned_away;
  part.branch->order.is_spent = true;
  window_ = kWindowAfterRefusal;
  return true;
}

void ShardedSession::note_refusal(ShardCall& part, const codec::Refusal& refusal) {
  RoutedCall& routed = *part.of;
  ShardEntry& entry = *part.branch->entry;
  entry.refusals = std::max(entry.refusals, refusal.refusals);
  if (refusal.is_of_follower) {
    return;
  }
  ++routed.claims_met;
  // A walk has no keys to queue for. It waits for what was staged before it came, and no longer.
  if (!routed.walks) {
    routed.runs_alone = routed.claims_met > kPlainTries;
  } else if (routed.call->read_only && routed.scattered == nullptr &&
             (!routed.horizon.has_value() || routed.horizon->map_number != routed.map_number)) {
    routed.horizon = {.map_number = routed.map_number, .version = refusal.version};
  }
}

// Of a read: it is done again behind what it should have seen.
bool ShardedSession::has_passed_another(const RoutedCall& routed) const {
  for (const RoutedCall* call = routed.earlier; call != nullptr; call = call->earlier) {
    if (call->was_turned_away && call->shard == routed.shard && (call->keys & routed.keys) != 0) {
      return true;
    }
  }
  return false;
}

void ShardedSession::turn_back(RoutedCall& routed) {
  routed.returned = true;
  routed.retry_at = context_.executor.now();
  if (routed.claims_met > 0 && !routed.runs_alone) {
    routed.retry_at =
        routed.retry_at +
        kClaimedPause * (std::int64_t{1} << std::min(routed.claims_met - 1, kClaimedDoublingsMax));
  }
  wait(routed);
}

bool ShardedSession::is_held_back(const RoutedCall& routed) const {
  if (routed.runs_alone) {
    return first_ != &routed && (walk_ == nullptr || (walk_->earlier & routed.keys) != 0);
  }
  if (window_ == kWindowOpen) {
    return false;
  }
  const auto place = std::ranges::lower_bound(
      branches_, routed.shard, {}, [](const std::unique_ptr<Branch>& each) { return each->shard; });
  return place != branches_.end() && (*place)->shard == routed.shard &&
         ((*place)->order.is_spent || (*place)->calls >= window_);
}

void ShardedSession::run_alone(RoutedCall& routed) {
  routed.sent = true;
  ++holding_up_;
  if (walk_ != nullptr) {
    walk_->blocked |= routed.keys;
  }
  routed.run = services_.transactions.make_command_transaction(
      routed, [this, &routed](const Answer& answer) {
        routed.sent = false;
        --holding_up_;
        finish(routed, view_of(answer));
      });
  routed.run->start();
}

}  // namespace ostraka::router
