#include "node/redis/pubsub_frames.h"

#include <utility>

namespace ostraka::node {
namespace {

// A frame of this size is sent before the end of the turn. A single message may be larger.
constexpr std::size_t kFrameBytes = std::size_t{1} << 20;
// Flags in the first byte of a `listeners` frame.
constexpr unsigned kAnew = 1;  // replaces all earlier counts
constexpr unsigned kAsks = 2;  // requests the receiver's counts
// Since cluster version 5.
constexpr unsigned kMuted = 4;     // the sender wants no messages
constexpr unsigned kUnmute = 8;    // the sender wants messages again, and a confirmation
constexpr unsigned kUnmuted = 16;  // the confirmation
// Clients that subscribe for one reply at a time should not wait for a round trip each time.
constexpr base::Duration kMuteAfter = base::Duration::seconds(10);
// A node that takes longer to confirm counts as unreachable.
constexpr base::Duration kUnmuteWaitMax = base::Duration::seconds(1);

}  // namespace

PubSubFrames::PubSubFrames(Parts parts)
    : executor_(parts.executor),
      transport_(parts.transport),
      channels_(parts.channels),
      version_(std::move(parts.version)),
      on_unmuted_(std::move(parts.on_unmuted)),
      last_wanted_(executor_.now()),
      unmute_timer_(executor_.make_timer([this] { finish_unmuting(); })),
      sender_(executor_, transport_, parts.seed | 1U),
      receiver_({.executor = executor_,
                 .transport = transport_,
                 .on_batch = std::bind_front(&PubSubFrames::on_batch, this),
                 .on_loss = std::move(parts.on_loss)}),
      awaits_peers_until_(executor_.now() + SeriesSender::kKeptFor),
      turn_end_(executor_, [this] { send(); }) {
  channels_.set_peers(this);
}

PubSubFrames::~PubSubFrames() { channels_.set_peers(nullptr); }

bool PubSubFrames::is_supported() const { return version_() >= model::kClusterVersionCollections; }

bool PubSubFrames::has_begun() {
  if (!begun_ && is_supported()) {
    begun_ = true;
    for (const model::NodeId peer : connected_) {
      greet(peer, true);
    }
  }
  return begun_ && !connected_.empty();
}

bool PubSubFrames::is_numbered() {
  if (!sender_.is_enabled() && version_() >= model::kClusterVersionNumberedMessages) {
    sender_.enable();
  }
  return sender_.is_enabled();
}

bool PubSubFrames::has_receivers() const {
  return muted_peers_.size() < connected_.size() || executor_.now() < awaits_peers_until_;
}

void PubSubFrames::publish_gap(std::uint32_t database) {
  send();  // preserves the order
  if (is_numbered()) {
    std::string payload;
    base::Writer(payload).u32(database);
    sender_.add(SeriesFrame::missed_events, std::move(payload));
  }
}

void PubSubFrames::announce_end() {
  send();
  sender_.announce_end(connected_);
}

void PubSubFrames::publish(const codec::PublishedMessage& message) {
  static_cast<void>(has_begun());
  if (!has_receivers()) {
    sender_.skip();
    return;
  }
  codec::append(message, messages_);
  if (messages_.size() >= kFrameBytes) {
    send();
  } else {
    turn_end_.ask();
  }
}

void PubSubFrames::notify(const codec::ListenerCount& count) {
  last_wanted_ = executor_.now();
  receiver_.set_subscribed(channels_.has_local_subscribers());
  if (!has_begun()) {
    return;  // a peer gets all counts when it connects
  }
  if (counts_.empty()) {
    counts_.push_back('\0');
  }
  codec::append(count, counts_);
  if (counts_.size() >= kFrameBytes) {
    send();
  } else {
    turn_end_.ask();
  }
}

void PubSubFrames::tick() {
  const base::Instant now = executor_.now();
  sender_.tick();
  if (is_numbered()) {
    receiver_.tick();
  }
  if (channels_.has_local_subscribers()) {
    last_wanted_ = now;
  } else if (wants_messages_ && now - last_wanted_ >= kMuteAfter && has_begun() &&
             version_() >= model::kClusterVersionPubSubInterest) {
    wants_messages_ = false;
    channels_.set_muted(true);
    receiver_.set_muted(true);
    unconfirmed_.clear();
    unmute_timer_->disarm();
    for (const model::NodeId peer : connected_) {
      static_cast<void>(send_flags(peer, kMuted));  // if it is lost, the peer only keeps sending
    }
  }
  // A lost request must not leave the subscribers without that peer's messages.
  if (!channels_.is_muted()) {
    ask_unconfirmed();
  }
}

void PubSubFrames::unmute() {
  if (std::exchange(wants_messages_, true)) {
    return;
  }
  last_wanted_ = executor_.now();
  receiver_.set_muted(false);
  unconfirmed_ = connected_;
  ask_unconfirmed();
  unmute_timer_->arm(unconfirmed_.empty() ? last_wanted_ : last_wanted_ + kUnmuteWaitMax);
}

void PubSubFrames::ask_unconfirmed() {
  for (const model::NodeId peer : unconfirmed_) {
    static_cast<void>(send_flags(peer, kUnmute));
  }
}

void PubSubFrames::on_confirmed(model::NodeId peer) {
  if (unconfirmed_.erase(peer) != 0 && unconfirmed_.empty()) {
    unmute_timer_->arm(executor_.now());
  }
}

void PubSubFrames::finish_unmuting() {
  channels_.set_muted(false);
  on_unmuted_();
}

bool PubSubFrames::send_flags(model::NodeId peer, unsigned flags) {
  return transport_.send_frame(peer, peer::Channel::bulk, peer::FrameType::listeners,
                               model::ShardId{}, std::string(1, static_cast<char>(flags)));
}

void PubSubFrames::send() {
  std::string messages = std::exchange(messages_, {});
  // A node that has just started does not know the version, and keeps the messages until it does.
  if (!messages.empty() && (is_numbered() || !is_supported())) {
    sender_.add(SeriesFrame::messages, std::exchange(messages, {}));
  }
  const std::string counts = std::exchange(counts_, {});
  const auto give = [this](model::NodeId peer, peer::FrameType type, const std::string& body) {
    return body.empty() ||
           transport_.send_frame(peer, peer::Channel::bulk, type, model::ShardId{}, body);
  };
  for (const model::NodeId peer : connected_) {
    if (outdated_peers_.contains(peer)) {
      greet(peer, false);
    } else if (!give(peer, peer::FrameType::listeners, counts)) {
      outdated_peers_.insert(peer);
    }
    if (!muted_peers_.contains(peer)) {
      static_cast<void>(give(peer, peer::FrameType::published, messages));
    }
  }
}

void PubSubFrames::greet(model::NodeId peer, bool asks) {
  std::string counts(
      1, static_cast<char>(kAnew | (asks ? kAsks : 0) | (wants_messages_ ? 0 : kMuted)));
  bool sent = true;
  const auto send = [&] {
    sent = sent && transport_.send_frame(peer, peer::Channel::bulk, peer::FrameType::listeners,
                                         model::ShardId{}, counts);
    counts.assign(1, '\0');
  };
  channels_.visit_local([&](const codec::ListenerCount& count) {
    codec::append(count, counts);
    if (counts.size() >= kFrameBytes) {
      send();
    }
  });
  send();
  if (sent) {
    outdated_peers_.erase(peer);
  } else {
    outdated_peers_.insert(peer);
  }
}

void PubSubFrames::on_published(model::NodeId from, base::ByteView body) {
  base::Reader in(body);
  const std::uint8_t first = in.u8();
  if (first < std::to_underlying(SeriesFrame::messages)) {
    on_batch(SeriesFrame::messages, body);
    return;
  }
  const auto kind = static_cast<SeriesFrame>(first);
  if (kind <= SeriesFrame::end) {
    receiver_.on_frame(from, kind, in);
  } else if (kind <= SeriesFrame::repeat) {
    sender_.on_request(from, kind, in);
  }
}

void PubSubFrames::on_batch(SeriesFrame kind, base::ByteView payload) {
  base::Reader in(payload);
  if (kind == SeriesFrame::missed_events) {
    channels_.on_gap(gateway::resp::gap_named(in.u32()));
    return;
  }
  while (const auto message = codec::next_message(in)) {
    channels_.deliver(*message);
  }
}

bool PubSubFrames::on_frame(model::NodeId from, peer::FrameType type, base::ByteView body) {
  base::Reader in(body);
  if (type == peer::FrameType::published) {
    on_published(from, body);
    return true;
  }
  if (type != peer::FrameType::listeners) {
    return false;
  }
  const std::uint8_t flags = in.u8();
  if ((flags & kAnew) != 0) {
    channels_.forget(from);
  }
  while (const auto count = codec::next_count(in)) {
    channels_.note_remote_subscribers(from, *count);
  }
  if (connected_.contains(from)) {
    on_flags(from, flags);
  }
  return true;
}

void PubSubFrames::on_flags(model::NodeId from, unsigned flags) {
  if ((flags & kMuted) != 0) {
    muted_peers_.insert(from);
    sender_.close(from);
  } else if ((flags & (kAnew | kUnmute)) != 0) {
    muted_peers_.erase(from);
    sender_.open(from);
  }
  if ((flags & kUnmute) != 0) {
    static_cast<void>(send_flags(from, kUnmuted));  // if it is lost, the peer asks again
  }
  if ((flags & kUnmuted) != 0) {
    on_confirmed(from);
  }
  if ((flags & kAsks) != 0) {
    greet(from, false);
  }
}

void PubSubFrames::on_peer(model::NodeId peer, bool connected) {
  receiver_.on_peer(peer, connected);
  if (!connected) {
    connected_.erase(peer);
    outdated_peers_.erase(peer);
    sender_.close(peer);
    if (muted_peers_.erase(peer) == 0) {
      awaits_peers_until_ = executor_.now() + SeriesSender::kKeptFor;
    }
    on_confirmed(peer);
    channels_.forget(peer);
    return;
  }
  connected_.insert(peer);
  static_cast<void>(is_numbered());
  sender_.open(peer);
  if (begun_ || is_supported()) {
    begun_ = true;
    greet(peer, true);
  }
}

}  // namespace ostraka::node
