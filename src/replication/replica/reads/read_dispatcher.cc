#include "replication/replica/reads/read_dispatcher.h"

#include "codec/command/prefetch.h"
#include "codec/command/script_stop.h"
#include "replication/replica/clock/clock_fence.h"
#include "replication/replica/quiescence/node_leases.h"
#include "replication/replica/quiescence/node_promises.h"

#include <optional>
#include <string>

namespace ostraka::replica {

void ReadDispatcher::read(Read& read) const {
  if (env_.state.stopped) {
    read.complete(base::fail(base::ErrorCode::shutting_down));
    return;
  }
  if (const std::optional<base::Error>& error = env_.state.error; error.has_value()) {
    read.complete(base::fail(error->code));
    return;
  }
  if (env_.apply_loop.held() || env_.health.is_log_only()) [[unlikely]] {  // diverged, or no keys
    const bool knows_other = !env_.state.leads() && !env_.state.leader().is_none();
    read.complete(
        base::fail(knows_other ? base::ErrorCode::not_leader : base::ErrorCode::no_leader));
    return;
  }
  if (codec::prefetched_write(read.command.view()).has_value() && env_.state.leads()) [[unlikely]] {
    env_.reads.prefetch(read);
    return;
  }
  if (codec::is_only(read.command.view(), codec::OpCode::change_log_status) && env_.state.leads())
      [[unlikely]] {
    env_.quiescence.count_poll();
  }
  if (env_.quiescence.is_quiesced() && read.kind != ReadKind::stale) {
    // A pipeline of reads arrives as one command.
    const std::uint32_t operations = codec::CommandReader(read.command.view()).operation_count();
    if (codec::is_script_stop(read.command.view()) ||
        !env_.quiescence.admit_quiesced_read(operations)) {
      env_.quiescence.wake({});
    } else if (env_.state.leads()) {
      env_.reads.quiesced(read);
      return;
    }
  }
  // A damaged replica serves no reads while other replicas have intact data.
  if (env_.health.is_damaged() && read.kind != ReadKind::linearizable && !env_.state.leads() &&
      !env_.state.leader().is_none()) {
    read.complete(base::fail(base::ErrorCode::not_leader));
    return;
  }
  switch (read.kind) {
    case ReadKind::linearizable:
      if (codec::is_script_stop(read.command.view()) && env_.state.leads()) [[unlikely]] {
        env_.proposal_queue.stop_script(read);
      } else {
        env_.reads.linearizable(read);
      }
      return;
    case ReadKind::stale:
      env_.reads.local(read);
      return;
    case ReadKind::bounded_staleness:
      if (env_.state.leads()) {
        env_.reads.linearizable(read);
      } else {
        env_.stale_reads.read(read);
      }
      return;
  }
}

void ReadDispatcher::on_request(model::NodeId from, base::ByteView body) const {
  const base::Result<ReadIndexRequest> request = decode_read_index_request(body);
  if (!request.has_value() || request->kind == ReadIndexKind::term || !env_.state.is_running()) {
    return;
  }
  if (request->kind == ReadIndexKind::commit_index) {
    if (env_.quiescence.is_quiesced() && env_.state.leads() &&
        env_.quiescence.admit_quiesced_read(1)) {
      env_.reads.remote_quiesced(from, request->ticket);
      return;
    }
    env_.quiescence.count_read_index_request();
    env_.quiescence.wake(from);
    env_.reads.remote(from, request->ticket);
    return;
  }
  if (request->kind == ReadIndexKind::retention) {
    env_.retention.on_request(from, *request);
    return;
  }
  if (request->kind == ReadIndexKind::quiesce) {
    env_.quiescence.on_offer(from, *request);
    return;
  }
  if (request->kind == ReadIndexKind::promise || request->kind == ReadIndexKind::woken) {
    on_promise_request(from, *request);
    return;
  }
  ReadIndexReply reply;
  reply.kind = request->kind;
  reply.ticket = request->ticket;
  reply.ok = true;
  if (request->kind == ReadIndexKind::clock) {
    reply.wall = env_.executor.wall_now();
  } else {
    reply.clock = env_.executor.now();
  }
  std::string frame;
  encode(reply, frame);
  static_cast<void>(env_.peers.send_read_index_reply(env_.shard, from, frame));
}

void ReadDispatcher::on_reply(model::NodeId from, base::ByteView body) const {
  const base::Result<ReadIndexReply> reply = decode_read_index_reply(body);
  if (!reply.has_value() || env_.state.stopped) {
    return;
  }
  if (reply->kind == ReadIndexKind::commit_index) {
    env_.stale_reads.on_reply(*reply);
  } else if (reply->kind == ReadIndexKind::term) {
    env_.reads.on_term_reply(from, *reply);
  } else if (reply->kind == ReadIndexKind::clock && env_.fence != nullptr &&
             ClockFence::is_own(reply->ticket)) {
    env_.fence->on_clock(from, reply->ticket, reply->wall);
  } else if (reply->kind == ReadIndexKind::clock) {
    env_.work.on_clock_reply(from, *reply);
  } else if (reply->kind == ReadIndexKind::retention) {
    env_.retention.on_reply(from, *reply);
  } else if (reply->kind == ReadIndexKind::quiesce) {
    env_.quiescence.on_reply(from, *reply);
  } else if (reply->kind == ReadIndexKind::monotonic_clock) {
    env_.peer_clocks.on_reply(from, *reply);
  } else if (reply->kind == ReadIndexKind::promise && env_.leases != nullptr) {
    env_.leases->on_promise(from, reply->ticket, reply->generation);
  }
}

void ReadDispatcher::on_promise_request(model::NodeId from, const ReadIndexRequest& request) const {
  if (env_.promises == nullptr) {
    return;
  }
  if (request.kind == ReadIndexKind::woken) {
    env_.promises->release(env_.shard, from, request.ticket);
    return;
  }
  ReadIndexReply reply;
  reply.kind = ReadIndexKind::promise;
  reply.ticket = request.ticket;
  reply.ok = true;
  reply.generation = env_.promises->promise(from);
  std::string frame;
  encode(reply, frame);
  static_cast<void>(env_.peers.send_read_index_reply(env_.shard, from, frame));
}

}  // namespace ostraka::replica
