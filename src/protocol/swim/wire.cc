#include "protocol/swim/wire.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace ostraka::protocol::swim {
namespace {

constexpr std::uint8_t kPacketFormat = 1;
// Member, incarnation, state, number of accusers, length of the value.
constexpr std::size_t kRumourHeadBytes = 4 + 8 + 1 + 1 + 2;

Rumour read_rumour(base::Reader& in) {
  Rumour rumour{.member = model::NodeId(in.u32()), .incarnation = in.u64()};
  const std::uint8_t state = in.u8();
  rumour.state = static_cast<State>(state);
  const std::size_t accusers = in.u8();
  while (rumour.accusers.size() < std::min(accusers, kAccusersMax)) {
    rumour.accusers.emplace_back(in.u32());
  }
  rumour.value = in.raw(in.u16());
  if (rumour.incarnation > kIncarnationMax || state > static_cast<std::uint8_t>(State::dead) ||
      accusers > kAccusersMax || (rumour.state == State::alive) != (accusers == 0) ||
      rumour.value.size() > kValueBytesMax) {
    in.mark_bad();
  }
  return rumour;
}

}  // namespace

std::size_t bytes_of(const Rumour& rumour) {
  return kRumourHeadBytes + sizeof(std::uint32_t) * rumour.accusers.size() + rumour.value.size();
}

std::string encode(const Packet& packet) {
  std::string bytes;
  base::Writer out(bytes);
  out.u8(kPacketFormat);
  out.u8(static_cast<std::uint8_t>(packet.kind));
  out.u64(packet.cluster.value());
  out.i64(packet.stamp);
  out.u32(packet.subject.value());
  out.u32(static_cast<std::uint32_t>(packet.wait_timeout.as_microseconds()));
  out.u16(static_cast<std::uint16_t>(packet.rumours.size()));
  for (const Rumour& rumour : packet.rumours) {
    out.u32(rumour.member.value());
    out.u64(rumour.incarnation);
    out.u8(static_cast<std::uint8_t>(rumour.state));
    out.u8(static_cast<std::uint8_t>(rumour.accusers.size()));
    for (const model::NodeId accuser : rumour.accusers) {
      out.u32(accuser.value());
    }
    out.u16(static_cast<std::uint16_t>(rumour.value.size()));
    out.raw(rumour.value);
  }
  return bytes;
}

base::Result<Packet> decode_packet(base::ByteView bytes) {
  base::Reader in(bytes);
  if (in.u8() != kPacketFormat && in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "gossip");
  }
  const std::uint8_t kind = in.u8();
  if (kind < static_cast<std::uint8_t>(Kind::ping) ||
      kind > static_cast<std::uint8_t>(Kind::pull)) {
    return base::fail(base::ErrorCode::malformed, "gossip");
  }
  Packet packet{.cluster = model::ClusterId(in.u64()),
                .kind = static_cast<Kind>(kind),
                .stamp = in.i64(),
                .subject = model::NodeId(in.u32()),
                .wait_timeout = base::Duration::microseconds(in.u32())};
  if (bytes.size() > kPacketBytesMax || packet.wait_timeout > kProbeTimeoutMax) {
    in.mark_bad();
  }
  for (std::uint16_t left = in.u16(); left > 0 && in.ok(); --left) {
    packet.rumours.push_back(read_rumour(in));
  }
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "gossip");
  }
  return packet;
}

}  // namespace ostraka::protocol::swim
