// What members say to each other, what a member can be tuned by, and what it wants done.
//
// Threads: values.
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

// Numbers are on the wire.
enum class State : std::uint8_t { alive = 0, suspect = 1, dead = 2 };

[[nodiscard]] inline std::string_view name_of(State state) {
  constexpr std::array<std::string_view, 3> kNames{"alive", "suspect", "dead"};
  return kNames.at(static_cast<std::size_t>(state));
}

inline constexpr std::size_t kValueBytesMax = 1'024;
inline constexpr std::size_t kAccusersMax = 4;  // the first one, and three who confirm it
inline constexpr std::uint64_t kIncarnationMax = std::uint64_t{1} << 62;
inline constexpr std::size_t kPacketBytesMax = 64U << 10;
inline constexpr base::Duration kProbeTimeoutMax = base::Duration::seconds(60);

// All that is believed of one member.
struct Rumour {
  model::NodeId member;
  // Raised by the member alone: when it starts, refutes, or changes its value. Not that of its disk
  // (model::Incarnation). 0: nothing was heard from it yet.
  std::uint64_t incarnation = 0;
  State state = State::alive;
  std::vector<model::NodeId> accusers = {};  // whose own probes have failed; none while alive
  std::string value = {};                    // of this incarnation
  friend bool operator==(const Rumour&, const Rumour&) = default;
};

// Numbers are on the wire.
enum class Kind : std::uint8_t {
  ping = 1,
  ack = 2,           // the subject has answered: the sender, or whom it was asked to ping
  ping_request = 3,  // ping the subject for me
  nack = 4,          // the subject has not answered me either
  push = 5,          // all that I believe
  pull = 6,          // the same, in answer
};

struct Packet {
  model::ClusterId cluster = {};
  Kind kind = Kind::ping;
  // When the question left, in nanoseconds of the asker's clock. Answers repeat it.
  std::int64_t stamp = 0;
  model::NodeId subject = {};
  base::Duration wait_timeout = {};  // of a ping_request: the nack is due after it
  std::vector<Rumour> rumours = {};  // the sender's own is the first
  friend bool operator==(const Packet&, const Packet&) = default;
};

struct Options {
  // From one probe to the next. Shorter: failures and values are known sooner, for more messages.
  base::Duration period = base::Duration::milliseconds(200);
  // An answer is overdue when by the round trips so far only one in 10^phi is later, within bounds.
  double phi = 3;
  base::Duration timeout_min = base::Duration::milliseconds(50);
  base::Duration timeout_max = base::Duration::seconds(1);
  // Asked to ping who does not answer. 0: one bad link makes a suspect.
  unsigned helpers = 3;
  // A member that misses answers takes up to 1 + this times as long for everything. 0: a slow
  // member takes healthy ones for dead.
  unsigned slowdown_max = 8;
  // A confirmed suspicion lasts so many periods, times log10 of the members if that is more than 1;
  // one that nobody confirms `suspicion_stretch` times as long.
  unsigned suspicion_periods = 8;
  unsigned suspicion_stretch = 6;
  // A rumour is passed on so many times for each bit of the number of members.
  unsigned retransmissions = 3;
  // Of the rumours on a packet, beside the sender's own. One always fits.
  std::size_t rumour_bytes = 1'400;
  // Between two exchanges of whole views, on average. They bring what rumours have missed.
  unsigned exchange_periods = 150;
};

struct Send {
  model::NodeId to;
  Packet packet;
};

// The state or the value of another member is new.
struct Change {
  model::NodeId member;
  State state = State::alive;
  friend bool operator==(const Change&, const Change&) = default;
};

// Calls add to it; the caller empties it.
struct Effects {
  std::vector<Send> sends;
  std::vector<Change> changes;
};

}  // namespace ostraka::protocol::swim
