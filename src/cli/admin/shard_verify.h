// `shard verify`: runs a consistency check on each shard in turn, comparing replica checksums.
#pragma once

#include "cli/admin/admin_client.h"

#include <CLI/CLI.hpp>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::cli {

class ShardVerify {
 public:
  void declare(CLI::App& shard);
  [[nodiscard]] bool parsed() const { return app_->parsed(); }
  [[nodiscard]] int run();

 private:
  // The selected shards, each with its epoch, which changes when its key range does.
  using Epochs = std::map<std::uint64_t, std::uint64_t>;

  [[nodiscard]] int list(Epochs& shards) const;
  [[nodiscard]] int check_selection(const Epochs& shards) const;
  [[nodiscard]] Answer check(std::uint64_t shard) const;
  void record(nlohmann::ordered_json report);
  [[nodiscard]] int conclude(bool covered) const;

  AdminEndpoint endpoint_;
  std::vector<std::uint64_t> shards_;
  std::string keyspace_;
  std::vector<nlohmann::ordered_json> reports_;
  CLI::App* app_ = nullptr;
};

// `status`: one line for each finding of the consistency checks in the answer of /status.
[[nodiscard]] std::string consistency_summary(const nlohmann::ordered_json& status);

}  // namespace ostraka::cli
