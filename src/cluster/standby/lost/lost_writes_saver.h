// Saves what a fenced cluster has and its promoted standby lacks: the changes after the standby's
// timestamp, and the whole content of each keyspace that the standby had not copied.
//
// It requires closed and drained fences, so the data no longer changes. Changes that are no longer
// retained are reported, and all others are saved.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/standby/roles/host.h"
#include "cluster/standby/roles/role_state.h"
#include "model/directory.h"
#include "port/task/task.h"

#include <string>

namespace ostraka::standby {

// False if the file's node has left the cluster.
[[nodiscard]] inline bool is_available(const LostWrites& lost, const Host& host) {
  return lost.file.empty() || host.is_member(lost.node);
}

// While the task runs, `blocker` says what it is waiting for.
port::Task<base::Result<LostWrites>> save_lost_writes(const Host* host, model::Directory directory,
                                                      RoleRecord record, std::string* blocker);

}  // namespace ostraka::standby
