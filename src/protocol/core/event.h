// The inputs of a protocol step. Each event carries the current time.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "model/membership.h"
#include "model/primary_config.h"
#include "protocol/core/message.h"

#include <cstdint>
#include <memory>
#include <variant>

namespace ostraka::protocol {

// Identifies an Append effect; strictly increasing within a protocol instance.
using AppendToken = base::StrongOrdinal<struct AppendTokenTag>;
// Chosen by the driver, echoed in the answer.
using RequestId = base::StrongId<struct RequestIdTag>;
// A timer of a protocol instance; engine-defined small numbers.
using TimerId = base::StrongId<struct TimerIdTag, std::uint8_t>;

struct Started {};  // the first event of every instance

struct TimerFired {
  TimerId id;
  // The driver needs no lease now, and prefers fewer messages to a quick failover. An engine may
  // ignore this.
  bool may_pause_heartbeats = false;
};

// A message from a peer. The driver holds the payloads of message.entries until the step returns.
struct Received {
  const Message* message = nullptr;  // not owned; valid during the step
};

// Asks to append an entry. Answered by Effects::proposed or Effects::failed in the same step.
struct Propose {
  RequestId id;
  std::uint32_t payload_bytes = 0;
  // Commit only once the backups have it (Protocol::acks_before_commit).
  bool needs_backups = false;
};

// An Append effect is on stable storage. It echoes token, term and index, so that the engine
// recognises a late completion for an overwritten suffix.
struct Durable {
  AppendToken token;
  model::Term term;
  model::LogIndex index;
};

// The state machine has applied everything up to `index`.
struct Applied {
  model::LogIndex index;
};

// Requests a read index for a linearizable read. Answered, now or later, by Effects::reads or
// Effects::failed.
struct ReadBarrier {
  RequestId id;
};

// Requests a membership change, which the engine validates against its current configuration. With
// `joint` (joint consensus) any change is allowed; otherwise the voters may differ by only one
// server.
struct ChangeMembership {
  RequestId id;
  std::shared_ptr<const model::Configuration> target;
  bool joint = false;
};

struct TransferLeadership {
  RequestId id;
  model::NodeId to;
};

// Reports whether the peer installed the snapshot that Effects::send_snapshot requested.
struct SnapshotSent {
  model::NodeId to;
  model::LogIndex index;
  bool ok = false;
};

// A complete snapshot from a peer is staged locally. Answered by Effects::install_snapshot or
// Effects::discard_snapshot.
struct SnapshotReceived {
  model::NodeId from;
  model::Term leader_term;
  SnapshotMeta meta;
};

// The staged snapshot is durably installed, together with a log that starts after it.
struct SnapshotInstalled {
  SnapshotMeta meta;
};

// The log store dropped entries up to `index`: a peer that needs them gets a snapshot.
struct LogCompacted {
  model::LogIndex index;
};

// The connections to a peer broke and reconnecting failed. Only a hint: it never ends a lease
// promise.
struct PeerUnreachable {
  model::NodeId peer;
};

// Campaign now if allowed (operator, tests).
struct Campaign {};

// Give up leadership, if held (shutdown).
struct StepDown {};

// The state of the local disk. Engines report it to the leader (PeerStatus::disk_full and unfit).
struct DiskSpace {
  bool full = false;  // no room for entries: the leader refuses writes that no quorum could store
  // The node is unfit to lead: log writes hang, or stored data is damaged. Leadership is not
  // transferred to it.
  bool unfit = false;
};

// A primary-backup shard's configuration as recorded in the directory; it may be stale. Engines
// that elect their leader never receive this event.
struct PrimaryConfigKnown {
  std::shared_ptr<const model::PrimaryConfig> primary_config;  // not null
};

using EventBody = std::variant<Started, TimerFired, Received, Propose, Durable, Applied,
                               ReadBarrier, ChangeMembership, TransferLeadership, SnapshotSent,
                               SnapshotReceived, SnapshotInstalled, LogCompacted, PeerUnreachable,
                               Campaign, StepDown, DiskSpace, PrimaryConfigKnown>;

struct Event {
  base::Instant now;  // monotonic, never decreases over the events of an instance
  EventBody body;
};

}  // namespace ostraka::protocol
