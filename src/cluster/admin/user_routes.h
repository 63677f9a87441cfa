// The HTTP routes that change users: POST /admin/user/{set,delete,import}.
//
// Threads: one reactor.
#pragma once

#include "cluster/admin/http_access.h"
#include "gateway/http/server.h"

namespace ostraka::admin {

void add_user_routes(gateway::http::Server& server, const HttpAccess& access);

}  // namespace ostraka::admin
