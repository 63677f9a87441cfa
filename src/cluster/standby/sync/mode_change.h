// The operator's order to change the mode of a primary.
//
// Starting the mode makes writes depend on the standby, and a lock makes reads depend on a third
// cluster. The order is therefore refused unless both answer now.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/directory/directory_access.h"
#include "cluster/standby/sync/mode.h"
#include "cluster/standby/sync/sync_host.h"
#include "port/task/task.h"

#include <functional>

namespace ostraka::standby {

// Fills in the default TTL. Errors: invalid_argument.
[[nodiscard]] base::Result<ModeOrder> checked_order(ModeOrder order);

// `order` comes from checked_order(). `is_armed` says whether the standby may take over. Ends
// within 7 seconds, with success if the order is committed.
port::Task<base::Status> change_mode(const SyncHost* host, cluster::DirectoryAccess* directory,
                                     ModeOrder order, std::function<bool()> is_armed);

}  // namespace ostraka::standby
