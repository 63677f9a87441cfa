#include "routing/router/sharded/shard_pipelines.h"

#include "codec/command/operation.h"
#include "codec/txn/read_steps.h"
#include "codec/txn/transaction.h"

#include <algorithm>
#include <utility>

namespace ostraka::router {
namespace {

// The window after a refusal. It is small because calls after a refused call are sent in vain.
constexpr std::size_t kWindowAfterConflict = 16;

base::Buffer as_follower(base::ByteView command, std::uint64_t refusals) {
  const codec::FollowsStep step{.keyspace = codec::first_keyspace(command),
                                .known_refusals = refusals};
  if (!codec::is_only(command, codec::OpCode::run_script)) {
    return base::Buffer::take(codec::with_first(step.encode(), command));
  }
  codec::Operation script;
  static_cast<void>(codec::CommandReader(command).next(script));  // routing has parsed it
  step.embed_in_script(script);
  return base::Buffer::take(codec::command_of({&script, 1}));
}

}  // namespace

// A lock may come and go between two calls in flight on one key. If the first is refused, the
// second must be refused too, so it carries the shard's refusal count from before either was sent.
base::Buffer ShardPipelines::keep_order(ShardChannel& shard_channel, const RoutedCall& routed,
                                        base::Buffer command) {
  const bool reads = routed.call->read_only;
  if (shard_channel.calls == 0) {
    shard_channel.order = {.refusals = shard_channel.entry->refusals};
  }
  ShardChannelOrder& order = shard_channel.order;
  // The order of two reads matters only if both may go through the log, which requires a write.
  const bool follows =
      (!reads || order.written != 0) && (routed.keys & (order.written | order.read)) != 0;
  (reads ? order.read : order.written) |= routed.keys;
  if (routed.horizon.has_value() && routed.horizon->map_generation == context_.map_generation()) {
    const codec::ScanHorizonStep step{.keyspace = codec::first_keyspace(command.view()),
                                      .version = routed.horizon->version};
    command = base::Buffer::take(codec::with_first(step.encode(), command.view()));
  }
  return follows && services_.has_transactions() ? as_follower(command.view(), order.refusals)
                                                 : std::move(command);
}

ShardChannel& ShardPipelines::shard_channel_to(model::ShardId shard) {
  const auto place = std::ranges::lower_bound(
      shard_channels_, shard, {},
      [](const std::unique_ptr<ShardChannel>& each) { return each->shard; });
  if (place != shard_channels_.end() && (*place)->shard == shard) {
    return **place;
  }
  return **shard_channels_.insert(place, context_.routers.take_shard_channel(shard));
}

void ShardPipelines::release(ShardChannel& shard_channel) {
  --shard_channel.calls;
  if (shard_channel.calls > 0 || is_closing_) {
    return;
  }
  const auto place = std::ranges::lower_bound(
      shard_channels_, shard_channel.shard, {},
      [](const std::unique_ptr<ShardChannel>& each) { return each->shard; });
  std::unique_ptr<ShardChannel> idle = std::move(*place);
  shard_channels_.erase(place);
  context_.routers.give_back(std::move(idle));
}

void ShardPipelines::close() {
  is_closing_ = true;
  for (const std::unique_ptr<ShardChannel>& shard_channel : shard_channels_) {
    shard_channel->session.reset();  // cancels the calls in flight
  }
  for (std::unique_ptr<ShardChannel>& shard_channel : shard_channels_) {
    context_.routers.give_back(std::move(shard_channel));
  }
}

bool ShardPipelines::is_full(model::ShardId shard) const {
  if (window_ == kWindowOpen) {
    return false;
  }
  const auto place = std::ranges::lower_bound(
      shard_channels_, shard, {},
      [](const std::unique_ptr<ShardChannel>& each) { return each->shard; });
  return place != shard_channels_.end() && (*place)->shard == shard &&
         ((*place)->order.has_conflict || (*place)->calls >= window_);
}

void ShardPipelines::on_refusal(ShardChannel& shard_channel) {
  shard_channel.order.has_conflict = true;
  window_ = kWindowAfterConflict;
}

}  // namespace ostraka::router
