// gRPC's health service. As in etcd, it reports only that this node accepts calls, with or without
// a leader. Threads: one reactor.
#pragma once

#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/service.h"

#include <memory>

namespace ostraka::gateway::etcd_api {

[[nodiscard]] std::unique_ptr<Service> make_health_service(Context& context);

}  // namespace ostraka::gateway::etcd_api
