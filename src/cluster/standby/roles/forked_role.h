// The role of a cluster that `ostraka fork` has made from a copy. Threads: a pure function.
#pragma once

#include "base/result.h"
#include "model/directory.h"

namespace ostraka::standby {

// The result has no address of another cluster, and no failover lock. A standby keeps its role
// until it is promoted, because only a promotion checks that its data is consistent. Any other
// cluster becomes an unpaired primary. Errors: malformed, format_unknown.
[[nodiscard]] base::Result<model::StandbyRecord> forked_role(const model::Directory& directory);

}  // namespace ostraka::standby
