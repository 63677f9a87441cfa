// The wire encoding of SWIM packets: docs/formats/gossip.md.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/swim/types.h"

#include <cstddef>
#include <string>

namespace ostraka::protocol::swim {

// The size of a packet without its rumours.
inline constexpr std::size_t kHeadBytes = 28;

[[nodiscard]] std::string encode(const Packet& packet);
// Errors: format_unknown, malformed.
[[nodiscard]] base::Result<Packet> decode_packet(base::ByteView bytes);
// The encoded size of the rumour.
[[nodiscard]] std::size_t bytes_of(const Rumour& rumour);

}  // namespace ostraka::protocol::swim
