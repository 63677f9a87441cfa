// The second half of the demo: a keyspace in shards, while a node enters and another is lost for
// good.
//
// Blocking; one thread. What it prints goes through `say`.
#pragma once

#include "cli/demo/demo_cluster.h"

#include <functional>
#include <string>

namespace ostraka::cli {

// False when something did not come about; said why.
[[nodiscard]] bool run_shard_demo(DemoCluster& cluster,
                                  const std::function<void(const std::string&)>& say);

}  // namespace ostraka::cli
