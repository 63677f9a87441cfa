// Copies one part from the primary, or continues its copy.
//
// Each reply is applied in the transaction that stores its cursor, so no change is applied twice.
// The next reply is requested meanwhile. If the primary no longer has the copy's versions, the part
// returns to PartState::created.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/standby/follow/follower.h"
#include "cluster/standby/progress.h"
#include "port/task/task.h"

#include <cstddef>
#include <functional>
#include <string>

namespace ostraka::standby {

// `on_reply` gets the size of each reply of the primary. `blocker`: as for run_fence_round().
port::Task<base::Status> copy_part(const FollowerDependencies* dependencies, PartProgress part,
                                   std::function<void(std::size_t)> on_reply, std::string* blocker);

}  // namespace ostraka::standby
