// Runs `ostraka fork` on a real directory. Threads: blocking.
#pragma once

#include "base/result.h"
#include "node/fork/fork_directory.h"

#include <string>

namespace ostraka::server {

struct ForkOptions {
  std::string data_dir;
  std::string cluster_name;
  std::string encryption_key_file;  // empty: the directory is not encrypted
};

// Errors: as node::fork_directory(), and unauthenticated (a missing or wrong master key).
[[nodiscard]] base::Result<node::ForkReport> fork_data_directory(const ForkOptions& options);

}  // namespace ostraka::server
