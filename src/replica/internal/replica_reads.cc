// Reads, and the frames that ask for an index or a clock: which part of the replica gets them.
#include "codec/script_stop.h"
#include "replica/internal/replica_impl.h"
#include "replica/node_leases.h"

#include <string>

namespace ostraka::replica {

void Replica::Impl::on_read_index_request(model::NodeId from, base::ByteView body) {
  const base::Result<ReadIndexRequest> request = decode_read_index_request(body);
  if (!request.has_value() || flags_.stopped || error_.has_value()) {
    return;
  }
  if (request->kind == ReadIndexKind::commit_index) {
    if (flags_.asleep && leads() && sleeps_through_read()) {
      reads_.remote_by_node_leases(from, request->ticket);
      return;
    }
    ++sleep_.questions;
    wake(from);
    reads_.remote(from, request->ticket);
    return;
  }
  if (request->kind == ReadIndexKind::sleep) {
    on_sleep_offer(from, *request);
    return;
  }
  if (request->kind == ReadIndexKind::promise || request->kind == ReadIndexKind::woken) {
    on_frame_of_promises(from, *request);
    return;
  }
  ReadIndexReply reply;
  reply.kind = request->kind;
  reply.ticket = request->ticket;
  reply.ok = true;
  if (request->kind == ReadIndexKind::clock) {
    reply.wall = parts_.executor.wall_now();
  } else {
    reply.clock = parts_.executor.now();
  }
  std::string frame;
  encode(reply, frame);
  static_cast<void>(parts_.peers.send_read_index_reply(parts_.shard, from, frame));
}

void Replica::Impl::on_read_index_reply(model::NodeId from, base::ByteView body) {
  const base::Result<ReadIndexReply> reply = decode_read_index_reply(body);
  if (!reply.has_value() || flags_.stopped) {
    return;
  }
  if (reply->kind == ReadIndexKind::commit_index) {
    stale_reads_.on_reply(*reply);
  } else if (reply->kind == ReadIndexKind::clock && parts_.fence != nullptr &&
             ClockFence::is_own(reply->ticket)) {
    parts_.fence->on_clock(from, reply->ticket, reply->wall);
  } else if (reply->kind == ReadIndexKind::clock) {
    work_.on_clock_reply(from, *reply);
  } else if (reply->kind == ReadIndexKind::sleep) {
    on_sleep_reply(from, *reply);
  } else if (reply->kind == ReadIndexKind::monotonic_clock) {
    peer_clocks_.on_reply(from, *reply);
  } else if (reply->kind == ReadIndexKind::promise && parts_.leases != nullptr) {
    parts_.leases->on_promise(from, reply->ticket, reply->generation);
  }
}

void Replica::Impl::read(Read& read) {
  if (flags_.stopped || error_.has_value()) {
    read.complete(base::fail(flags_.stopped ? base::ErrorCode::shutting_down : error_->code));
    return;
  }
  if (apply_loop_.held()) [[unlikely]] {  // diverged
    const bool knows_other = !leads() && !leader().is_none();
    read.complete(
        base::fail(knows_other ? base::ErrorCode::not_leader : base::ErrorCode::no_leader));
    return;
  }
  if (flags_.asleep && read.kind != ReadKind::stale) {
    if (codec::is_script_stop(read.command.view()) || !sleeps_through_read()) {
      wake({});
    } else if (leads()) {
      reads_.by_node_leases(read);
      return;
    }
  }
  // A copy with damage in it is not read while others have whole ones.
  if (health_.damage.has_value() && read.kind != ReadKind::linearizable && !leads() &&
      !leader().is_none()) {
    read.complete(base::fail(base::ErrorCode::not_leader));
    return;
  }
  switch (read.kind) {
    case ReadKind::linearizable:
      if (codec::is_script_stop(read.command.view()) && leads()) [[unlikely]] {
        intake_.stop_script(read);
      } else {
        reads_.linearizable(read);
      }
      return;
    case ReadKind::stale:
      reads_.local(read);
      return;
    case ReadKind::bounded_staleness:
      if (leads()) {
        reads_.linearizable(read);
      } else {
        stale_reads_.read(read);
      }
      return;
  }
}

}  // namespace ostraka::replica
