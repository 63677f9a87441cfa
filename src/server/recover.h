// Makes a new cluster out of a stopped member's data directory on the real machine: RocksDB and
// real files under node::Survivor. docs/operations.md tells operators when.
//
// Threads: the calling thread becomes the reactor until it returns.
#pragma once

#include "base/result.h"
#include "node/survivor.h"

#include <functional>
#include <string>

namespace ostraka::server {

struct RecoverOptions {
  std::string data_dir;
  std::string engine;       // of replication, demanded; may be empty
  bool contribute = false;  // prepare the directory to join a cluster that was recovered already
};

// `agrees` is shown what is there before anything is changed. False: it did not agree, and nothing
// was changed. Errors: as node::Survivor, with what to do in the context.
[[nodiscard]] base::Result<bool> recover(
    const RecoverOptions& options, const std::function<bool(const node::SurvivorReport&)>& confirm);

}  // namespace ostraka::server
