// Classifies commands for primary-backup replication (docs/design/0021).
// Threads: pure functions. Input that cannot be decoded gets the safe answer.
#pragma once

#include "base/bytes.h"

namespace ostraka::replica {

// Whether parties other than the client depend on this entry: other shards of a transaction, or a
// cluster backup. Such an entry is not acknowledged until any future primary would have it.
[[nodiscard]] bool needs_synchronous_replication(base::ByteView entry);

// Whether a read needs more than the state: the leader's clock, or the script that it is running.
[[nodiscard]] bool needs_leader(base::ByteView command);

}  // namespace ostraka::replica
