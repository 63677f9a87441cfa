// etcd's Lock and Election services. They use the same keys as the recipes of etcd's Go client, so
// both kinds of client can contend for one name. Threads: one reactor.
#pragma once

#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/service.h"

#include <memory>

namespace ostraka::gateway::etcd_api {

[[nodiscard]] std::unique_ptr<Service> make_lock_service(Context& context);

}  // namespace ostraka::gateway::etcd_api
