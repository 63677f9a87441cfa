// Makes one change towards a catalog of the primary: to a keyspace, to the pairing, or to the
// settings of the unsharded databases.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/directory/directory_access.h"
#include "cluster/standby/follow/follower.h"
#include "cluster/standby/source/messages.h"
#include "port/task/task.h"

namespace ostraka::standby {

// Returns false if the standby already matches the catalog. `ends_drops`: as for
// next_keyspace_step().
port::Task<base::Result<bool>> step_towards_catalog(const FollowerDependencies* dependencies,
                                                    cluster::ReadDirectory now,
                                                    const Catalog* catalog, bool ends_drops);

}  // namespace ostraka::standby
