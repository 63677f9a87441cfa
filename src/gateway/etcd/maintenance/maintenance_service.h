// etcd's Maintenance service. A call that has no meaning here names the command to use instead.
// Threads: one reactor.
#pragma once

#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/service.h"

#include <memory>

namespace ostraka::gateway::etcd_api {

[[nodiscard]] std::unique_ptr<Service> make_maintenance_service(Context& context);

}  // namespace ostraka::gateway::etcd_api
