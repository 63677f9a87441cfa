// The packets, options and effects of SWIM.
//
// Threads: none; value types.
#pragma once

#include "base/time.h"
#include "model/ids.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::protocol::swim {

// The numbers are part of the wire format.
enum class State : std::uint8_t { alive = 0, suspect = 1, dead = 2 };

[[nodiscard]] inline std::string_view name_of(State state) {
  constexpr std::array<std::string_view, 3> kNames{"alive", "suspect", "dead"};
  return kNames.at(static_cast<std::size_t>(state));
}

inline constexpr std::size_t kValueBytesMax = 1'024;
inline constexpr std::size_t kAccusersMax = 4;  // the first accuser and three confirmations
inline constexpr std::uint64_t kIncarnationMax = std::uint64_t{1} << 62;
inline constexpr std::size_t kPacketBytesMax = 64U << 10;
inline constexpr base::Duration kProbeTimeoutMax = base::Duration::seconds(60);

// The gossiped state of one member.
struct Rumour {
  model::NodeId member;
  // Raised only by the member itself, when it starts, refutes, or changes its value. Unrelated to
  // the disk's model::Incarnation. 0 = nothing heard from the member yet.
  std::uint64_t incarnation = 0;
  State state = State::alive;
  std::vector<model::NodeId> accusers = {};  // members whose probes failed; empty while alive
  std::string value = {};                    // of this incarnation
  friend bool operator==(const Rumour&, const Rumour&) = default;
};

// The numbers are part of the wire format.
enum class Kind : std::uint8_t {
  ping = 1,
  ack = 2,           // the subject answered: the sender, or the target of its indirect probe
  ping_request = 3,  // asks the receiver to ping the subject
  nack = 4,          // the indirect probe failed too
  push = 5,          // the sender's whole view
  pull = 6,          // the reply to a push, with the sender's whole view
};

struct Packet {
  model::ClusterId cluster = {};
  Kind kind = Kind::ping;
  // The request's send time, in nanoseconds of the requester's clock. Replies echo it.
  std::int64_t stamp = 0;
  model::NodeId subject = {};
  base::Duration wait_timeout = {};  // ping_request: send the nack after this long
  std::vector<Rumour> rumours = {};  // the sender's own rumour comes first
  friend bool operator==(const Packet&, const Packet&) = default;
};

struct Options {
  // The probe interval. A shorter period spreads failures and values sooner, with more messages.
  base::Duration period = base::Duration::milliseconds(200);
  // An ack is overdue when only one in 10^phi of the observed round trips takes longer, within
  // bounds.
  double phi = 3;
  base::Duration timeout_min = base::Duration::milliseconds(50);
  base::Duration timeout_max = base::Duration::seconds(1);
  // Members asked for an indirect probe. With 0, a single bad link causes a suspicion.
  unsigned helpers = 3;
  // A member that misses acks scales its timing by up to 1 + this value. With 0, a slow member
  // declares healthy members dead.
  unsigned slowdown_max = 8;
  // A confirmed suspicion lasts this many periods, times log10(members) if that exceeds 1. An
  // unconfirmed suspicion lasts `suspicion_stretch` times as long.
  unsigned suspicion_periods = 8;
  unsigned suspicion_stretch = 6;
  // A rumour is retransmitted this many times per bit of the member count.
  unsigned retransmissions = 3;
  // The space for rumours per packet, besides the sender's own. One rumour always fits.
  std::size_t rumour_bytes = 1'400;
  // The average interval between full view exchanges (anti-entropy), which repair missed rumours.
  unsigned exchange_periods = 150;
};

struct Send {
  model::NodeId to;
  Packet packet;
};

// Another member's state or value has changed.
struct Change {
  model::NodeId member;
  State state = State::alive;
  friend bool operator==(const Change&, const Change&) = default;
};

// Calls append to it; the caller clears it.
struct Effects {
  std::vector<Send> sends;
  std::vector<Change> changes;
};

}  // namespace ostraka::protocol::swim
