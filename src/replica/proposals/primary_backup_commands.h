// What the driver has to know of commands where copies are appointed
// (docs/design/0021-appointed.md). Threads: pure functions; what cannot be read gets the safe
// answer.
#pragma once

#include "base/bytes.h"

namespace ostraka::replica {

// Whether others than the client go on from this entry: other shards of a transaction, a backup of
// the cluster. Then it is not answered before a successor would have it.
[[nodiscard]] bool needs_synchronous_replication(base::ByteView entry);

// Whether a read asks for more than the state: the leader's clock, or the script that it runs.
[[nodiscard]] bool needs_leader(base::ByteView command);

}  // namespace ostraka::replica
