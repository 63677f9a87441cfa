// Tests of the SWIM packet encoding.
#include "protocol/swim/wire.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

namespace ostraka::protocol::swim {
namespace {

using model::NodeId;
using namespace std::string_literals;

Packet example() {
  return {.cluster = model::ClusterId(7),
          .kind = Kind::ping_request,
          .stamp = 5,
          .subject = NodeId(3),
          .wait_timeout = base::Duration::microseconds(258),
          .rumours = {{NodeId(3), 4, State::suspect, {NodeId(2)}, "v"}}};
}

TEST(Wire, IsAsItIsWrittenDown) {
  const std::string bytes = "\1\3\7\0\0\0\0\0\0\0\5\0\0\0\0\0\0\0\3\0\0\0\2\1\0\0\1\0"s +
                            "\3\0\0\0\4\0\0\0\0\0\0\0\1\1\2\0\0\0\1\0v"s;
  EXPECT_EQ(encode(example()), bytes);
  EXPECT_EQ(decode_packet(bytes), example());
  EXPECT_EQ(bytes.size(), kHeadBytes + bytes_of(example().rumours[0]));
}

TEST(Wire, RejectsTruncatedOversizedAndNewerPackets) {
  std::string bytes = encode(example());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_EQ(decode_packet(bytes.substr(0, size)).error().code, base::ErrorCode::malformed);
  }
  EXPECT_EQ(decode_packet(bytes + "x").error().code, base::ErrorCode::malformed);
  bytes[0] = 2;
  EXPECT_EQ(decode_packet(bytes).error().code, base::ErrorCode::format_unknown);
}

TEST(Wire, RefusesWhatIsBeyondItsBounds) {
  const std::vector<std::function<void(Packet&)>> spoilers{
      [](Packet& it) { it.kind = Kind{}; },
      [](Packet& it) { it.wait_timeout = kProbeTimeoutMax * 2; },
      [](Packet& it) { it.rumours[0].incarnation = kIncarnationMax + 1; },
      [](Packet& it) { it.rumours[0].state = State::alive; },
      [](Packet& it) { it.rumours[0].accusers.clear(); },
      [](Packet& it) { it.rumours[0].accusers.resize(kAccusersMax + 1); },
      [](Packet& it) { it.rumours[0].value.resize(kValueBytesMax + 1); },
      [](Packet& it) { it.rumours.resize(kPacketBytesMax / bytes_of({}) + 1); }};
  for (const auto& spoil : spoilers) {
    Packet packet = example();
    spoil(packet);
    EXPECT_FALSE(decode_packet(encode(packet)).has_value());
  }
}

}  // namespace
}  // namespace ostraka::protocol::swim
