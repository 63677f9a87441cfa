// Writes the logins, denials and administrative calls of an etcd listener to the audit log.
//
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "gateway/auth/audit.h"
#include "gateway/grpc/server.h"

#include <string_view>

namespace ostraka::node {

void audit_etcd_call(gateway::auth::Audit& audit, std::string_view keyspace, base::WallTime now,
                     const gateway::grpc::CallEvent& event);

}  // namespace ostraka::node
