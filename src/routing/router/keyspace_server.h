// The interface to keyspaces without shards (leaderless keyspaces). The router only passes their
// commands on.
//
// Threads: one reactor.
#pragma once

#include "model/ids.h"
#include "routing/router/router.h"

#include <memory>

namespace ostraka::router {

class KeyspaceServer {
 public:
  KeyspaceServer() = default;
  KeyspaceServer(const KeyspaceServer&) = delete;
  KeyspaceServer& operator=(const KeyspaceServer&) = delete;
  virtual ~KeyspaceServer() = default;

  [[nodiscard]] virtual bool serves(model::KeyspaceId keyspace) const = 0;
  // A session for these keyspaces only. It keeps per-key order and never applies a write twice.
  [[nodiscard]] virtual std::unique_ptr<Session> open_session() = 0;
};

}  // namespace ostraka::router
