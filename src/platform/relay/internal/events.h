// What the two ends of a relayed stream tell each other. Positions count the bytes of one direction
// since the start of the stream.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "port/network.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace ostraka::relay::internal {

// Chosen by the socket's reactor, which reuses it only after the user's Close. Events arrive in
// order, so an event for the old stream cannot reach the new stream.
using StreamId = std::uint32_t;

// A stream reports on_drained() after its output has exceeded this size, as a TCP stream does.
inline constexpr std::size_t kHighWaterBytes = 256U << 10;

struct PeerFacts {
  std::string address;
  std::optional<std::vector<std::string>> certified_names;
  std::string certified_common_name;
};

// From the socket to the user.
struct Accepted {
  std::string listener;  // its address
  PeerFacts peer;
};
struct Input {
  std::size_t notes_size = 0;  // the event's bytes end with the scanner's notes
};
struct Sent {
  std::uint64_t position = 0;  // the kernel has accepted all output before it
};
struct Ended {
  base::Error reason;
  bool is_half_closed = false;
};
using SocketEvent = std::variant<Input, Sent, Ended, std::unique_ptr<Accepted>>;

// From the user to the socket.
struct Output {};  // the event's bytes
struct Credit {
  std::uint64_t position = 0;  // the socket stops reading once its input has reached this position
};
struct Close {
  bool is_abort = false;
};
using UserEvent = std::variant<Output, base::Buffer, Credit, port::InputScanner, Close>;

}  // namespace ostraka::relay::internal
