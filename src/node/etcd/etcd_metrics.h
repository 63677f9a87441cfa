// The metrics of a node's etcd addresses (docs/reference/metrics.md). Threads: one reactor.
#pragma once

#include "base/metrics_text.h"
#include "node/etcd/etcd_endpoint.h"

#include <list>

namespace ostraka::node {

// Adds nothing if there is no address.
void add_etcd_metrics(const std::list<EtcdEndpoint>& endpoints, base::MetricsText& out);

}  // namespace ostraka::node
