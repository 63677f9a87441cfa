// Fuzzes the packet decoder. An accepted packet must encode to the same bytes, and a member that
// receives it must keep its invariants.
#include "base/assert.h"
#include "protocol/swim/swim.h"
#include "protocol/swim/wire.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

namespace {

using namespace ostraka;
using namespace ostraka::protocol::swim;

constexpr std::array kMembers{model::NodeId(1), model::NodeId(2), model::NodeId(3)};
constexpr int kTicks = 40;

void try_member(const Packet& packet) {
  Swim member({.cluster = packet.cluster, .self = kMembers[0], .now = {}}, {});
  member.set_members(kMembers);
  Effects effects;
  member.tick({}, effects);
  member.receive({}, kMembers[1], packet, effects);
  const std::uint64_t heard = member.view().find(kMembers[2])->incarnation;
  for (int i = 0; i < kTicks; ++i) {
    member.tick(member.deadline(), effects);
  }
  OSTRAKA_ASSERT(member.view().find(kMembers[2])->incarnation == heard, "only its owner raises it");
  OSTRAKA_ASSERT(member.view().all_from(0).size() == kMembers.size(), "no packet adds a member");
  OSTRAKA_ASSERT(member.view().own().state == State::alive, "a member knows better");
  for (const Send& send : effects.sends) {
    OSTRAKA_ASSERT(member.view().find(send.to) != nullptr, "it speaks to members only");
    OSTRAKA_ASSERT(decode_packet(encode(send.packet)).has_value(), "and so that they understand");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string input(data, data + size);
  if (const base::Result<Packet> packet = decode_packet(input); packet.has_value()) {
    OSTRAKA_ASSERT(encode(*packet) == input, "a packet has one form");
    try_member(*packet);
  }
  return 0;
}
