#include "replication/replica/log/log_retention.h"

#include "base/planted_bug.h"

#include <algorithm>
#include <string>

namespace ostraka::replica {

void LogRetention::set_stored_checkpoint(model::LogIndex index, model::Epoch epoch) {
  if (index > checkpoint_) {
    checkpoint_ = index;
    checkpoint_epoch_ = epoch;
  }
}

model::LogIndex LogRetention::log_start() const {
  return env_.protocol.status().first_index.prev();
}

StoredElsewhere LogRetention::stored_elsewhere() const {
  const protocol::ProtocolStatus status = env_.protocol.status();
  std::optional<model::LogIndex> by_all;
  std::optional<model::LogIndex> by_responding;
  for (const protocol::PeerStatus& peer : status.peers) {
    if (peer.learner || env_.protocol.configuration().is_log_only(peer.id)) {
      continue;
    }
    // An unfit replica may have no usable state to apply its entries to.
    const model::LogIndex stored = peer.unfit ? model::LogIndex() : peer.match;
    by_all = std::min(by_all.value_or(stored), stored);
    if (peer.recently_active && !peer.needs_snapshot && !peer.unfit) {
      by_responding = std::min(by_responding.value_or(stored), stored);
    }
  }
  return {.by_all = by_all.value_or(model::LogIndex()),
          .by_responding = by_responding.value_or(model::LogIndex()),
          .checkpoint = checkpoint_,
          .checkpoint_epoch = checkpoint_epoch_};
}

void LogRetention::on_request(model::NodeId from, const ReadIndexRequest& request) {
  if (env_.protocol.status().role != protocol::Role::leader) {
    return;
  }
  const model::Configuration& members = env_.protocol.configuration();
  peers_[from] = {.start = request.last, .has_gap = request.has_gap};
  std::erase_if(peers_, [&members](const auto& each) { return !members.is_log_only(each.first); });
  ReadIndexReply reply;
  reply.kind = ReadIndexKind::retention;
  reply.ticket = request.ticket;
  reply.ok = !env_.state_machine.is_log_only() && !members.is_log_only(env_.self) &&
             members.is_log_only(from);
  reply.stored = stored_elsewhere();
  std::string frame;
  encode(reply, frame);
  static_cast<void>(env_.peers.send_read_index_reply(env_.shard, from, frame));
}

bool LogRetention::has_gap(model::NodeId node) const {
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.has_gap &&
         env_.protocol.configuration().is_log_only(node);
}

bool LogRetention::may_vote(model::NodeId node) const {
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.start <= stored_elsewhere().by_responding;
}

void LogRetention::ask() {
  const protocol::ProtocolStatus status = env_.protocol.status();
  const bool is_log_only = env_.state_machine.is_log_only();
  const model::LogIndex limit = discard_limit(/*is_full=*/false);
  ReadIndexRequest request;
  request.kind = ReadIndexKind::retention;
  request.last = log_start();
  request.has_gap = is_log_only && request.last > limit;
  const bool is_known = asked_.has_value() && answered_in_ == status.term &&
                        asked_->last == request.last && asked_->has_gap == request.has_gap;
  if (status.leader.is_none() || status.leader == env_.self ||
      (is_known && is_log_only && limit >= env_.state_machine.applied())) {
    return;
  }
  request.ticket = asked_.has_value() ? asked_->ticket + 1 : 1;
  asked_ = request;
  answered_in_ = {};
  confirmed_.reset();
  std::string frame;
  encode(request, frame);
  static_cast<void>(env_.peers.send_read_index_request(env_.shard, status.leader, frame));
}

void LogRetention::on_reply(model::NodeId from, const ReadIndexReply& reply) {
  known_.by_all = std::max(known_.by_all, reply.stored.by_all);
  known_.by_responding = std::max(known_.by_responding, reply.stored.by_responding);
  known_.checkpoint = std::max(known_.checkpoint, reply.stored.checkpoint);
  const protocol::ProtocolStatus status = env_.protocol.status();
  if (from == status.leader && asked_.has_value() && reply.ticket == asked_->ticket) {
    answered_in_ = status.term;
    confirmed_ = reply.ok ? std::optional(reply.stored) : std::nullopt;
  }
}

model::LogIndex LogRetention::discard_limit(bool is_full) const {
  if (env_.protocol.configuration().has_log_only_majority() &&
      !base::planted(base::PlantedBug::replica_discards_past_checkpoint)) {
    return known_.checkpoint;
  }
  return is_full ? std::max(known_.by_all, known_.by_responding) : known_.by_all;
}

bool LogRetention::may_drop_data() const {
  const model::Configuration& members = env_.protocol.configuration();
  const std::optional<model::ShardBounds>& bounds = env_.state_machine.bounds();
  if (!confirmed_.has_value() || answered_in_ != env_.protocol.status().term ||
      !bounds.has_value() || env_.state_machine.freeze().has_value() ||
      !members.is_log_only(env_.self) || env_.state_machine.configuration() == nullptr ||
      members != *env_.state_machine.configuration()) {
    return false;
  }
  if (!members.has_log_only_majority()) {
    return log_start() <= confirmed_->by_all && !confirmed_->by_all.is_none();
  }
  // A replay from an older checkpoint would repeat a split or merge.
  return confirmed_->checkpoint_epoch == bounds->epoch && log_start() <= confirmed_->checkpoint &&
         !confirmed_->checkpoint.is_none();
}

}  // namespace ostraka::replica
