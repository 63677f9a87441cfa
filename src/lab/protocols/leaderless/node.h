// The product's leaderless service as a process: it gets its ports, the requests of clients as the
// gateway would give them, and is watched for what its disk has of the key.
//
// Threads: none.
#pragma once

#include "lab/core/process.h"
#include "lab/protocols/leaderless/cart.h"
#include "leaderless/environment.h"

#include <memory>

namespace ostraka::lab::quorums {

// Takes `get`, `get_all`, `set` and `put` with the fields of client.h, and answers `done` or
// `failed`. Outputs `holds` with `values` whenever other ones are on its disk.
[[nodiscard]] std::unique_ptr<Process> make_node(const Birth& birth,
                                                 std::shared_ptr<const Cluster> cluster,
                                                 const ostraka::leaderless::Options& options);

}  // namespace ostraka::lab::quorums
