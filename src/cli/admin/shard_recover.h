// `shard recover`: unsafe recovery of shards that lost their quorum, from the surviving replicas
// or from their store.
#pragma once

#include "cli/admin/admin_client.h"

#include <CLI/CLI.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::cli {

class ShardRecover {
 public:
  void declare(CLI::App& shard);
  [[nodiscard]] bool parsed() const { return app_->parsed(); }
  [[nodiscard]] int run();

 private:
  int recover(nlohmann::ordered_json lost);
  // Adds the cluster's answer to the shards in `lost` that need their store.
  int ask_store(nlohmann::ordered_json& lost, bool recovers) const;
  int skip_unreadable(const nlohmann::ordered_json& waiting);
  int request(const nlohmann::ordered_json& body, nlohmann::ordered_json& answer) const;
  [[nodiscard]] bool confirm(const std::string& effect) const;
  [[nodiscard]] int report(const nlohmann::ordered_json& begun) const;

  AdminEndpoint endpoint_;
  std::vector<std::uint64_t> shards_;
  bool confirmed_ = false;
  bool force_ = false;
  bool skips_unreadable_ = false;
  bool uses_store_ = false;
  bool dry_run_ = false;
  CLI::App* app_ = nullptr;
};

}  // namespace ostraka::cli
