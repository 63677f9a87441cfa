// Compares with theory how many rounds and bytes anti-entropy needs to reach all n nodes. Runs the
// nodes of node.h in synchronous rounds without loss.
//
// Threads: pure; the sweep is computed once per program run (about 0.1 s).
#pragma once

#include "lab/core/parameters.h"
#include "lab/core/record.h"
#include "lab/protocols/gossip/node.h"

#include <cstdint>
#include <vector>

namespace ostraka::lab::gossip_detail {

struct Reach {
  double rounds = 0;
  double bytes = 0;  // with updates of kSweepBytes
};

inline constexpr std::int64_t kSweepBytes = 100;
inline constexpr std::int64_t kHeaderBytes = 20;

// The mean over `samples` seeds until every node has the update. `declared` is the protocol's
// parameter table.
[[nodiscard]] Reach reach(std::vector<Parameter> declared, Exchange exchange, std::uint32_t nodes,
                          std::uint64_t samples);

// Plots rounds and bytes per node against log2 n.
[[nodiscard]] const std::vector<Plot>& sweep(const std::vector<Parameter>& declared);

}  // namespace ostraka::lab::gossip_detail
