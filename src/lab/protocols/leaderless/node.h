// Runs the product's leaderless service as a process. It supplies the service's ports, submits
// client requests as the gateway would, and reports the key's values on disk.
//
// Threads: none.
#pragma once

#include "lab/core/process.h"
#include "lab/protocols/leaderless/cart.h"
#include "routing/leaderless/environment.h"

#include <memory>

namespace ostraka::lab::quorums {

// Handles `get`, `get_all`, `set` and `put` with the fields of client.h, and replies `done` or
// `failed`. Outputs `holds` with `values` whenever the values on its disk change.
[[nodiscard]] std::unique_ptr<Process> make_node(const Birth& birth,
                                                 std::shared_ptr<const Cluster> cluster,
                                                 const ostraka::leaderless::Options& options);

}  // namespace ostraka::lab::quorums
