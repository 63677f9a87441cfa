// What a node tells the controller about itself: another body of the frame shard_report.
// Format: docs/formats/shard_report.md.
//
// Threads: values. Errors of decoding: malformed.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::cluster {

struct NodeReport {
  std::uint64_t cpu = 0;        // thousandths of one core
  std::uint64_t memory = 0;     // bytes that are resident
  std::uint64_t disk_used = 0;  // by this node
  std::uint64_t disk_free = 0;  // both 0: unknown
  std::uint64_t sent = 0;       // bytes a second, to other nodes
  std::uint64_t reads = 0;      // a second, that its copies answer
  std::uint64_t writes = 0;     // a second, into the shards that it leads
  // Of shards that it leads: the key, or the keys that no cut parts, with most of the load.
  std::map<model::ShardId, std::string> hot_keys = {};
  // Shards whose replica has a log and no state. The node keeps them closed.
  std::vector<model::ShardId> stateless = {};
  friend bool operator==(const NodeReport&, const NodeReport&) = default;
};

[[nodiscard]] bool is_node_report(base::ByteView body);
[[nodiscard]] std::string encode(const NodeReport& report);
[[nodiscard]] base::Result<NodeReport> decode_node_report(base::ByteView body);

}  // namespace ostraka::cluster
