// What nodes tell each other of channels: messages, and how many listen where. Format:
// docs/formats/publication.md.
//
// Threads: values; no sharing.
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::codec {

// Numbers are on the wire: never re-used.
enum class ChannelKind : std::uint8_t {
  channel = 0,
  pattern = 1,  // of channels; nothing is published to one
  shard = 2,    // SPUBLISH, SSUBSCRIBE: names of their own
  setting = 3,  // no channel, and only in a ListenerCount: what all nodes have to agree on
};
inline constexpr std::size_t kChannelKinds = 3;  // without settings

struct PublishedMessage {
  ChannelKind kind = ChannelKind::channel;
  base::ByteView channel = {};
  base::ByteView message = {};
};

struct ListenerCount {
  ChannelKind kind = ChannelKind::channel;
  base::ByteView name = {};
  std::uint64_t count = 0;
};

void append(const PublishedMessage& message, std::string& out);
void append(const ListenerCount& count, std::string& out);

// Takes one from the front; none at the end, and where the rest is malformed (the reader says so).
[[nodiscard]] std::optional<PublishedMessage> next_message(base::Reader& in);
[[nodiscard]] std::optional<ListenerCount> next_count(base::Reader& in);

}  // namespace ostraka::codec
