#include "routing/leaderless/messages.h"

#include <utility>

namespace ostraka::leaderless {
namespace {

constexpr unsigned kUnhurriedBit = 0x80;  // in the kind byte

}  // namespace

void append_message(std::string& frame, const Message& message) {
  base::Writer out(frame);
  out.u8(static_cast<std::uint8_t>(std::to_underlying(message.kind) |
                                   (message.is_low_priority ? kUnhurriedBit : 0)));
  out.u64(message.id);
  out.u32(message.keyspace.value());
  out.varint(message.epoch);
  out.u64(message.number);
  out.bytes(message.key);
  out.bytes(message.body);
}

bool take_message(base::Reader& frame, Message& message) {
  const std::uint8_t first = frame.u8();
  const auto kind = static_cast<std::uint8_t>(first & ~kUnhurriedBit);
  if (kind < static_cast<std::uint8_t>(Kind::done) ||
      kind > static_cast<std::uint8_t>(Kind::lease_reply)) {
    return false;
  }
  message.kind = static_cast<Kind>(kind);
  message.is_low_priority = kind != first;
  message.id = frame.u64();
  message.keyspace = model::KeyspaceId(frame.u32());
  message.epoch = frame.varint();
  message.number = frame.u64();
  message.key = frame.bytes();
  message.body = frame.bytes();
  return frame.ok();
}

void append_pair(std::string& list, base::ByteView key, base::ByteView value) {
  base::Writer out(list);
  out.bytes(key);
  out.bytes(value);
}

void append_pair(std::string& list, base::ByteView key, std::uint64_t hash) {
  base::Writer out(list);
  out.bytes(key);
  out.varint(sizeof hash);
  out.u64(hash);
}

std::optional<std::vector<Pair>> parse_pairs(base::ByteView list) {
  std::vector<Pair> pairs;
  base::Reader in(list);
  while (in.remaining() > 0) {
    pairs.push_back({.key = in.bytes(), .value = in.bytes()});
  }
  return in.ok() ? std::optional(std::move(pairs)) : std::nullopt;
}

}  // namespace ostraka::leaderless
