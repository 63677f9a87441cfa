// What the replication of a keyspace promises, in words for its operator.
//
// Threads: pure functions.
#pragma once

#include "model/directory.h"

#include <string>

namespace ostraka::admin {

struct Guarantees {
  std::string write;   // when it is answered
  std::string read;    // what it may return
  std::string loss;    // of answered writes, when a node dies
  std::string outage;  // who waits then, and for what
};

// Of a keyspace that has all of its copies.
[[nodiscard]] Guarantees guarantees_of(const model::KeyspaceRecord& keyspace);
// Of one with a shard that has only so many voters, or a ring that has only so many nodes.
[[nodiscard]] Guarantees guarantees_of(const model::KeyspaceRecord& keyspace, int voters);
// What a client gets after OSTRAKA.SESSION.
[[nodiscard]] std::string session_guarantee(const model::KeyspaceRecord& keyspace);

}  // namespace ostraka::admin
