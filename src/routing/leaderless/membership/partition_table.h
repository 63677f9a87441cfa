// Assigns the partitions of a leaderless keyspace to the nodes of its ring.
//
// A table lists the owners of partition 0 in order of preference, then those of partition 1, and so
// on. Every partition has Layout::width() owners, which differ in the spread labels where possible.
//
// Design: docs/design/0022. Threads: pure functions.
#pragma once

#include "model/ids.h"
#include "protocol/ring/ring.h"
#include "routing/leaderless/membership/layout.h"

#include <cstdint>
#include <vector>

namespace ostraka::leaderless {

// The ring before the layout's first step.
[[nodiscard]] protocol::ring::Ring empty_ring(const Layout& layout);

// All nodes of the ring, clockwise from the partition.
[[nodiscard]] std::vector<model::NodeId> preference_of(const protocol::ring::Ring& ring,
                                                       std::uint32_t partition);

// The table for a shape that stores none: the first nodes of each preference list. `ring` is the
// result of the shape's steps. Every node computes this table, so it is part of the format.
[[nodiscard]] PartitionTable table_from_ring(const Layout& layout, const RingShape& shape,
                                             const protocol::ring::Ring& ring);

// A table for `layout.next` in which nodes own partitions in proportion to their weights, as far as
// the labels and the replication factor allow. It keeps the owners of `layout.now` where it can.
// The result is stored, so another release may compute a different table.
[[nodiscard]] PartitionTable balanced_table(const Layout& layout);

}  // namespace ostraka::leaderless
