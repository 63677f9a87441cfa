#include "cluster/rpc/log_progress.h"

#include <utility>

namespace ostraka::cluster {

std::string log_progress_request(model::ShardId shard) {
  std::string request;
  base::Writer(request).u64(shard.value());
  return request;
}

base::Result<std::string> log_progress_reply(store::Store& store, base::ByteView request) {
  base::Reader in(request);
  const replica::Replica* const replica = store.find(model::ShardId(in.u64()));
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "request for the progress of a log");
  }
  if (replica == nullptr || !replica->leads()) {
    return base::fail(base::ErrorCode::not_leader);
  }
  const protocol::ProtocolStatus status = replica->status().protocol;  // also valid when quiesced
  std::string reply;
  base::Writer writer(reply);
  writer.u64(status.term.value());
  writer.u64(status.last_index.value());
  for (const protocol::PeerStatus& peer : status.peers) {
    if (peer.id != status.leader) {
      writer.u64(peer.match.value());
    }
  }
  return reply;
}

std::optional<LogProgress> decode_log_progress(base::ByteView reply) {
  base::Reader in(reply);
  LogProgress progress;
  progress.term = model::Term(in.u64());
  progress.last = model::LogIndex(in.u64());
  while (in.ok() && in.remaining() > 0) {
    progress.followers.emplace_back(in.u64());
  }
  return in.finished() ? std::optional(std::move(progress)) : std::nullopt;
}

}  // namespace ostraka::cluster
