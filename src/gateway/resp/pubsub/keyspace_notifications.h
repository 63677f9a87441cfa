// Events of keys as Redis tells them: which ones are wanted (notify-keyspace-events), and the
// messages that they become.
//
// Threads: values; the channels' reactor.
#pragma once

#include "base/bytes.h"
#include "gateway/resp/pubsub/channels.h"
#include "kv/key_watcher.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::gateway::resp {

// Bits of kv::EventKind, and these two: on which channels the events are told.
using EventClasses = std::uint16_t;
inline constexpr EventClasses kKeyspaceChannel = 1U << 14U;  // K, __keyspace@N__:key
inline constexpr EventClasses kKeyeventChannel = 1U << 15U;  // E, __keyevent@N__:event

// Redis' letters; none: one of them has no meaning.
[[nodiscard]] std::optional<EventClasses> parse_event_classes(base::ByteView letters);
[[nodiscard]] std::string format_event_classes(EventClasses classes);
// Without a channel nothing is told.
[[nodiscard]] constexpr EventClasses wanted_kinds(EventClasses classes) {
  constexpr EventClasses kChannels = kKeyspaceChannel | kKeyeventChannel;
  return (classes & kChannels) == 0 ? 0 : classes & static_cast<EventClasses>(~kChannels);
}

// Who is told of an event: whoever listens here, or on every node.
enum class Audience : std::uint8_t { here, everywhere };
void publish_event(Channels& channels, Audience audience, std::uint32_t database,
                   const kv::KeyEvent& event);
// The read command has found nothing: `keymiss`, where it asks for the value of a string.
void publish_missed_events(Channels& channels, std::uint32_t database, base::ByteView command);

}  // namespace ostraka::gateway::resp
