// Turns the credentials of a call into the Caller of its commands.
//
// Threads: pure functions.
#pragma once

#include "base/time.h"
#include "codec/etcd/command.h"
#include "gateway/grpc/call.h"

namespace ostraka::gateway::etcd_api {

// The user of the token in the metadata `token` or `authorization`; without a token, the common
// name of the client's certificate; otherwise anonymous. `now` is Executor::wall_now().
//
// It never fails, because only the store knows whether authentication is enabled, and only the
// store verifies signatures. A malformed or expired token gives a Caller that the store refuses
// with invalid_auth_token. So never grant anything by the name in the result: for a call that needs
// no other command, send CommandKind::check_user or check_admin.
[[nodiscard]] etcd::Caller caller_of(const grpc::Call& call, base::WallTime now);

}  // namespace ostraka::gateway::etcd_api
