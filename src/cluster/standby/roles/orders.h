// Carries out the operator's orders, on the leader of the meta shard (docs/guides/standby.md).
//
// An order commits its first step and then only waits, so the agent completes it even if the node
// or the operator goes away. `answer` may never be called. Threads: one reactor.
#pragma once

#include "cluster/standby/operations.h"
#include "cluster/standby/roles/control.h"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace ostraka::standby {

// `default_addresses` replace an empty FollowOrder::advertise. `drawn_id` is random and not 0.
void order_follow(Control& control, FollowOrder order, std::vector<std::string> default_addresses,
                  std::uint64_t drawn_id, const Answer<Status>& answer);
void order_switchover(Control& control, const Answer<SwitchoverResult>& answer);

// Tries to stop the primary through its failover lock, and calls back whatever the outcome.
using RevokePrimary = std::function<void(port::Closure)>;
void order_promotion(Control& control, bool is_forced, const RevokePrimary& revoke,
                     const Answer<Status>& answer);
void order_detach(Control& control, bool is_forced, const Answer<Status>& answer);

}  // namespace ostraka::standby
