// The messages and durable records of the replication protocols: metadata only, never payloads.
//
// One flat message type serves every engine (Raft, Multi-Paxos, ZAB, chain, primary-backup), so the
// driver, the peer codec and the simulator are engine-independent. docs/design/0001 maps each
// engine's messages and durable writes onto these fields. Each engine defines its own `kind`
// values.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "model/membership.h"

#include <cstdint>
#include <memory>
#include <vector>

namespace ostraka::protocol {

enum class EntryKind : std::uint8_t {
  data = 0,           // payload: commands, opaque to protocols
  noop = 1,           // empty; opens a leader's term, or fills a Paxos gap
  configuration = 2,  // payload: an encoded model::Configuration
};

// One log entry without its payload. For Multi-Paxos `term` is the ballot at which the slot was
// accepted.
struct EntryMeta {
  model::LogIndex index;
  model::Term term;
  EntryKind kind = EntryKind::data;
  std::uint32_t payload_bytes = 0;
  friend bool operator==(const EntryMeta&, const EntryMeta&) = default;
};

// A configuration entry's content. Shared because the log, messages and the active configuration
// hold the same value.
struct ConfigurationAt {
  model::LogIndex index;
  std::shared_ptr<const model::Configuration> configuration;
};

// The state that must survive a restart besides the entries.
// Raft: term, vote.
// Multi-Paxos: term = promised ballot, second_term = a chosen prefix.
// ZAB: term = accepted epoch, vote = the leader of that epoch, second_term = current epoch.
struct HardState {
  model::Term term;
  model::NodeId vote;
  model::Term second_term;
  friend bool operator==(const HardState&, const HardState&) = default;
};

// Describes a snapshot: the state after applying everything up to `index`.
struct SnapshotMeta {
  model::LogIndex index;
  model::Term term;
  std::shared_ptr<const model::Configuration> configuration;
};

// The bit of Message::flags that belongs to the driver; engines never see it. No commit is expected
// to wait for the message's entries, so they may be delayed briefly to share a packet or a sync.
inline constexpr std::uint8_t kFlagCanWait = 128;

struct Message {
  model::NodeId from;
  model::NodeId to;
  std::uint8_t kind = 0;
  bool reject = false;
  std::uint8_t flags = 0;      // engine-defined, except kFlagCanWait
  model::Term term;            // sender's term, ballot or epoch
  model::LogIndex index;       // e.g. the entry before `entries`, or the index acknowledged
  model::Term log_term;        // term of the entry at `index`
  model::LogIndex commit;      // sender's commit index
  model::LogIndex hint_index;  // back-tracking hint
  model::Term hint_term;       // back-tracking hint
  std::uint64_t context = 0;   // echoed by the reply: read round, probe number
  // The sender's monotonic clock at send time; echoed by the reply, for leases.
  base::Instant stamp;
  // Set by the driver beside a stamp: the sender's lease; 0 is model::kLeaseMsDefault.
  std::uint32_t lease_ms = 0;
  std::vector<EntryMeta> entries;  // the driver attaches the payloads
  // The content of the configuration entries among `entries`.
  std::vector<ConfigurationAt> configurations;
  // A send option, not on the wire: deliver after the entries already sent to `to`, like a message
  // with entries. Other messages may overtake entries.
  bool after_entries = false;

  void reset();  // back to defaults, keeps capacity
};

}  // namespace ostraka::protocol
