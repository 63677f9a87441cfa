// Decodes the records in a journal entry, for observers outside the node such as the laboratory.
//
// Threads: a pure function.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "routing/leaderless/record.h"

#include <vector>

namespace ostraka::leaderless {

// The successive states that one entry of kJournalShard gives a key; Record{} is a deletion.
// Errors: corruption, format_unknown, malformed.
[[nodiscard]] base::Result<std::vector<Record>> written_records(base::ByteView entry,
                                                                model::KeyspaceId keyspace,
                                                                base::ByteView key);

}  // namespace ostraka::leaderless
