// The handshake between two nodes: challenge (from the acceptor), hello (from the dialler), then
// welcome or refuse. This file only encodes; authentication is in src/replication/peer. Format:
// docs/formats/peer.md.
//
// Threads: pure functions. Decoding errors: malformed (also if the other side is not a peer),
// format_unknown.
#pragma once

#include "base/bytes.h"
#include "base/digest/sha256.h"
#include "base/result.h"
#include "model/cluster_version.h"
#include "model/ids.h"

#include <array>
#include <cstdint>
#include <string>

namespace ostraka::codec {

// The frame size limit before authentication.
inline constexpr std::size_t kPeerGreetingBytesMax = 512;

using PeerNonce = std::array<std::uint8_t, 16>;

// The replication engine that is implied if the handshake names none.
inline constexpr std::uint8_t kPeerEngineRaft = 1;

struct PeerChallenge {
  std::uint16_t version_min = 0;
  std::uint16_t version_max = 0;
  PeerNonce nonce = {};
  friend bool operator==(const PeerChallenge&, const PeerChallenge&) = default;
};

struct PeerHello {
  std::uint16_t version_min = 0;
  std::uint16_t version_max = 0;
  std::uint64_t features = 0;
  model::ClusterId cluster;  // none: not in a cluster yet (calls only)
  model::NodeId node;        // none: not a member yet (calls only)
  model::Incarnation incarnation;
  model::NodeId target;      // the node that the dialler expects; none: any node
  std::uint8_t channel = 0;  // 0 control, 1 bulk, 2 call
  PeerNonce nonce = {};
  std::uint8_t engine = kPeerEngineRaft;  // its number (protocol/engines)
  // The highest cluster version that the sender's binary supports.
  model::ClusterVersion knows = model::kClusterVersionFirst;
  base::Digest256 mac = {};
  friend bool operator==(const PeerHello&, const PeerHello&) = default;
};

struct PeerWelcome {
  std::uint16_t version = 0;
  std::uint64_t features = 0;
  model::ClusterId cluster;
  model::NodeId node;
  model::Incarnation incarnation;
  std::uint8_t engine = kPeerEngineRaft;
  model::ClusterVersion knows = model::kClusterVersionFirst;
  base::Digest256 mac = {};
  friend bool operator==(const PeerWelcome&, const PeerWelcome&) = default;
};

// Why a node refuses a connection. The numbers are part of the wire format and are never reused.
enum class RefuseReason : std::uint8_t {
  malformed = 1,
  version = 2,          // no protocol version in common
  unauthenticated = 3,  // the secrets differ
  cluster = 4,          // it belongs to another cluster
  target = 5,           // the dialler expected another node
  unknown_member = 6,   // not, or no longer, a member
  incarnation = 7,      // the member's disk was replaced
  engine = 8,           // it uses another replication engine
  certificate = 9,      // issued for another name; only on encrypted connections
  duplicate = 10,       // another process runs on a copy of the same data directory
};

struct PeerRefusal {
  RefuseReason reason = RefuseReason::malformed;
  std::string text;  // human-readable, up to 200 bytes
  friend bool operator==(const PeerRefusal&, const PeerRefusal&) = default;
};

[[nodiscard]] std::string_view name_of(RefuseReason reason);

// Each appends to `out`. The MAC comes last, so it covers the encoding without its last 32 bytes.
void encode_challenge(const PeerChallenge& challenge, std::string& out);
void encode_hello(const PeerHello& hello, std::string& out);
void encode_welcome(const PeerWelcome& welcome, std::string& out);
void encode_refusal(const PeerRefusal& refusal, std::string& out);

[[nodiscard]] base::Result<PeerChallenge> decode_challenge(base::ByteView encoded);
[[nodiscard]] base::Result<PeerHello> decode_hello(base::ByteView encoded);
[[nodiscard]] base::Result<PeerWelcome> decode_welcome(base::ByteView encoded);
[[nodiscard]] base::Result<PeerRefusal> decode_refusal(base::ByteView encoded);

}  // namespace ostraka::codec
