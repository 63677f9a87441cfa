// Carries out the operator's orders, on the leader of the meta shard (docs/guides/standby.md).
//
// An order commits its first step and then only waits, so the agent completes it even if the node
// or the operator goes away. Threads: one reactor.
#pragma once

#include "cluster/standby/operations.h"
#include "cluster/standby/roles/control.h"
#include "cluster/standby/sync/sync_service.h"
#include "port/task/task.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::standby {

// `default_addresses` replace an empty FollowOrder::advertise. `drawn_id` is random and not 0.
port::Task<base::Result<Status>> order_follow(Control* control, FollowOrder order,
                                              std::vector<std::string> default_addresses,
                                              std::uint64_t drawn_id);
port::Task<base::Result<SwitchoverResult>> order_switchover(Control* control);
port::Task<base::Result<Status>> order_promotion(Control* control, SyncService* sync,
                                                 bool is_forced);
port::Task<base::Result<Status>> order_detach(Control* control, bool is_forced);

}  // namespace ostraka::standby
