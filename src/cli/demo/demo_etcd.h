// The part of the demo about the etcd API: a watch and a lock survive the death of the leader.
//
// Blocking; one thread. All output goes through `say`.
#pragma once

#include "cli/demo/demo_cluster.h"

#include <functional>
#include <string>

namespace ostraka::cli {

// Leaves all nodes running. Returns false after reporting a step that failed.
[[nodiscard]] bool run_etcd_demo(DemoCluster& cluster,
                                 const std::function<void(const std::string&)>& say);

}  // namespace ostraka::cli
