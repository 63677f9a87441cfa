// What a write to the log makes of records, for whoever watches a node from outside.
//
// Threads: a pure function.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "leaderless/record.h"
#include "model/ids.h"

#include <vector>

namespace ostraka::leaderless {

// The states that one entry of kJournalShard gives to a key, in order; Record{}: it goes.
// Errors: corruption, format_unknown, malformed.
[[nodiscard]] base::Result<std::vector<Record>> written_records(base::ByteView entry,
                                                                model::KeyspaceId keyspace,
                                                                base::ByteView key);

}  // namespace ostraka::leaderless
