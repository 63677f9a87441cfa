// Describes the cluster and one etcd keyspace to the etcd services.
//
// Threads: one reactor. Ownership: the node's context outlives it.
#pragma once

#include "gateway/etcd/host.h"
#include "model/ids.h"
#include "node/lifecycle/node_context.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace ostraka::node {

class KeyspaceHost final : public gateway::etcd_api::Host {
 public:
  struct Parts {
    NodeContext& node;
    std::string name;  // of the keyspace
    std::string url;   // at which clients reach the keyspace on this node
    std::function<std::string()> metrics_text;
  };
  // `keyspace` is none while it does not exist.
  KeyspaceHost(Parts parts, model::KeyspaceId keyspace);

  [[nodiscard]] model::KeyspaceId keyspace() const { return keyspace_; }

  // Keyspace IDs are never reused, so clients can tell a recreated keyspace, whose revisions start
  // again, from its predecessor.
  [[nodiscard]] std::uint64_t cluster_id() const override { return cluster_id_; }
  [[nodiscard]] std::uint64_t member_id() const override { return member_id_; }
  [[nodiscard]] std::vector<gateway::etcd_api::MemberView> members() override;
  [[nodiscard]] gateway::etcd_api::ShardView shard() override;
  [[nodiscard]] bool has_leader() override;
  [[nodiscard]] std::string random_bytes(std::size_t count) override;
  [[nodiscard]] std::string metrics_text() override { return parts_.metrics_text(); }

 private:
  // Unsafe recovery replaces the shard. None if the keyspace was dropped.
  [[nodiscard]] model::ShardId shard_id() const;
  [[nodiscard]] model::NodeId leader() const;
  // Empty if the node does not serve the keyspace.
  [[nodiscard]] std::string url_of(model::NodeId node) const;

  Parts parts_;
  NodeContext& node_;
  model::KeyspaceId keyspace_;
  std::uint64_t cluster_id_;
  std::uint64_t member_id_;
};

}  // namespace ostraka::node
