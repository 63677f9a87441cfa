// etcd's Lease service. The store keeps the deadlines and expires the leases. Threads: one reactor.
#pragma once

#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/service.h"

#include <memory>

namespace ostraka::gateway::etcd_api {

[[nodiscard]] std::unique_ptr<Service> make_lease_service(Context& context);

}  // namespace ostraka::gateway::etcd_api
