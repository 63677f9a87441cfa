// Counts keyspace_hits and keyspace_misses for each key that a read accesses.
//
// The counts are derived from the results, so a missing field counts as a missing key. Threads:
// none.
#pragma once

#include "base/bytes.h"
#include "gateway/resp/statistics.h"

namespace ostraka::gateway::resp {

void count_keyspace_hits(base::ByteView command, base::ByteView results, Statistics& statistics);

}  // namespace ostraka::gateway::resp
