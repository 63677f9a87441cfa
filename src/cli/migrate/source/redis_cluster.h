// Discovers the servers that hold a source's keys: a single server, or all masters of its Redis
// Cluster.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "cli/client/redis_server.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::migrate {

struct ClusterMaster {
  std::string id;
  std::string address;   // the host is empty if the node does not know its own
  std::string hostname;  // empty if it announces none
  bool is_asked_node = false;
  bool has_failed = false;
  bool is_migrating = false;  // a node reports this only about itself
  std::vector<std::pair<std::uint64_t, std::uint64_t>> slots;  // first and last of each range
};

// The masters that have or import slots, ordered by id, from a reply to CLUSTER NODES.
[[nodiscard]] base::Result<std::vector<ClusterMaster>> parse_cluster_nodes(std::string_view reply);

struct SourceTopology {
  std::vector<client::RedisServer> servers;  // with the credentials of the seed
  // Which master has which slots. Empty for a single server.
  std::string slot_map;
};

// Errors: those of the connection; invalid_argument if a slot is unassigned, is being migrated or
// belongs to a failed master, because the import would then miss keys.
[[nodiscard]] base::Result<SourceTopology> discover_topology(const client::RedisServer& seed);

// Fails if the slot map differs from `before`: a key that moved between the dumps of two masters
// may be in neither dump.
[[nodiscard]] base::Status confirm_topology(const client::RedisServer& seed,
                                            const SourceTopology& before);

}  // namespace ostraka::migrate
