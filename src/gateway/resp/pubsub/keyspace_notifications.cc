#include "gateway/resp/pubsub/keyspace_notifications.h"

#include "codec/command/operation.h"
#include "gateway/resp/server_info.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace ostraka::gateway::resp {
namespace {

using kv::EventKind;

constexpr EventClasses bit(EventKind kind) { return static_cast<EventClasses>(kind); }

struct Letter {
  char letter;
  EventClasses classes;
};

constexpr EventClasses kAll =
    bit(EventKind::generic) | bit(EventKind::string) | bit(EventKind::list) | bit(EventKind::set) |
    bit(EventKind::hash) | bit(EventKind::sorted_set) | bit(EventKind::expired) |
    bit(EventKind::evicted) | bit(EventKind::stream) | bit(EventKind::module);

// In the order in which Redis prints them. If all classes of A are set, A replaces them.
constexpr Letter kOfAll[] = {
    {'g', bit(EventKind::generic)}, {'$', bit(EventKind::string)},
    {'l', bit(EventKind::list)},    {'s', bit(EventKind::set)},
    {'h', bit(EventKind::hash)},    {'z', bit(EventKind::sorted_set)},
    {'x', bit(EventKind::expired)}, {'e', bit(EventKind::evicted)},
    {'t', bit(EventKind::stream)},  {'d', bit(EventKind::module)},
    {'n', bit(EventKind::created)},
};
constexpr Letter kOthers[] = {
    {'K', kKeyspaceChannel}, {'E', kKeyeventChannel}, {'m', bit(EventKind::missed)}};

template <class Notify>
void for_each_message(EventClasses classes, std::uint32_t database, const kv::KeyEvent& event,
                      const Notify& notify) {
  if ((classes & kKeyspaceChannel) != 0) {
    const std::string channel = fmt::format("__keyspace@{}__:{}", database, event.key);
    notify(codec::PublishedMessage{.channel = channel, .message = event.name});
  }
  if ((classes & kKeyeventChannel) != 0) {
    const std::string channel = fmt::format("__keyevent@{}__:{}", database, event.name);
    notify(codec::PublishedMessage{.channel = channel, .message = event.key});
  }
}

}  // namespace

std::optional<EventClasses> parse_event_classes(base::ByteView letters) {
  EventClasses classes = 0;
  for (const char letter : letters) {
    const auto of_all = std::ranges::find(kOfAll, letter, &Letter::letter);
    const auto other = std::ranges::find(kOthers, letter, &Letter::letter);
    if (letter == 'A') {
      classes |= kAll;
    } else if (of_all != std::end(kOfAll)) {
      classes |= of_all->classes;
    } else if (other != std::end(kOthers)) {
      classes |= other->classes;
    } else {
      return std::nullopt;
    }
  }
  return classes;
}

std::string format_event_classes(EventClasses classes) {
  std::string letters;
  if ((classes & kAll) == kAll) {
    letters = "A";
  } else {
    for (const Letter& each : kOfAll) {
      letters += (classes & each.classes) != 0 ? std::string(1, each.letter) : std::string();
    }
  }
  for (const Letter& each : kOthers) {
    letters += (classes & each.classes) != 0 ? std::string(1, each.letter) : std::string();
  }
  return letters;
}

void publish_event(Channels& channels, Audience audience, std::uint32_t database,
                   const kv::KeyEvent& event) {
  const EventClasses classes = channels.key_events();
  for_each_message(classes, database, event, [&](const codec::PublishedMessage& message) {
    if (audience == Audience::here) {
      channels.deliver(message);
    } else {
      static_cast<void>(channels.publish(message));
    }
  });
  // Only one node broadcasts an event, so Redis Cluster clients also get it once.
  if (audience == Audience::everywhere && channels.has_cluster_listeners()) {
    for_each_message(classes, 0, event, [&](const codec::PublishedMessage& message) {
      channels.deliver_to_cluster(event.keyspace, message);
    });
  }
}

bool publishes_misses(const Channels& channels) {
  return (wanted_kinds(channels.key_events()) & bit(EventKind::missed)) != 0;
}

void publish_missed_events(Channels& channels, std::uint32_t database, base::ByteView command) {
  if (!publishes_misses(channels)) {
    return;
  }
  codec::CommandReader reader(command);
  codec::Operation read;
  if (reader.next(read).value_or(false) && read.code == codec::OpCode::get) {
    publish_event(
        channels, Audience::everywhere, database_of(read.keyspace).value_or(database),
        {.keyspace = read.keyspace, .key = read.key, .kind = EventKind::missed, .name = "keymiss"});
  }
}

}  // namespace ostraka::gateway::resp
