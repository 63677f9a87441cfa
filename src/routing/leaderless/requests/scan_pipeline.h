// One `scan` or `count` of a client, answered from many partitions at once.
//
// A node's page ends at the first partition that it does not own, so a sparse keyspace would take
// hundreds of round trips in a row. The pipeline asks for the following partitions concurrently,
// and joins their pages in order up to the first that is incomplete.
//
// Threads: one reactor. Ownership: its pending requests keep it alive, and end by their deadline.
#pragma once

#include "routing/leaderless/internal/context.h"
#include "routing/leaderless/requests/coordinator.h"

namespace ostraka::leaderless {

// Like Coordinator::start(). Requires is_scan(request.operation).
void start_scan(Context& context, Coordinator& coordinator, Request request,
                Coordinator::OnDone on_done);

}  // namespace ostraka::leaderless
