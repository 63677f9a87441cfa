// The load and disk report that a node sends to the controller, as a second body type of the
// shard_report frame. Format: docs/formats/shard_report.md.
//
// Threads: values. Decoding errors: malformed.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::cluster {

struct NodeReport {
  std::uint64_t cpu = 0;        // thousandths of one core
  std::uint64_t memory = 0;     // resident bytes
  std::uint64_t disk_used = 0;  // by this node
  std::uint64_t disk_free = 0;  // both 0: unknown
  std::uint64_t sent = 0;       // bytes per second to other nodes
  std::uint64_t reads = 0;      // per second, served by its replicas
  std::uint64_t writes = 0;     // per second, to the shards that it leads
  // For shards that it leads: the key, or inseparable group of keys, with most of the load.
  std::map<model::ShardId, std::string> hot_keys = {};
  // Shards whose replica has a log and no state. The node keeps them closed.
  std::vector<model::ShardId> stateless = {};
  // The members to which it has no connection. None: not reported, as below cluster version 5.
  std::optional<std::vector<model::NodeId>> unreachable = {};
  friend bool operator==(const NodeReport&, const NodeReport&) = default;
};

[[nodiscard]] bool is_node_report(base::ByteView body);
[[nodiscard]] std::string encode(const NodeReport& report);
[[nodiscard]] base::Result<NodeReport> decode_node_report(base::ByteView body);

}  // namespace ostraka::cluster
