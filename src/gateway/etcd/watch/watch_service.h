// etcd's Watch service, which owns the keyspace's WatchHub. Threads: one reactor.
#pragma once

#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/service.h"

#include <memory>

namespace ostraka::gateway::etcd_api {

// Also sets `context.watches`.
[[nodiscard]] std::unique_ptr<Service> make_watch_service(Context& context);

}  // namespace ostraka::gateway::etcd_api
