// Per-connection state of OSTRAKA.SESSION and OSTRAKA.LAST; the commands are in
// session_commands.cc.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "gateway/resp/command_table.h"
#include "model/ids.h"
#include "routing/router/router.h"
#include "routing/router/session_progress.h"

#include <cstdint>
#include <optional>

namespace ostraka::gateway::resp {

// How a session keeps its reads monotonic after READONLY.
enum class SessionMechanism : std::uint8_t {
  token,   // a replica serves a read if it has everything that the session has seen
  leader,  // only the leader serves reads
  window,  // the leader for a while after a write, then any replica
};

struct ClientSession {
  router::SessionProgress mark = {};
  SessionMechanism mechanism = SessionMechanism::token;
  base::Duration window = {};
  base::WallTime wrote_at = {};
};

// The last command that accessed data.
struct LastCommand {
  const router::Call* call = nullptr;  // only compared, as it may dangle; null: no call
  model::KeyspaceId keyspace = {};
  CommandId id = CommandId::get;
  bool read_only = false;
  router::ConsistencyKind kind = router::ConsistencyKind::linearizable;
  bool is_in_session = false;   // served by replicas that had caught up with the session
  bool is_of_snapshot = false;  // the commit of a snapshot transaction
  std::optional<base::Certainty> failure = {};
  base::Duration max_staleness = {};
  router::QuorumAcks reached = {};  // for a leaderless keyspace
};

}  // namespace ostraka::gateway::resp
