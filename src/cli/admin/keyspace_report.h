// Prints the settings of a keyspace as text.
#pragma once

#include <nlohmann/json.hpp>

#include <string>

namespace ostraka::cli {

// The retention as "1h" or "off". `keyspace` is the server's JSON description.
[[nodiscard]] std::string history_cell(const nlohmann::ordered_json& keyspace);
// Prints one line: the retention, the start of the history, and whether all shards have it.
void print_history(const nlohmann::ordered_json& keyspace);
// The same for the change stream, if the description mentions one.
void print_change_stream(const nlohmann::ordered_json& keyspace);
// Prints one line if the keyspace has a commit wait.
void print_commit_wait(const nlohmann::ordered_json& keyspace);
// Prints one line for an etcd keyspace.
void print_compaction(const nlohmann::ordered_json& keyspace);
// Prints one line if the server's description of a keyspace mentions a size limit.
void print_size_limit(const nlohmann::ordered_json& keyspace);
void print_limits(const nlohmann::ordered_json& keyspace);
// Prints nothing for a keyspace without replicas by zone.
void print_zones(const nlohmann::ordered_json& keyspace);

// "consensus", "primary-backup (protection)", "leaderless (R=2 W=2, siblings)"
[[nodiscard]] std::string replication_cell(const nlohmann::ordered_json& keyspace);

// Prints nothing if the server reports no guarantees.
void print_guarantees(const nlohmann::ordered_json& keyspace);

}  // namespace ostraka::cli
