// Turns the users and roles of another etcd into rows for the `load` command.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "codec/etcd/internal_messages.h"
#include "codec/etcd/snapshot/snapshot_catalog.h"

#include <vector>

namespace ostraka::etcd::auth {

// A user's `password` is encoded Credentials, or empty. Errors: invalid_argument, which names the
// user or the role that exceeds a limit. The name is not escaped.
[[nodiscard]] base::Result<std::vector<AuthRow>> import_rows(const UsersAndRoles& source);

}  // namespace ostraka::etcd::auth
