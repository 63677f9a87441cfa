// Finds the databases that a Redis replica follows, and checks that each has a change stream.
//
// A selection such as "orders:0" or "0,3" names them. Without a selection they are all databases
// that have a stream, and all others must be empty, so that no data is left out unnoticed.
//
// Threads: the server's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "model/ids.h"
#include "port/task/task.h"
#include "routing/changes/shards.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::gateway::resp {

struct ServerContext;  // server_context.h

// In the user name of AUTH, it is followed by the selection.
inline constexpr std::string_view kReplicaSelectionMark = "/replicate=";
inline constexpr std::size_t kReplicaSelectionBytesMax = 1024;

struct FollowedDatabase {
  changes::Keyspace keyspace;
  std::uint32_t target = 0;  // the replica's number for it

  friend bool operator==(const FollowedDatabase& a, const FollowedDatabase& b) {
    return a.keyspace.database == b.keyspace.database && a.keyspace.origin == b.keyspace.origin &&
           a.target == b.target;
  }
};
// One sharded keyspace, or unsharded databases, which share a clock.
using FollowedDatabases = std::vector<FollowedDatabase>;

using SubmitCommand = std::function<port::Task<base::Result<std::string>>(codec::CommandBuilder)>;

// Returns at least one database. An error that is not retryable has a context that tells the
// operator what to do, in at most 200 bytes. Any failure of `submit` is reported as retryable.
port::Task<base::Result<FollowedDatabases>> find_followed_databases(const ServerContext* server,
                                                                    std::string selection,
                                                                    SubmitCommand submit);

}  // namespace ostraka::gateway::resp
