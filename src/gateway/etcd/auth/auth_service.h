// The Auth service: users, roles, and logins (docs/etcd/auth.md).
//
// The store keeps the users and checks every permission. This service hashes passwords, so that
// none enters the log, and issues tokens. Threads: one reactor.
#pragma once

#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/service.h"

#include <memory>

namespace ostraka::gateway::etcd_api {

[[nodiscard]] std::unique_ptr<Service> make_auth_service(Context& context);

}  // namespace ostraka::gateway::etcd_api
