// `shard recover`: unsafe recovery of shards that lost their quorum, from the surviving replicas.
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
  int recover(const nlohmann::ordered_json& lost);
  int skip_unreadable(const nlohmann::ordered_json& waiting);
  int request(const nlohmann::ordered_json& body, nlohmann::ordered_json& answer) const;
  [[nodiscard]] bool confirm(const std::string& effect) const;
  int await_leaders(const nlohmann::ordered_json& begun);

  AdminEndpoint endpoint_;
  std::vector<std::uint64_t> shards_;
  bool confirmed_ = false;
  bool force_ = false;
  bool skips_unreadable_ = false;
  bool dry_run_ = false;
  CLI::App* app_ = nullptr;
};

}  // namespace ostraka::cli
