// The interface through which the parts of a replica call the driver that feeds the protocol.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "protocol/core/event.h"
#include "replication/replica/clock/log_clock.h"

namespace ostraka::replica {

class Driver {
 public:
  Driver() = default;
  Driver(const Driver&) = delete;
  Driver& operator=(const Driver&) = delete;
  virtual ~Driver() = default;

  // Feeds the protocol an event: immediately, or after the events that are already queued.
  virtual void feed(protocol::EventBody body) = 0;
  // Proposes an entry of client data and returns its index. On error the entry is not in the log.
  [[nodiscard]] virtual base::Result<model::LogIndex> propose(const base::Buffer& payload) = 0;
  [[nodiscard]] virtual protocol::RequestId next_request() = 0;
  [[nodiscard]] virtual bool leads() const = 0;
  // As applied on this replica.
  [[nodiscard]] virtual model::ClusterVersion cluster_version() const = 0;
  [[nodiscard]] virtual model::NodeId leader() const = 0;
  // The state machine is consistent: not inside an apply, not installing a snapshot, not failed.
  [[nodiscard]] virtual bool can_read() const = 0;
  // As can_read(), but also between the turns of a long entry, which makes a prefetch wait.
  [[nodiscard]] virtual bool can_prefetch() const = 0;
  // Entries of earlier terms may still have to be applied. Until then, the state of a new leader
  // may refer to tables that have been collected.
  [[nodiscard]] virtual bool is_catching_up() const = 0;
  // Of the log, whether or not it is committed.
  [[nodiscard]] virtual model::LogIndex last_index() const = 0;
  [[nodiscard]] virtual ClockSample sample_clocks() = 0;
  // The end of the last stall of the monotonic clock, plus one lease length. No promise measured by
  // that clock counts before this time.
  [[nodiscard]] virtual base::Instant trusted_from(const ClockSample& sample) = 0;
  // The log accepts only deletes, if anything.
  [[nodiscard]] virtual bool disk_full() const = 0;
  // Whether this replica would accept the command from a client now.
  [[nodiscard]] virtual bool accepts(base::ByteView command) const = 0;
  // The log time is confirmed under this leadership, so commands are accepted from now on.
  virtual void on_clock_ready() = 0;
  // Whether on_clock_ready() was called under this leadership.
  [[nodiscard]] virtual bool is_clock_ready() const = 0;
  // The state machine read damaged data. Returns the error for the client: not_leader if another
  // replica may have the data intact, or else the error itself.
  [[nodiscard]] virtual base::ErrorCode on_damage(const base::Error& error) = 0;
  // Frees cached log entries that are no longer needed.
  virtual void trim_caches() = 0;
  // Quiesces the shard if it is idle.
  virtual void maybe_quiesce() = 0;
  // Ends quiescence. `by` is the sender of the message that causes it; none for a local cause.
  virtual void wake(model::NodeId by) = 0;
};

}  // namespace ostraka::replica
