// Counts keyspace_hits and keyspace_misses for each key that a read accesses.
//
// The counts are derived from the results, so a missing field counts as a missing key. Threads:
// none.
#pragma once

#include "base/bytes.h"

#include <cstdint>

namespace ostraka::gateway::resp {

struct KeyspaceHits {
  std::uint64_t hits = 0;
  std::uint64_t misses = 0;
};

[[nodiscard]] KeyspaceHits count_keyspace_hits(base::ByteView command, base::ByteView results);

}  // namespace ostraka::gateway::resp
