// Tells the user about the etcd keyspaces that a copy in Redis' format cannot contain.
//
// Threads: one.
#pragma once

#include "cli/client/redis_server.h"

#include <string_view>

namespace ostraka::cli {

// Prints one warning for each etcd keyspace of `server`, if it is an Ostraka node. `copy` is a noun
// such as "export".
void warn_of_etcd_keyspaces(const client::RedisServer& server, std::string_view copy);

}  // namespace ostraka::cli
