#include "router/sharded/shard_pipelines.h"

#include "codec/command/operation.h"
#include "codec/txn/transaction.h"

#include <algorithm>
#include <utility>

namespace ostraka::router {
namespace {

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
base::Buffer ShardPipelines::keep_order(Branch& branch, const RoutedCall& routed,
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

Branch& ShardPipelines::branch_to(model::ShardId shard) {
  const auto place = std::ranges::lower_bound(
      branches_, shard, {}, [](const std::unique_ptr<Branch>& each) { return each->shard; });
  if (place != branches_.end() && (*place)->shard == shard) {
    return **place;
  }
  return **branches_.insert(place, context_.routers.take_branch(shard));
}

void ShardPipelines::release(Branch& branch) {
  --branch.calls;
  if (branch.calls > 0 || is_closing_) {
    return;
  }
  const auto place = std::ranges::lower_bound(
      branches_, branch.shard, {}, [](const std::unique_ptr<Branch>& each) { return each->shard; });
  std::unique_ptr<Branch> idle = std::move(*place);
  branches_.erase(place);
  context_.routers.give_back(std::move(idle));
}

void ShardPipelines::close() {
  is_closing_ = true;
  for (const std::unique_ptr<Branch>& branch : branches_) {
    branch->session.reset();  // ends what was sent there
  }
  for (std::unique_ptr<Branch>& branch : branches_) {
    context_.routers.give_back(std::move(branch));
  }
}

bool ShardPipelines::is_full(model::ShardId shard) const {
  if (window_ == kWindowOpen) {
    return false;
  }
  const auto place = std::ranges::lower_bound(
      branches_, shard, {}, [](const std::unique_ptr<Branch>& each) { return each->shard; });
  return place != branches_.end() && (*place)->shard == shard &&
         ((*place)->order.is_spent || (*place)->calls >= window_);
}

void ShardPipelines::on_refusal(Branch& branch) {
  branch.order.is_spent = true;
  window_ = kWindowAfterRefusal;
}

}  // namespace ostraka::router
