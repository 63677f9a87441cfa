// Implements replica::Peers on peer::Transport.
#pragma once

#include "replication/peer/transport.h"
#include "replication/replica/listener.h"

#include <algorithm>
#include <vector>

namespace ostraka::store {

class PeerLink final : public replica::Peers {
 public:
  // `departing` is the sorted list of the replicas that await deletion, and must outlive the link.
  PeerLink(peer::Transport& transport, const std::vector<model::ShardId>& departing)
      : transport_(transport), departing_(departing) {}
  // A departing replica hears no replies, so its campaigns would only disturb the members'
  // election.
  bool send(model::ShardId shard, const protocol::Message& message,
            std::span<const base::Buffer> payloads) override {
    return !std::ranges::binary_search(departing_, shard) &&
           transport_.send(shard, message, payloads);
  }
  bool send_read_index_request(model::ShardId shard, model::NodeId to,
                               base::ByteView body) override {
    return transport_.send_frame(to, peer::Channel::control, peer::FrameType::read_index_request,
                                 shard, body);
  }
  bool send_read_index_reply(model::ShardId shard, model::NodeId to, base::ByteView body) override {
    return transport_.send_frame(to, peer::Channel::control, peer::FrameType::read_index_reply,
                                 shard, body);
  }

 private:
  peer::Transport& transport_;
  const std::vector<model::ShardId>& departing_;
};

}  // namespace ostraka::store
