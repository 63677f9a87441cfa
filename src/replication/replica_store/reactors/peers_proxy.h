// The other nodes, as the replicas of another reactor see them. Their messages leave through the
// main reactor, so they share its packets and pass the node's promises
// (replication/replica/quiescence). A message that cannot be sent there is lost, as any message may
// be.
//
// Threads: the replicas' reactor, except has_probed(). Bounds: 128 probes for each node.
#pragma once

#include "replication/replica/listener.h"
#include "replication/replica_store/reactors/reactor_link.h"

#include <cstdint>
#include <deque>
#include <map>
#include <span>

namespace ostraka::store {

class PeersProxy final : public replica::Peers {
 public:
  explicit PeersProxy(ReactorLink& link) : link_(link) {}

  bool send(model::ShardId shard, const protocol::Message& message,
            std::span<const base::Buffer> payloads) override;
  bool send_read_index_request(model::ShardId shard, model::NodeId to,
                               base::ByteView body) override;
  bool send_read_index_reply(model::ShardId shard, model::NodeId to, base::ByteView body) override;

  // Whether this reactor has recently sent a request with this ticket through the meta shard.
  [[nodiscard]] bool has_probed(model::NodeId node, std::uint64_t ticket) const;

 private:
  void note_probe(model::NodeId node, base::ByteView body);

  ReactorLink& link_;
  std::map<model::NodeId, std::deque<std::uint64_t>> probes_;  // of the main reactor
};

}  // namespace ostraka::store
