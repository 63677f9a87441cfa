// The metrics of databases that have a size limit. Threads: pure functions.
#pragma once

#include "base/metrics_text.h"
#include "cluster/admin/status/node_status.h"

namespace ostraka::admin {

void add_cache_metrics(const NodeFacts& facts, base::MetricsText& out);

}  // namespace ostraka::admin
