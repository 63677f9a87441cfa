// Keyspace notifications: the notify-keyspace-events setting, and the pub/sub messages for events.
//
// Threads: values; the channels' reactor.
#pragma once

#include "base/bytes.h"
#include "gateway/resp/pubsub/channels.h"
#include "storage/kv/key_watcher.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::gateway::resp {

// Bits of kv::EventKind, plus these two bits, which select the notification channels.
using EventClasses = std::uint16_t;
inline constexpr EventClasses kKeyspaceChannel = 1U << 14U;  // K, __keyspace@N__:key
inline constexpr EventClasses kKeyeventChannel = 1U << 15U;  // E, __keyevent@N__:event

// Parses Redis' flag letters. Returns nullopt if a letter is unknown.
[[nodiscard]] std::optional<EventClasses> parse_event_classes(base::ByteView letters);
[[nodiscard]] std::string format_event_classes(EventClasses classes);
// No event is published unless K or E is set.
[[nodiscard]] constexpr EventClasses wanted_kinds(EventClasses classes) {
  constexpr EventClasses kChannels = kKeyspaceChannel | kKeyeventChannel;
  return (classes & kChannels) == 0 ? 0 : classes & static_cast<EventClasses>(~kChannels);
}

// Whether an event goes to the subscribers of this node or of every node.
enum class Audience : std::uint8_t { here, everywhere };
void publish_event(Channels& channels, Audience audience, std::uint32_t database,
                   const kv::KeyEvent& event);
[[nodiscard]] bool publishes_misses(const Channels& channels);
// Publishes `keymiss` for a read command that asked for a string value and found no key.
void publish_missed_events(Channels& channels, std::uint32_t database, base::ByteView command);

}  // namespace ostraka::gateway::resp
