// The settings that all nodes of a run share. Sizes and intervals are smaller than the product's
// defaults, so that a short run reaches checkpoints, log truncation and snapshots.
#pragma once

#include "node/node.h"
#include "protocol/core/protocol.h"
#include "sim/world.h"

namespace ostraka::sim::internal {

[[nodiscard]] protocol::Settings protocol_settings(const WorldOptions& options);
[[nodiscard]] node::Options node_settings(const WorldOptions& world);

}  // namespace ostraka::sim::internal
