// Describes the guarantees of a keyspace's replication settings for operators.
//
// Threads: pure functions.
#pragma once

#include "model/directory.h"

#include <string>
#include <vector>

namespace ostraka::admin {

struct Guarantees {
  std::string write;   // when a write is acknowledged
  std::string read;    // what a read may return
  std::string loss;    // which acknowledged writes a node failure can lose
  std::string outage;  // which clients wait after a node failure, and for what
};

// For a fully replicated keyspace.
[[nodiscard]] Guarantees guarantees_of(const model::KeyspaceRecord& keyspace);
// For a keyspace with a shard that has only `voters` voters, or a ring with only that many nodes.
[[nodiscard]] Guarantees guarantees_of(const model::KeyspaceRecord& keyspace, int voters);
// The guarantee that a client gets after OSTRAKA.SESSION.
[[nodiscard]] std::string session_guarantee(const model::KeyspaceRecord& keyspace);

// One sentence for each guarantee of durability or consistency that `before` gives and `after` does
// not. Availability is not compared: every stronger durability costs some.
[[nodiscard]] std::vector<std::string> weakened_guarantees(const model::KeyspaceRecord& before,
                                                           const model::KeyspaceRecord& after);

}  // namespace ostraka::admin
