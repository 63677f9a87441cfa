// Asks a shard's leader how much of the log each replica has on disk. Needs cluster version 4.
// Format: docs/formats/admin_frame.md.
//
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "replication/replica_store/store.h"

#include <optional>
#include <string>
#include <vector>

namespace ostraka::cluster {

struct LogProgress {
  model::Term term;
  model::LogIndex last;                    // of the leader's log
  std::vector<model::LogIndex> followers;  // each follower's last durable index
};

[[nodiscard]] std::string log_progress_request(model::ShardId shard);
// Errors: malformed, not_leader.
[[nodiscard]] base::Result<std::string> log_progress_reply(store::Store& store,
                                                           base::ByteView request);
// None: malformed.
[[nodiscard]] std::optional<LogProgress> decode_log_progress(base::ByteView reply);

}  // namespace ostraka::cluster
