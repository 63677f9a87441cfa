// The last part of the demo: a sharded keyspace, while one node joins and another fails
// permanently.
//
// Blocking; one thread. All output goes through `say`.
#pragma once

#include "cli/demo/demo_cluster.h"

#include <functional>
#include <string>

namespace ostraka::cli {

// Returns false after reporting a step that failed.
[[nodiscard]] bool run_shard_demo(DemoCluster& cluster,
                                  const std::function<void(const std::string&)>& say);

}  // namespace ostraka::cli
