// Runs `ostraka recover` on the real machine: node::Survivor with RocksDB and real files.
// docs/guides/recovery.md explains when to use it.
//
// Threads: the calling thread becomes the reactor until it returns.
#pragma once

#include "base/result.h"
#include "node/survivor.h"

#include <functional>
#include <optional>
#include <string>

namespace ostraka::server {

struct RecoverOptions {
  std::string data_dir;
  std::string engine;                    // the required replication engine; may be empty
  std::string encryption_key_file = {};  // empty: the directory is not encrypted
  bool contribute = false;  // prepare the directory to join a cluster that was recovered already
  tables::OpenStore open_store = {};
};

// Shows the survey to `confirm` before changing anything. Returns none, with nothing changed, if
// `confirm` declines. Errors: as node::Survivor, with the remedy in the context.
[[nodiscard]] base::Result<std::optional<store::SalvageGaps>> recover(
    const RecoverOptions& options, const std::function<bool(const node::SurvivorReport&)>& confirm);

}  // namespace ostraka::server
