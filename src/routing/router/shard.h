// What the router needs from the shard's local replica. It is a narrow view of replica::Replica, so
// that tests can substitute a scripted shard.
//
// Threads: the main reactor. Errors and guarantees are those of replication/replica/replica.h,
// except that a replica on another reactor refuses commands later, through
// SessionListener::on_refused().
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "replication/replica/listener.h"
#include "replication/replica/replica.h"
#include "storage/kv/state_machine.h"

#include <optional>
#include <span>

namespace ostraka::router {

class Shard {
 public:
  Shard() = default;
  Shard(const Shard&) = delete;
  Shard& operator=(const Shard&) = delete;
  virtual ~Shard() = default;

  [[nodiscard]] virtual bool leads() const = 0;
  // None when unknown.
  [[nodiscard]] virtual model::NodeId leader() const = 0;
  // The local replica's current Replica::term(). None if reads must be forwarded without it.
  [[nodiscard]] virtual model::Term term() const { return {}; }
  [[nodiscard]] virtual bool is_executing_long_command() const { return false; }
  [[nodiscard]] virtual base::Status submit_commands(model::SessionId session,
                                                     model::Serial first_serial,
                                                     model::Serial acknowledged,
                                                     std::span<const base::ByteView> commands) = 0;
  [[nodiscard]] virtual base::Status register_session(model::SessionId session) = 0;
  virtual void expect_command() {}
  virtual void read(replica::Read& read) = 0;
  virtual void cancel_read(replica::Read& read) = 0;
  [[nodiscard]] virtual base::WallTime log_time_now() const = 0;
  // A call is waiting, and no leader is known or reachable. A quiesced local replica must then look
  // for a leader, with priority over shards that have no waiting calls.
  virtual void seek_leader() {}
  // The locally applied state, or null without a replica. Used to check awaited keys.
  [[nodiscard]] virtual kv::StateMachine* state() { return nullptr; }
  // What the local replica has applied, or less; none without a replica. While a local read
  // completes, it is exactly the state that was read.
  [[nodiscard]] virtual std::optional<replica::LogPosition> applied() {
    const kv::StateMachine* const local = state();
    if (local == nullptr) {
      return std::nullopt;
    }
    return replica::LogPosition{.index = local->applied(), .term = local->applied_term()};
  }
};

}  // namespace ostraka::router
