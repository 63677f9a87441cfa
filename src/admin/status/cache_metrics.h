// The metrics of databases that have a size limit. Threads: pure functions.
#pragma once

#include "admin/status/node_status.h"
#include "base/metrics_text.h"

namespace ostraka::admin {

void add_cache_metrics(const NodeFacts& facts, base::MetricsText& out);

}  // namespace ostraka::admin
