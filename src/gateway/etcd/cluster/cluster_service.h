// etcd's Cluster service. It lists the members, and refuses changes, because the nodes belong to
// the whole cluster and not to one keyspace. Threads: one reactor.
#pragma once

#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/service.h"

#include <memory>

namespace ostraka::gateway::etcd_api {

[[nodiscard]] std::unique_ptr<Service> make_cluster_service(Context& context);

}  // namespace ostraka::gateway::etcd_api
