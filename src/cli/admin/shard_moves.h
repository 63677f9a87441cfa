// `shard move`, `shard transfer` and `shard unpin`: an operator places a replica or the leadership
// manually. The placement holds for an hour, or for as long as it is pinned.
#pragma once

#include "cli/admin/admin_client.h"

#include <CLI/CLI.hpp>

#include <cstdint>
#include <string>

namespace ostraka::cli {

class ShardMoves {
 public:
  void declare(CLI::App& shard);
  [[nodiscard]] bool parsed() const {
    return move_->parsed() || transfer_->parsed() || unpin_->parsed();
  }
  [[nodiscard]] int run();

 private:
  int move();
  int transfer();
  int unpin();
  [[nodiscard]] bool misses_pin(const nlohmann::ordered_json& answer) const;
  int follow(nlohmann::ordered_json body);

  AdminEndpoint endpoint_;
  std::uint64_t shard_ = 0;
  std::string from_;
  std::string to_;
  bool force_ = false;
  bool pin_ = false;
  bool no_wait_ = false;
  CLI::App* move_ = nullptr;
  CLI::App* transfer_ = nullptr;
  CLI::App* unpin_ = nullptr;
};

}  // namespace ostraka::cli
