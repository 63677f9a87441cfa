// `keyspace show` and `keyspace alter`: print the settings of a keyspace, and change them online.
#pragma once

#include "cli/admin/admin_client.h"
#include "cli/admin/cache_flags.h"
#include "cli/admin/replication_flags.h"
#include "cli/admin/zone_flags.h"

#include <CLI/CLI.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::cli {

inline constexpr const char* kReadsHelp =
    "Policy that selects the replica for reads after READONLY: near (the local replica, otherwise "
    "the leader), zone (the local replica, otherwise one in the node's zone), round-robin, "
    "weighted, random, least-connections, weighted-least-connections, "
    "source, latency";

// A JSON string if the key is UTF-8. Otherwise an array of bytes, which a string cannot represent.
[[nodiscard]] nlohmann::ordered_json key_to_json(const std::string& key);
[[nodiscard]] nlohmann::ordered_json keys_to_json(const std::vector<std::string>& keys);

CLI::Option* declare_member_order(CLI::App& app, std::optional<std::string>& order);
void declare_pipeline_order(CLI::App& app, std::optional<std::string>& order);

class KeyspaceChanges {
 public:
  void declare(CLI::App& keyspace);
  [[nodiscard]] bool parsed() const { return show_->parsed() || alter_->parsed(); }
  [[nodiscard]] int run();

 private:
  void declare_alter();
  int alter();

  AdminEndpoint endpoint_;
  std::string name_;
  std::optional<std::uint32_t> replicas_;
  std::optional<std::string> spread_;
  std::optional<std::string> prefer_leader_;
  std::optional<std::uint64_t> split_bytes_;
  std::optional<std::uint64_t> split_ops_;
  std::optional<std::uint64_t> history_ms_;
  std::optional<std::uint64_t> changes_ms_;
  std::optional<std::uint64_t> commit_wait_ms_;
  std::optional<std::uint64_t> compact_after_ms_;
  std::optional<std::string> reads_;
  std::optional<std::string> pipeline_order_;
  std::optional<std::string> member_order_;
  std::optional<std::string> partition_;
  std::optional<std::string> new_name_;
  std::optional<std::uint32_t> shards_;
  std::vector<std::string> split_at_;
  ReplicationFlags replication_;
  ZoneFlags zones_;
  CacheFlags cache_;
  bool no_wait_ = false;
  std::optional<std::uint32_t> database_;
  CLI::App* show_ = nullptr;
  CLI::App* alter_ = nullptr;
};

}  // namespace ostraka::cli
