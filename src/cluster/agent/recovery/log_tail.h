// Fetches the end of a shard's log from its log-only replicas. In an unsafe recovery, they may have
// acknowledged writes that the surviving full replica lacks.
//
// Threads: one reactor. The arguments outlive the tasks.
#pragma once

#include "port/log_store.h"
#include "port/task/task.h"
#include "replication/replica_store/store.h"

#include <string>
#include <vector>

namespace ostraka::cluster {

class AdminService;

// Answers fetch_log_tail() with one page of the local log, from `first` or else from its start.
port::Task<base::Result<std::string>> read_log_page(store::Store* store, port::LogStore* log,
                                                    model::ShardId shard, model::LogIndex first);

// The entries that replace the end of the local replica's log. Empty if no reachable log-only
// replica has a newer log that continues it.
port::Task<std::vector<port::LogEntry>> fetch_log_tail(store::Store* store, AdminService* admin,
                                                       model::ShardId shard);

}  // namespace ostraka::cluster
