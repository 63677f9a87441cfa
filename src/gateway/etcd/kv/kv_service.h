// etcd's KV service: Range, Put, DeleteRange, Txn and Compact. Threads: one reactor.
#pragma once

#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/service.h"

#include <memory>

namespace ostraka::gateway::etcd_api {

[[nodiscard]] std::unique_ptr<Service> make_kv_service(Context& context);

}  // namespace ostraka::gateway::etcd_api
