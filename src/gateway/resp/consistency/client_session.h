// What a connection keeps for OSTRAKA.SESSION and OSTRAKA.LAST. The commands are in
// local_guarantees.cc.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "gateway/resp/command_table.h"
#include "model/ids.h"
#include "router/router.h"
#include "router/session_progress.h"

#include <cstdint>
#include <optional>

namespace ostraka::gateway::resp {

// How reads after READONLY are kept from going back.
enum class SessionMechanism : std::uint8_t {
  token,   // a copy answers when it has all that the session has seen
  leader,  // no copy answers
  window,  // none for a while after a write, then any
};

struct ClientSession {
  router::SessionProgress mark = {};
  SessionMechanism mechanism = SessionMechanism::token;
  base::Duration window = {};
  base::WallTime wrote_at = {};
};

// The last command that went to the data.
struct LastCommand {
  const router::Call* call = nullptr;  // compared only: it may be gone; null: it had none
  model::KeyspaceId keyspace = {};
  CommandId id = CommandId::get;
  bool read_only = false;
  router::ConsistencyKind kind = router::ConsistencyKind::linearizable;
  bool is_in_session = false;   // copies have answered that had all that the session had seen
  bool is_of_snapshot = false;  // the commit of a transaction that has read one
  std::optional<base::Certainty> failure = {};
  base::Duration max_staleness = {};
  router::QuorumAcks reached = {};  // of a leaderless keyspace
};

}  // namespace ostraka::gateway::resp
