// Records the changes that build a key's value, for a key that a rename or a copy has written.
//
// The work is proportional to the value, like that of the copy. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"

namespace ostraka::kv {

// Requires a live slot of `keyspace` whose previous value was recorded as removed. Errors:
// io_error, corruption.
[[nodiscard]] base::Status record_whole_value(LiveKeys& keys, model::KeyspaceId keyspace,
                                              const Slot& slot);

}  // namespace ostraka::kv
