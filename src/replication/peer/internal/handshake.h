// The handshake's cryptography. Two nodes prove to each other that they know the cluster secret,
// with proofs bound to fresh nonces, both identities and this connection (docs/formats/peer.md).
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/digest/sha256.h"
#include "base/result.h"
#include "codec/peer/peer_frame_greeting.h"
#include "model/ids.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::peer::internal {

inline constexpr std::uint16_t kVersionMin = 1;
inline constexpr std::uint16_t kVersionMax = 1;
inline constexpr std::uint64_t kFeatureLineage = 2;  // replication/peer/lineage.h
inline constexpr std::uint64_t kFeatureSharing = 4;  // sharing.h

// The encoded handshake so far, which the proofs cover.
struct Transcript {
  std::string challenge;
  std::string hello;
  std::string welcome;
};

// The checksum seeds of the two directions after the handshake, and a number by which both ends
// know the connection.
struct FrameSeeds {
  std::uint64_t from_dialler = 0;
  std::uint64_t from_acceptor = 0;
  std::uint64_t connection_id = 0;
};

// A nonce that is unpredictable without the secret, and never repeats for this seed.
[[nodiscard]] codec::PeerNonce make_nonce(base::ByteView secret, std::uint64_t seed,
                                          std::uint64_t counter);

// Encodes `hello` with its proof into transcript.hello.
void sign_hello(base::ByteView secret, codec::PeerHello hello, Transcript& transcript);
// transcript.challenge and transcript.hello are set. True when the dialler knows the secret.
[[nodiscard]] bool verify_hello(base::ByteView secret, const Transcript& transcript);

void sign_welcome(base::ByteView secret, codec::PeerWelcome welcome, Transcript& transcript);
[[nodiscard]] bool verify_welcome(base::ByteView secret, const Transcript& transcript);

[[nodiscard]] FrameSeeds frame_seeds(base::ByteView secret, const Transcript& transcript);

// The highest protocol version that both sides support, if any.
[[nodiscard]] std::optional<std::uint16_t> common_version(std::uint16_t peer_min,
                                                          std::uint16_t peer_max);

}  // namespace ostraka::peer::internal
