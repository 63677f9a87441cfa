#include "replication/replica_store/reactors/peers_proxy.h"

#include "model/shard.h"
#include "replication/replica/reads/read_index_frame.h"

#include <algorithm>
#include <vector>

namespace ostraka::store {
namespace {

// More than a second of probes. A later reply is ignored, like a lost one.
constexpr std::size_t kProbesKept = 128;

}  // namespace

bool PeersProxy::send(model::ShardId shard, const protocol::Message& message,
                      std::span<const base::Buffer> payloads) {
  link_.to_store.send([&peers = link_.node.peers, shard, message,
                       kept = std::vector<base::Buffer>(payloads.begin(), payloads.end())] {
    peers.send(shard, message, kept);
  });
  return true;
}

bool PeersProxy::send_read_index_request(model::ShardId shard, model::NodeId to,
                                         base::ByteView body) {
  link_.to_store.send(body, [this, shard, to](ReactorLink& link, const base::Buffer& bytes) {
    if (shard == model::kMetaShard) {
      note_probe(to, bytes.view());
    }
    link.node.peers.send_read_index_request(shard, to, bytes.view());
  });
  return true;
}

bool PeersProxy::send_read_index_reply(model::ShardId shard, model::NodeId to,
                                       base::ByteView body) {
  link_.to_store.send(body, [shard, to](ReactorLink& link, const base::Buffer& bytes) {
    link.node.peers.send_read_index_reply(shard, to, bytes.view());
  });
  return true;
}

void PeersProxy::note_probe(model::NodeId node, base::ByteView body) {
  const std::uint64_t ticket = replica::decode_read_index_request(body).value().ticket;
  std::deque<std::uint64_t>& tickets = probes_[node];
  if (tickets.size() == kProbesKept) {
    tickets.pop_back();
  }
  tickets.push_front(ticket);
  if (replica::ClockFence::is_own(ticket)) {
    // The node's status shows the main reactor's fence, which probes only once it is used.
    static_cast<void>(link_.node.fence.wall());
  }
}

bool PeersProxy::has_probed(model::NodeId node, std::uint64_t ticket) const {
  const auto found = probes_.find(node);
  return found != probes_.end() && std::ranges::find(found->second, ticket) != found->second.end();
}

}  // namespace ostraka::store
