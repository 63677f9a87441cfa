// The identifier of an etcd keyspace says whether the keyspace was created for a restore.
//
// Such a keyspace refuses clients until a load has finished. Its replicas do not read the
// directory, and a command that closed the keyspace would come after its creation, or never if the
// restore is interrupted. The identifier is in the shard's bounds from the first log entry on, and
// survives every recovery. Threads: pure functions.
#pragma once

#include "model/ids.h"

namespace ostraka::model {

// Has no meaning for a keyspace with another API.
[[nodiscard]] constexpr bool starts_closed(KeyspaceId etcd_keyspace) {
  return etcd_keyspace.value() % 2 == 1;
}

// The identifier of a new etcd keyspace: `first_unused` or the identifier after it.
[[nodiscard]] constexpr KeyspaceId etcd_keyspace_id(KeyspaceId first_unused, bool is_for_restore) {
  return starts_closed(first_unused) == is_for_restore ? first_unused
                                                       : KeyspaceId(first_unused.value() + 1);
}

}  // namespace ostraka::model
