#include "node/internal/log_progress.h"

#include "node/internal/node_context.h"

#include <utility>

namespace ostraka::node {
namespace {

constexpr std::size_t kProgressRequestsMax = 64;

}  // namespace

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
  const protocol::ProtocolStatus status = replica->protocol().status();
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

void LogProgressQueries::ask(model::ShardId shard, OnProgress done) {
  if (const auto waiting = next_.find(shard); waiting != next_.end()) {
    waiting->second.push_back(std::move(done));
  } else if (next_.size() >= kProgressRequestsMax) {
    done(std::nullopt);
  } else {
    std::vector<OnProgress> askers;
    askers.push_back(std::move(done));
    send(shard, std::move(askers));
  }
}

void LogProgressQueries::send(model::ShardId shard, std::vector<OnProgress> askers) {
  const model::ShardRecord* const record = node_.parts.router()->map().shard(shard);
  next_.try_emplace(shard);
  auto on_reply = [this, alive = node_.alive(), shard,
                   all = std::move(askers)](const base::Result<std::string>& reply) mutable {
    if (alive.expired()) {
      return;
    }
    std::vector<OnProgress> next = std::move(next_.extract(shard).mapped());
    if (!next.empty()) {
      send(shard, std::move(next));
    }
    const auto progress = reply.has_value() ? decode_log_progress(*reply) : std::nullopt;
    for (OnProgress& done : all) {
      done(progress);
    }
  };
  if (record == nullptr || !record->appointment || !node_.serving) {
    on_reply(base::fail(base::ErrorCode::no_leader));
  } else {
    node_.parts.admin->ask_log_progress(record->appointment->primary, shard, std::move(on_reply));
  }
}

}  // namespace ostraka::node
