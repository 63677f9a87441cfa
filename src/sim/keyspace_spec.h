// A keyspace as a scenario describes it. Threads: values.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace ostraka::sim {

// A keyspace that is created before the workloads and faults start.
struct KeyspaceSpec {
  std::string name;
  std::uint32_t database = 0;
  std::string partition;                          // range, slots, ring (leaderless) or etcd
  std::map<std::string, std::string> parameters;  // options of `ostraka keyspace create`
};

// The request body that creates the keyspace.
[[nodiscard]] std::string definition_of(const KeyspaceSpec& spec);

// The voters of each shard, including the log-only ones.
[[nodiscard]] std::uint32_t voter_count_of(const KeyspaceSpec& spec);
[[nodiscard]] std::uint32_t log_only_count_of(const KeyspaceSpec& spec);

}  // namespace ostraka::sim
