#include "codec/peer/pubsub.h"

namespace ostraka::codec {
namespace {

std::optional<ChannelKind> next_kind(base::Reader& in, ChannelKind last) {
  if (!in.ok() || in.remaining() == 0) {
    return std::nullopt;
  }
  const std::uint8_t kind = in.u8();
  if (kind > static_cast<std::uint8_t>(last)) {
    in.mark_bad();
    return std::nullopt;
  }
  return static_cast<ChannelKind>(kind);
}

}  // namespace

void append(const PublishedMessage& message, std::string& out) {
  base::Writer writer(out);
  writer.u8(static_cast<std::uint8_t>(message.kind));
  writer.bytes(message.channel);
  writer.bytes(message.message);
}

void append(const ListenerCount& count, std::string& out) {
  base::Writer writer(out);
  writer.u8(static_cast<std::uint8_t>(count.kind));
  writer.bytes(count.name);
  writer.varint(count.count);
}

std::optional<PublishedMessage> next_message(base::Reader& in) {
  const std::optional<ChannelKind> kind = next_kind(in, ChannelKind::shard);
  if (!kind) {
    return std::nullopt;
  }
  PublishedMessage message{.kind = *kind};
  message.channel = in.bytes();
  message.message = in.bytes();
  return in.ok() ? std::optional(message) : std::nullopt;
}

std::optional<ListenerCount> next_count(base::Reader& in) {
  const std::optional<ChannelKind> kind = next_kind(in, ChannelKind::setting);
  if (!kind) {
    return std::nullopt;
  }
  ListenerCount count{.kind = *kind};
  count.name = in.bytes();
  count.count = in.varint();
  return in.ok() ? std::optional(count) : std::nullopt;
}

}  // namespace ostraka::codec
