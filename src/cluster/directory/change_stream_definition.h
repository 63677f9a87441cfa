// Where the change stream of an unsharded database is stored.
#pragma once

#include "model/ids.h"

#include <cstdint>

namespace ostraka::cluster {

// The keyspace in which the meta shard stores one of the databases 0 to 15.
[[nodiscard]] constexpr model::KeyspaceId unsharded_keyspace_of(std::uint32_t database) {
  return model::KeyspaceId(database + 1);
}

}  // namespace ostraka::cluster
