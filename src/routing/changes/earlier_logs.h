// The change logs that closed keyspaces have kept of a database, from before its migrations.
//
// A migration's target is complete after the timestamp at which its source's log ends. Logs that
// connect in this way are one stream. Trimming, a replacement or an unsafe recovery moves one of
// the two timestamps, and so breaks the connection. Design: docs/design/0020. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"
#include "port/task/task.h"
#include "routing/changes/shards.h"

#include <vector>

namespace ostraka::changes {

class Requests;

struct EarlierLog {
  model::KeyspaceId keyspace;
  codec::Timestamp complete_after = 0;
  codec::Timestamp end = 0;  // it has no later change
};

// Asks all shards of the predecessors, and waits for those that are unavailable. It omits a
// keyspace that was dropped or has no stream.
port::Task<base::Result<std::vector<EarlierLog>>> survey_earlier_logs(
    Shards* shards, std::vector<model::KeyspaceId> predecessors);
// The same through the caller's requests, which can name a shard that does not answer.
port::Task<base::Result<std::vector<EarlierLog>>> survey_earlier_logs(
    Requests* requests, std::vector<model::KeyspaceId> predecessors);

// The logs that lead without a gap to a log that is complete after `start`, from the newest.
[[nodiscard]] std::vector<EarlierLog> logs_leading_to(codec::Timestamp start,
                                                      const std::vector<EarlierLog>& logs);

}  // namespace ostraka::changes
