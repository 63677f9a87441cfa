// The outputs of a protocol step, like Ready in etcd's raft. The caller owns and reuses one
// Effects, so the steady state allocates nothing.
//
// The type enforces durability ordering: a message that depends on stable storage goes into
// send_after_durable with the token of its Append, so the driver cannot send it early by mistake.
#pragma once

#include "base/recycled_vector.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "model/membership.h"
#include "protocol/core/event.h"
#include "protocol/core/message.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::protocol {

// One atomic durable write: truncation, then entries, then hard state. The driver echoes (token,
// term, index) in Durable. Payloads of local proposals come from Propose (see Effects::proposed),
// those of configuration entries from `configurations`, and all others from the message of the
// Received event being stepped.
struct Append {
  bool present = false;  // false: this step writes nothing
  AppendToken token;
  model::Term term;       // the term under which this write is made; echoed
  model::LogIndex index;  // the last index of `entries`, or of the log when there are none; echoed
  // First index of the suffix to truncate (Raft); unset for slot engines.
  std::optional<model::LogIndex> truncate_from;
  // In increasing index order. A slot engine may leave gaps and overwrite slots.
  std::vector<EntryMeta> entries;
  std::vector<ConfigurationAt> configurations;
  std::optional<HardState> hard_state;

  void reset();  // keeps capacity
};

struct DelayedMessage {
  AppendToken token;  // sent once this token, and so every earlier token, is durable
  Message message;

  void reset() { message.reset(); }
};

struct TimerRequest {
  TimerId id;
  base::Instant deadline;  // replaces the timer's earlier deadline; Instant::never() disarms
};

// The answer to Propose: the log position of the entry. The proposal is committed when apply_upto
// reaches that index AND the entry there has this term.
struct Proposed {
  RequestId id;
  model::LogIndex index;
  model::Term term;
};

// A read barrier has passed. Serve the read from a state with applied >= index.
struct ReadReady {
  RequestId id;
  model::LogIndex index;
};

// A request failed. The code says whether the outcome is definite.
struct RequestFailed {
  RequestId id;
  base::ErrorCode code;
  model::NodeId leader_hint;  // none when unknown
};

// A membership change has taken effect, or a leadership transfer has finished.
struct RequestDone {
  RequestId id;
};

struct SendSnapshot {
  model::NodeId to;
  model::LogIndex at_least;  // a snapshot older than this index is useless to the peer
};

enum class Role : std::uint8_t { learner, follower, pre_candidate, candidate, leader };

// The local log is shorter than what this node acknowledged as durable: the disk lost synced
// writes. None of the node's promises can be trusted, so it must stop participating.
struct LogLost {
  model::NodeId reported_by;
  model::LogIndex acknowledged;
  model::LogIndex last;  // the actual end of the log
};

struct RoleChange {
  Role role;
  model::Term term;
  model::NodeId leader;  // none when unknown
};

// One line of a golden event log; rendered by the engine's describe().
struct TraceRecord {
  std::uint16_t kind;
  std::uint64_t a;
  std::uint64_t b;
  std::uint64_t c;
};

struct Effects {
  Append append;  // at most one per step
  base::RecycledVector<Message> send_now;
  base::RecycledVector<DelayedMessage> send_after_durable;
  // Entries up to here are committed and locally durable. Never decreases; 0 = unchanged.
  model::LogIndex apply_upto;
  std::vector<TimerRequest> timers;
  std::vector<Proposed> proposed;
  std::vector<ReadReady> reads;
  std::vector<RequestFailed> failed;
  std::vector<RequestDone> done;
  std::vector<SendSnapshot> send_snapshot;
  std::optional<SnapshotMeta> install_snapshot;
  bool discard_snapshot = false;
  // the received message was invalid and had no effect
  bool message_refused = false;
  std::optional<LogLost> log_lost;
  std::optional<RoleChange> role_change;
  // set when the configuration in use changed
  std::shared_ptr<const model::Configuration> configuration;
  // Asks the directory to record this configuration if it holds the preceding serial. The result
  // arrives as PrimaryConfigKnown. If the request or its result is lost, the engine retries.
  std::shared_ptr<const model::PrimaryConfig> primary_config;
  std::vector<TraceRecord> trace;

  // Empties every outbox and keeps its capacity.
  void clear();
};

}  // namespace ostraka::protocol
