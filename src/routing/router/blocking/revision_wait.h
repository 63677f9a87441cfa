// The wait until an etcd keyspace has passed a revision: the request, and the leader's check.
//
// A revision is not consumed, so every waiter with a lower revision is woken. Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"
#include "routing/router/blocking/waiter.h"

#include <cstdint>

namespace ostraka::kv {
class StateMachine;
}

namespace ostraka::router {

// Wakes its waiter once the keyspace's revision is above `revision`.
[[nodiscard]] WaitRequest revision_wait(model::KeyspaceId keyspace, std::int64_t revision);

// False also for a malformed mark and after a failed read.
[[nodiscard]] bool has_passed_revision(kv::StateMachine& state, model::KeyspaceId keyspace,
                                       base::ByteView mark);

}  // namespace ostraka::router
