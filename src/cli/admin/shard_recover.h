// `shard recover`: unsafe recovery of shards that lost their quorum, from the surviving replicas.
#pragma once

#include "cli/admin/admin_client.h"

#include <CLI/CLI.hpp>

#include <cstdint>
#include <vector>

namespace ostraka::cli {

class ShardRecover {
 public:
  void declare(CLI::App& shard);
  [[nodiscard]] bool parsed() const { return app_->parsed(); }
  [[nodiscard]] int run();

 private:
  int await_leaders(const nlohmann::ordered_json& begun);

  AdminEndpoint endpoint_;
  std::vector<std::uint64_t> shards_;
  bool confirmed_ = false;
  bool force_ = false;
  bool dry_run_ = false;
  CLI::App* app_ = nullptr;
};

}  // namespace ostraka::cli
