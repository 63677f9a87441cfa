// The metrics of standby replication (docs/reference/metrics.md). Threads: pure functions.
#pragma once

#include "base/metrics_text.h"
#include "cluster/standby/operations.h"
#include "cluster/standby/source/source.h"

namespace ostraka::standby {

// Only the leader of the meta shard knows more than `status.record`.
void add_standby_metrics(const Status& status, bool is_leader, const SourceStatus& source,
                         base::MetricsText& out);

}  // namespace ostraka::standby
