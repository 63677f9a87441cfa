// Takes a place in the queues of keys, one key after the other in their order, and waits for its
// turn at each. So whoever has met a transaction is not overtaken again, and no circle can form.
//
// That is for fairness only: a claim that has lapsed meanwhile makes its transaction begin again,
// and nothing worse. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "codec/transaction.h"
#include "router/internal/coordinator.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <set>

namespace ostraka::router {

// Keys of whole keyspaces are left out. `flags`: of the operation `claim`. Whatever the end, the
// attempt knows what it has to release.
void claim_in_order(Coordinator& coordinator, std::shared_ptr<Attempt> attempt,
                    const std::set<codec::KeyName>& keys, std::uint32_t flags,
                    std::move_only_function<void(base::Status)> done);

}  // namespace ostraka::router
