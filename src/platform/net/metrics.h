// The reactor metrics of /metrics (docs/reference/metrics.md).
#pragma once

#include "base/metrics_text.h"
#include "platform/net/reactor.h"

#include <span>

namespace ostraka::net {

// The label `reactor` is the index in `reactors`.
void append_reactor_metrics(std::span<const ReactorStats> reactors, base::MetricsText& out);

}  // namespace ostraka::net
