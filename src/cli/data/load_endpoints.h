// The nodes through which a restore or an import writes its keys: the first endpoint that answers,
// or with --all-endpoints every one.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "cli/client/redis_server.h"
#include "cli/flags/redis_flags.h"

#include <CLI/CLI.hpp>

#include <cstdint>
#include <vector>

namespace ostraka::cli {

class LoadEndpoints {
 public:
  // This object outlives the parsing.
  void declare(CLI::App& app);
  [[nodiscard]] bool uses_all() const { return uses_all_; }

  // Requires RedisFlags::connect(). On failure, prints one line and returns the exit code.
  [[nodiscard]] int choose(const RedisFlags& flags);
  [[nodiscard]] const std::vector<client::RedisServer>& servers() const { return servers_; }
  // Waits until every node knows a keyspace that was just created. Errors: as BackupClient.
  [[nodiscard]] base::Status await_database(std::uint64_t database) const;

 private:
  bool uses_all_ = false;
  std::vector<client::RedisServer> servers_;
};

}  // namespace ostraka::cli
