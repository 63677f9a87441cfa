// What the etcd services need to know about the node that runs them.
//
// Every method answers from memory. Threads: one reactor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::gateway::etcd_api {

// A node as etcd clients see it.
struct MemberView {
  std::uint64_t id = 0;  // never 0
  std::string name = {};
  std::vector<std::string> peer_urls = {};
  std::vector<std::string> client_urls = {};  // of this keyspace
};

// The keyspace's shard as this node knows it. Unknown numbers are 0.
struct ShardView {
  std::uint64_t leader = 0;  // a member ID
  std::uint64_t size_bytes = 0;
  std::uint64_t commit_index = 0;
  std::uint64_t applied_index = 0;
  bool is_disk_full = false;  // this node refuses writes for lack of space
};

class Host {
 public:
  Host() = default;
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;
  virtual ~Host() = default;

  // Both are constant and never 0.
  [[nodiscard]] virtual std::uint64_t cluster_id() const = 0;
  [[nodiscard]] virtual std::uint64_t member_id() const = 0;
  // The nodes that serve the keyspace to clients, and its leader even if it does not.
  [[nodiscard]] virtual std::vector<MemberView> members() = 0;
  [[nodiscard]] virtual ShardView shard() = 0;
  // False only if this node knows that the shard has no reachable leader. A quiescent shard has a
  // leader. Called for each call with the metadata `hasleader`, so it must be cheap.
  [[nodiscard]] virtual bool has_leader() = 0;
  // For lease IDs, which must differ between nodes and between starts.
  [[nodiscard]] virtual std::string random_bytes(std::size_t count) = 0;
  // The node's metrics in the Prometheus text format.
  [[nodiscard]] virtual std::string metrics_text() = 0;
};

}  // namespace ostraka::gateway::etcd_api
