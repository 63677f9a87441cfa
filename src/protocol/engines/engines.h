// The registry of consensus engines. A cluster keeps one engine for its whole life: the engine's
// number is in every data directory and in every peer handshake.
//
// Threads: none; constants.
#pragma once

#include "protocol/core/protocol.h"

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace ostraka::protocol {

struct Engine {
  std::string_view name;    // as on the command line
  std::uint8_t number = 0;  // stored on disk and sent to peers; never reused
  std::unique_ptr<Protocol> (*make)(const ProtocolParts& parts) = nullptr;
  bool keeps_slots = false;  // Protocol::keeps_slots() of its instances
  // The message kinds with which a candidate requests votes.
  std::array<std::uint8_t, 2> vote_request_kinds = {};
  // The message kind of heartbeats. Their `hint_index` is what the receiver has acknowledged.
  std::uint8_t heartbeat = 0;
};

// The default for new clusters. Also assumed for data directories and handshakes of versions that
// had only one engine.
inline constexpr std::string_view kDefaultEngine = "raft";

[[nodiscard]] std::span<const Engine> engines();
// Null for an unknown name or number.
[[nodiscard]] const Engine* find_engine(std::string_view name);
[[nodiscard]] const Engine* find_engine(std::uint8_t number);
// "raft, multi-paxos, zab", for messages.
[[nodiscard]] std::string engine_names();
// For shards with an external configuration, whatever the cluster's engine is.
[[nodiscard]] std::unique_ptr<Protocol> make_primary_backup(const ProtocolParts& parts);
[[nodiscard]] std::uint8_t primary_backup_heartbeat();

}  // namespace ostraka::protocol
