// Drops keyspaces of a standby: for the follower, and for a promotion that drops the hidden parts.
// Threads: pure functions.
#pragma once

#include "cluster/directory/directory_access.h"
#include "model/ids.h"

#include <string>
#include <vector>

namespace ostraka::standby {

// The command, for ProgressStore::write(), that drops the keyspaces and also makes `change` and
// executes `more`. A resharded database becomes an empty unsharded database. Unknown keyspaces are
// skipped.
[[nodiscard]] std::string drop_keyspaces_command(const cluster::ReadDirectory& now,
                                                 const std::vector<model::KeyspaceId>& keyspaces,
                                                 cluster::DirectoryChange change,
                                                 base::ByteView more = {});

}  // namespace ostraka::standby
