// keyspace_hits and keyspace_misses: of each key that a read asks for, whether it gave anything.
//
// Judged by the answer, so a field that is missing counts as a key that is. Threads: none.
#pragma once

#include "base/bytes.h"
#include "gateway/resp/statistics.h"

namespace ostraka::gateway::resp {

void count_keyspace_hits(base::ByteView command, base::ByteView results, Statistics& statistics);

}  // namespace ostraka::gateway::resp
