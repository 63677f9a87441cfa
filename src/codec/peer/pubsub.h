// Pub/sub between nodes: published messages and subscriber counts. Format:
// docs/formats/publication.md.
//
// Threads: value types, not shared.
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::codec {

// The numbers are part of the wire format and are never reused.
enum class ChannelKind : std::uint8_t {
  channel = 0,
  pattern = 1,  // a channel pattern; never the target of a publish
  shard = 2,    // SPUBLISH, SSUBSCRIBE: a separate namespace
  setting = 3,  // only in a ListenerCount: a setting that all nodes must agree on
};
inline constexpr std::size_t kChannelKinds = 3;  // excluding `setting`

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

// Reads the next item. nullopt at the end, or for malformed input, which marks the reader as bad.
[[nodiscard]] std::optional<PublishedMessage> next_message(base::Reader& in);
[[nodiscard]] std::optional<ListenerCount> next_count(base::Reader& in);

}  // namespace ostraka::codec
