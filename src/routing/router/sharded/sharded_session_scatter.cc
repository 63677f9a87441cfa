// ShardedSession: calls that are scattered over several shards (scatter.h).
#include "routing/router/sharded/sharded_session.h"

#include <utility>

namespace ostraka::router {

base::Status ShardedSession::scatter(RoutedCall& routed) {
  if (routed.scattered != nullptr) {
    return {};  // continues with the unanswered operations
  }
  OSTRAKA_ASSIGN(std::unique_ptr<Scatter> scatter,
                 make_scatter(routed.call->command.view(), routed.call->read_only));
  routed.scattered = std::make_unique<Scattered>();
  routed.scattered->scatter = std::move(scatter);
  return {};
}

void ShardedSession::send_requests(RoutedCall& routed) {
  Scattered& scattered = *routed.scattered;
  base::Result<std::vector<ShardSubrequest>> pieces =
      scattered.scatter->next_requests(context_.map(), context_.finder);
  if (!pieces.has_value()) {
    fail(routed, pieces.error());
    return;
  }
  if (pieces->empty()) {
    finish(routed, base::ByteView(scattered.scatter->results()));
    return;
  }
  scattered.calls.clear();
  scattered.open = pieces->size();
  routed.sent = true;
  // If a shard is smaller than the map says, the flush is repeated and may hit keys that moved in
  // from a neighbour. No later write of this connection may have been applied by then.
  if (!routed.call->read_only) {
    block_later_calls(routed);
  }
  // The last answer may arrive synchronously and end the call, which must not be used afterwards.
  for (ShardSubrequest& piece : *pieces) {
    ShardCall& part = scattered.calls.emplace_back();
    part.of = &routed;
    part.piece = std::move(piece);
    ask(part, part.piece.shard, base::Buffer::take(std::move(part.piece.command)));
  }
}

void ShardedSession::block_later_calls(RoutedCall& routed) {
  blocking_calls_ += routed.scattered->blocks_later_calls ? 0 : 1;
  routed.scattered->blocks_later_calls = true;
  if (scan_ != nullptr) {
    scan_->blocked |= routed.keys;
  }
}

void ShardedSession::on_part_result(ShardCall& part, const base::Result<base::ByteView>& results,
                                    bool needs_retry) {
  RoutedCall& routed = *part.of;
  Scattered& scattered = *routed.scattered;
  base::Status status;
  if (needs_retry) {
    scattered.returned = true;
    block_later_calls(routed);
  } else if (!results.has_value()) {
    status = std::unexpected(results.error());
  } else {
    status = scattered.scatter->take(part.piece, *results);
    scattered.answer_bytes += results->size();
    context_.load.bytes += results->size();
    if (context_.load.bytes > context_.options.node_bytes_max && context_.load.calls > 1) {
      status = base::fail(base::ErrorCode::busy, "answers of several shards wait for each other");
    }
  }
  if (!status.has_value() && !scattered.error.has_value()) {
    scattered.error = status.error();
  }
  --scattered.open;
  if (scattered.open == 0) {
    routed.sent = false;
    end_round(routed);
  }
}

void ShardedSession::end_round(RoutedCall& routed) {
  Scattered& scattered = *routed.scattered;
  const bool returned = std::exchange(scattered.returned, false);
  blocking_calls_ -= std::exchange(scattered.blocks_later_calls, false) ? 1 : 0;
  if (scattered.error.has_value()) {
    end(routed, *scattered.error);
    return;
  }
  if (returned) {
    requeue(routed);
    return;
  }
  const base::Result<std::vector<ShardSubrequest>> left =
      scattered.scatter->next_requests(context_.map(), context_.finder);
  if (!left.has_value()) {
    fail(routed, left.error());
  } else if (left->empty()) {
    finish(routed, base::ByteView(scattered.scatter->results()));
  } else {
    wait(routed);  // next turn: synchronous answers from many shards would recurse
  }
}

void ShardedSession::end(RoutedCall& routed, const base::Error& error) {
  const bool partly = routed.scattered != nullptr && routed.scattered->scatter->is_partly_done();
  if (partly && base::certainty_of(error.code) == base::Certainty::definite) {
    finish(routed, base::fail(base::ErrorCode::unknown_outcome,
                              "done in some shards: " + error.to_string()));
    return;
  }
  finish(routed, std::unexpected(error));
}

}  // namespace ostraka::router
