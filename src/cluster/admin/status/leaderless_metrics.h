// The metrics of leaderless keyspaces (docs/reference/metrics.md). Adds nothing if there are no
// such keyspaces.
//
// Threads: a pure function.
#pragma once

#include "base/metrics_text.h"
#include "routing/leaderless/service.h"
#include "routing/router/shard_map.h"

namespace ostraka::admin {

void add_leaderless_metrics(const leaderless::Status& status, const router::ShardMap& names,
                            base::MetricsText& out);

}  // namespace ostraka::admin
