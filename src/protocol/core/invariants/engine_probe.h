// Describes an engine to the simulator, the tests and the laboratory: its factory, planted bugs,
// invariant checker, message names and capabilities. Each engine has a probe
// (protocol/<engine>/probe.h); the server uses none.
//
// Threads: none. Values and stateless functions; a probe has static lifetime.
#pragma once

#include "protocol/core/event.h"
#include "protocol/core/invariants/cluster_invariants.h"
#include "protocol/core/message.h"
#include "protocol/core/protocol.h"

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace ostraka::protocol {

// The features of an engine. It answers a request for a missing feature with `unsupported`. The
// conformance suite (protocol/testing/conformance.h) checks both cases.
struct Capabilities {
  bool lease = false;       // lease_covers() can be true
  bool transfer = false;    // TransferLeadership
  bool membership = false;  // ChangeMembership by one server, learners
  bool joint = false;       // ChangeMembership with any difference
  bool snapshots = false;   // LogCompacted, and peers that catch up by snapshot
  bool disk_space = false;  // DiskSpace reaches the leader's PeerStatus
};

struct EngineProbe {
  std::string_view name;  // as on the command line: raft, multi-paxos, zab
  Capabilities can;
  // A slot engine's log may have gaps, and an Append may overwrite slots. Other engines only
  // append, after removing a suffix with Append::truncate_from.
  bool slots = false;
  std::unique_ptr<Protocol> (*make)(const ProtocolParts& parts) = nullptr;
  std::unique_ptr<ClusterInvariants> (*make_invariants)(const Settings& settings) = nullptr;
  // Formats a message as one golden-log line: "1->2 vote term 3 last 4/2".
  std::string (*render)(const Message& message) = nullptr;
  // Names indexed by Message::kind; kinds[0] is "any".
  std::span<const std::string_view> kinds;
  // The family of its planted bugs (base/planted_bug.h).
  std::string_view bugs;
  // The timer that makes a node campaign.
  TimerId election_timer;
  // True if an election picks the best history regardless of which node started it, so that only a
  // transfer can select a leader. Otherwise the campaigning node wins if its history is good
  // enough.
  bool elects_best = false;
  // The message kind that carries a follower's lease promise to the leader; 0 = none.
  std::uint8_t promise_kind = 0;
  // Primary-backup only: the replication rules that the test harness uses.
  model::Replication rules = {};
};

// "?" for an unknown kind.
[[nodiscard]] std::string_view kind_name(const EngineProbe& engine, std::uint8_t kind);
// 0 = any or unknown.
[[nodiscard]] std::uint8_t kind_named(const EngineProbe& engine, std::string_view name);

}  // namespace ostraka::protocol
