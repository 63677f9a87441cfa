#include "gateway/resp/pubsub/channels.h"

#include "base/assert.h"
#include "base/glob.h"
#include "gateway/resp/cluster/cluster_view.h"
#include "gateway/resp/options.h"

#include <algorithm>
#include <charconv>
#include <system_error>

namespace ostraka::gateway::resp {

using codec::ChannelKind;

namespace {

constexpr std::string_view kKeyEvents = "notify-keyspace-events";

// In Redis, not even `*` matches the empty name.
bool matches_channel(base::ByteView pattern, base::ByteView channel) {
  return channel.empty() ? pattern.empty() : base::glob_matches(pattern, channel);
}

// The text after the '@' of a keyspace notification channel; empty for any other channel.
base::ByteView database_part_of(const codec::PublishedMessage& message) {
  for (const std::string_view prefix : {"__keyspace@", "__keyevent@"}) {
    if (message.kind == ChannelKind::channel && message.channel.starts_with(prefix)) {
      return message.channel.substr(prefix.size());
    }
  }
  return {};
}

// The text with which every channel begins that the subscription matches.
base::ByteView fixed_start_of(ChannelKind kind, base::ByteView name) {
  return kind == ChannelKind::pattern ? name.substr(0, name.find_first_of("*?[\\")) : name;
}

// Whether the subscription is only for messages that the server publishes.
bool is_for_server_messages(ChannelKind kind, base::ByteView name) {
  const base::ByteView start = fixed_start_of(kind, name);
  return kind != ChannelKind::shard &&
         (start.starts_with("__keyspace@") || start.starts_with("__keyevent@") ||
          (kind == ChannelKind::pattern && name.starts_with("__key*")) ||
          name == "__redis__:invalidate" || name == "+switch-master");
}

bool may_match_notifications(ChannelKind kind, base::ByteView name, std::uint32_t database) {
  const base::ByteView start = fixed_start_of(kind, name);
  const auto may_match = [&](const char* family) {
    const std::string prefix = family + std::to_string(database) + "__:";
    return start.starts_with(prefix) || (start.size() < name.size() && prefix.starts_with(start));
  };
  return kind != ChannelKind::shard && (may_match("__keyspace@") || may_match("__keyevent@"));
}

bool is_hit_by(const MessageGap& gap, ChannelKind kind, base::ByteView name,
               const ChannelListener& listener) {
  if (gap.of_publishers && !is_for_server_messages(kind, name)) {
    return true;
  }
  // The clients of an address with one keyspace know it as database 0.
  return std::ranges::any_of(gap.databases, [&](std::uint32_t database) {
    if (listener.keyspace != nullptr) {
      return listener.keyspace->database() == database && may_match_notifications(kind, name, 0);
    }
    return may_match_notifications(kind, name, database) ||
           (listener.cluster != nullptr && may_match_notifications(kind, name, 0));
  });
}

}  // namespace

base::ByteView ChannelMessage::encoded(codec::RespProtocol protocol) {
  std::string& text = encoded_[protocol == codec::RespProtocol::resp3 ? 1 : 0];
  if (text.empty()) {
    codec::RespWriter writer(text, protocol);
    writer.push(kind_ == ChannelKind::pattern ? 4 : 3);
    if (kind_ == ChannelKind::pattern) {
      writer.bulk("pmessage");
      writer.bulk(pattern_);
    } else {
      writer.bulk(kind_ == ChannelKind::shard ? "smessage" : "message");
    }
    writer.bulk(message_.channel);
    writer.bulk(message_.message);
  }
  return text;
}

std::optional<std::uint32_t> ChannelMessage::database() const {
  const base::ByteView text = database_part_of(message_);
  std::uint32_t number = 0;
  return std::from_chars(text.data(), text.data() + text.size(), number).ec == std::errc()
             ? std::optional(number)
             : std::nullopt;
}

Channels::Channel& Channels::channel(ChannelKind kind, base::ByteView name) {
  Names& names = of(kind);
  const auto found = names.find(name);
  return found != names.end() ? found->second : names[std::string(name)];
}

void Channels::drop_if_unused(ChannelKind kind, Names::iterator at) {
  if (at->second.here.empty() && at->second.elsewhere == 0) {
    of(kind).erase(at);
  }
}

void Channels::notify(ChannelKind kind, base::ByteView name, const Channel& channel) {
  if (peers_ != nullptr) {
    peers_->notify({.kind = kind, .name = name, .count = channel.here.size()});
  }
}

void Channels::ask_to_unmute() {
  if (is_muted_ && peers_ != nullptr) {
    peers_->unmute();
  }
}

void Channels::subscribe(ChannelKind kind, base::ByteView name, ChannelListener& listener) {
  Channel& there = channel(kind, name);
  there.here.push_back(&listener);
  ++local_subscriptions_;
  ask_to_unmute();  // EXEC may run a SUBSCRIBE that was queued before the node muted itself
  has_cluster_listeners_ = has_cluster_listeners_ || listener.cluster != nullptr;
  has_keyspace_listeners_ = has_keyspace_listeners_ || listener.keyspace != nullptr;
  notify(kind, name, there);
}

void Channels::unsubscribe(ChannelKind kind, base::ByteView name, ChannelListener& listener) {
  const auto found = of(kind).find(name);
  OSTRAKA_ASSERT(found != of(kind).end(), "the subscriber is registered");
  std::erase(found->second.here, &listener);
  --local_subscriptions_;
  notify(kind, name, found->second);
  drop_if_unused(kind, found);
}

template <class Wants>
std::uint64_t Channels::deliver_to(const codec::PublishedMessage& message, const Wants& wants) {
  std::uint64_t receivers = 0;
  const auto give = [&](const Channel& channel, ChannelMessage& form, bool by_pattern) {
    for (ChannelListener* const listener : channel.here) {
      if (wants(*listener, by_pattern)) {
        listener->on_message(form);
        ++receivers;
      }
    }
    receivers += channel.elsewhere;
  };
  const Names& names = of(message.kind);
  if (const auto found = names.find(message.channel); found != names.end()) {
    ChannelMessage form(message.kind, {}, message);
    give(found->second, form, /*by_pattern=*/false);
  }
  if (message.kind == ChannelKind::channel) {
    for (const auto& [pattern, channel] : of(ChannelKind::pattern)) {
      if (matches_channel(pattern, message.channel)) {
        ChannelMessage form(ChannelKind::pattern, pattern, message);
        give(channel, form, /*by_pattern=*/true);
      }
    }
  }
  return receivers;
}

// On a Redis Cluster address, database 0 is the cluster keyspace, whose notifications arrive
// through deliver_to_cluster(). Notifications of other databases reach clients of that address only
// by an exact channel subscription.
std::uint64_t Channels::deliver_locally(const codec::PublishedMessage& message) {
  const base::ByteView database =
      has_cluster_listeners_ || has_keyspace_listeners_ ? database_part_of(message) : "";
  if (has_keyspace_listeners_ && !database.empty()) {
    deliver_as_database_zero(message, database);
  }
  return deliver_to(message, [database](const ChannelListener& listener, bool by_pattern) {
    return database.empty() ||
           (listener.keyspace == nullptr &&
            (listener.cluster == nullptr || (!by_pattern && !database.starts_with("0__"))));
  });
}

// The clients of a keyspace address get the notifications of that keyspace only.
void Channels::deliver_as_database_zero(const codec::PublishedMessage& message,
                                        base::ByteView database) {
  std::uint32_t number = 0;
  const char* const end = database.data() + database.size();
  const auto [rest, error] = std::from_chars(database.data(), end, number);
  if (error != std::errc()) {
    return;
  }
  std::string name(message.channel.data(), database.data());
  name.append("0").append(rest, end);
  deliver_to({.channel = name, .message = message.message},
             [number](const ChannelListener& listener, bool /*by_pattern*/) {
               return listener.keyspace != nullptr && listener.keyspace->database() == number;
             });
}

void Channels::deliver_sentinel_event(const codec::PublishedMessage& message, bool uses_tls) {
  deliver_to(message, [uses_tls](const ChannelListener& listener, bool /*by_pattern*/) {
    return listener.cluster == nullptr && listener.keyspace == nullptr &&
           listener.uses_tls == uses_tls;
  });
}

void Channels::deliver_to_cluster(model::KeyspaceId keyspace,
                                  const codec::PublishedMessage& message) {
  deliver_to(message, [keyspace](const ChannelListener& listener, bool /*by_pattern*/) {
    return listener.cluster != nullptr && listener.cluster->keyspace() == keyspace;
  });
}

std::uint64_t Channels::publish(const codec::PublishedMessage& message) {
  if (peers_ != nullptr) {
    peers_->publish(message);
  }
  return deliver_locally(message);
}

void Channels::on_gap(const MessageGap& gap) {
  for (const ChannelKind kind : {ChannelKind::channel, ChannelKind::pattern, ChannelKind::shard}) {
    for (const auto& [name, channel] : of(kind)) {
      for (ChannelListener* const listener : channel.here) {
        if (is_hit_by(gap, kind, name, *listener)) {
          listener->on_gap();
        }
      }
    }
  }
}

void Channels::publish_gap(std::uint32_t database) {
  if (peers_ != nullptr) {
    peers_->publish_gap(database);
  }
  on_gap(gap_named(database));
}

void Channels::deliver(const codec::PublishedMessage& message) {
  if (message.kind != ChannelKind::pattern) {
    static_cast<void>(deliver_locally(message));
  }
}

void Channels::set_key_events(std::uint16_t classes, base::WallTime now) {
  constexpr int kBits = 16;
  const auto time = static_cast<std::uint64_t>(now.as_milliseconds());
  key_events_ = (std::max(time, (key_events_ >> kBits) + 1) << kBits) | classes;
  if (peers_ != nullptr) {
    peers_->notify({.kind = ChannelKind::setting, .name = kKeyEvents, .count = key_events_});
  }
}

void Channels::note_remote_subscribers(model::NodeId node, const codec::ListenerCount& count) {
  if (count.kind == ChannelKind::setting) {
    key_events_ =
        std::max(key_events_, count.name == kKeyEvents && !are_key_events_fixed_ ? count.count : 0);
    return;
  }
  RemoteSubscribers& known = remote_[node];
  const auto found = known.find({count.kind, std::string(count.name)});
  const std::uint64_t before = found == known.end() ? 0 : found->second;
  if (before == count.count || (found == known.end() && remote_channels_ >= kRemoteChannelsMax)) {
    return;
  }
  channel(count.kind, count.name).elsewhere += count.count - before;
  if (count.count == 0) {
    known.erase(found);
    --remote_channels_;
    drop_if_unused(count.kind, of(count.kind).find(count.name));
  } else if (found == known.end()) {
    known.emplace(std::pair(count.kind, std::string(count.name)), count.count);
    ++remote_channels_;
  } else {
    found->second = count.count;
  }
}

void Channels::forget(model::NodeId node) {
  const auto known = remote_.find(node);
  if (known == remote_.end()) {
    return;
  }
  for (const auto& [name, count] : known->second) {
    const auto found = of(name.first).find(name.second);
    found->second.elsewhere -= count;
    drop_if_unused(name.first, found);
  }
  remote_channels_ -= known->second.size();
  remote_.erase(known);
}

std::uint64_t Channels::receivers(ChannelKind kind, base::ByteView channel) const {
  std::uint64_t count = listeners(kind, channel);
  if (kind == ChannelKind::channel) {
    for (const auto& [pattern, there] : of(ChannelKind::pattern)) {
      count += matches_channel(pattern, channel) ? there.here.size() + there.elsewhere : 0;
    }
  }
  return count;
}

std::uint64_t Channels::listeners(ChannelKind kind, base::ByteView name) const {
  const auto found = of(kind).find(name);
  return found == of(kind).end() ? 0 : found->second.here.size() + found->second.elsewhere;
}

void Channels::visit(ChannelKind kind, const std::function<void(base::ByteView)>& visitor) const {
  for (const auto& [name, channel] : of(kind)) {
    visitor(name);
  }
}

void Channels::visit_local(const std::function<void(const codec::ListenerCount&)>& visitor) const {
  if (key_events_ != 0) {
    visitor({.kind = ChannelKind::setting, .name = kKeyEvents, .count = key_events_});
  }
  for (std::size_t kind = 0; kind < names_.size(); ++kind) {
    for (const auto& [name, channel] : names_[kind]) {
      if (!channel.here.empty()) {
        visitor(
            {.kind = static_cast<ChannelKind>(kind), .name = name, .count = channel.here.size()});
      }
    }
  }
}

}  // namespace ostraka::gateway::resp
