// The main reactor's way to a replica on another reactor, for the path of a command. Its methods
// are those of replica::Replica, but send messages instead of stopping that reactor.
//
// Threads: the main reactor. Ownership: the store; valid until the replica is closed.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"
#include "protocol/core/effects.h"
#include "replication/replica/read.h"
#include "replication/replica/replica.h"

#include <span>

namespace ostraka::store {

class ReplicaProxy {
 public:
  ReplicaProxy() = default;
  ReplicaProxy(const ReplicaProxy&) = delete;
  ReplicaProxy& operator=(const ReplicaProxy&) = delete;
  virtual ~ReplicaProxy() = default;

  // As of the replica's last report. Like any knowledge of a leader, it is only a hint.
  [[nodiscard]] virtual const protocol::RoleChange& role() const = 0;
  [[nodiscard]] bool leads() const { return role().role == protocol::Role::leader; }
  // What the replica had applied when it served the read that completed last.
  [[nodiscard]] virtual replica::LogPosition applied_at_last_read() const = 0;

  // Errors arrive through SessionListener::on_refused(), as from a remote leader.
  virtual void submit_commands(model::SessionId session, model::Serial first_serial,
                               model::Serial acknowledged,
                               std::span<const base::ByteView> commands) = 0;
  virtual void register_session(model::SessionId session) = 0;
  virtual void expect_command() = 0;
  // Never completes synchronously. It is cancelled with Store::cancel_read().
  virtual void read(replica::Read& read) = 0;
};

}  // namespace ostraka::store
