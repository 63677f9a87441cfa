// Takes the failover lock for a manual promotion, even while the primary holds it, and waits until
// the primary's nodes have noticed. They do so at their next renewal.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/standby/lock/lock_store.h"
#include "cluster/standby/pairing.h"
#include "port/task/task.h"

namespace ostraka::standby {

// Success means that no node of the primary serves clients. Errors, after 3 seconds: those of
// LockStore; busy (the lock is taken, but a lease has not ended yet).
port::Task<base::Status> seize_lock(HttpPorts ports, const Options* options, Pairing pairing);

}  // namespace ostraka::standby
