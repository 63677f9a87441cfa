// A primary opens the fences of all parts and sets their retention. After a switchover it hands its
// standby role to the old primary. Otherwise it only watches its standby, for the status.
// Threads: one reactor.
#pragma once

#include "cluster/standby/roles/run.h"
#include "model/directory.h"

namespace ostraka::standby {

// `directory` is the one that Run::record was read from.
void start_primary_role(Run& run, const model::Directory& directory);

}  // namespace ostraka::standby
