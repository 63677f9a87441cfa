#include "node/redis/pubsub_frames.h"

#include <utility>

namespace ostraka::node {
namespace {

// A frame of this size is sent before the end of the turn. A single message may be larger.
constexpr std::size_t kFrameBytes = std::size_t{1} << 20;
// Flags in the first byte of a `listeners` frame.
constexpr unsigned kAnew = 1;  // replaces all earlier counts
constexpr unsigned kAsks = 2;  // requests the receiver's counts

}  // namespace

PubSubFrames::PubSubFrames(port::Executor& executor, peer::Transport& transport,
                           gateway::resp::Channels& channels, std::function<bool()> is_supported)
    : transport_(transport),
      channels_(channels),
      is_supported_(std::move(is_supported)),
      turn_end_(executor, [this] { send(); }) {
  channels_.set_peers(this);
}

PubSubFrames::~PubSubFrames() { channels_.set_peers(nullptr); }

bool PubSubFrames::has_begun() {
  if (!begun_ && is_supported_()) {
    begun_ = true;
    for (const model::NodeId peer : connected_) {
      greet(peer, true);
    }
  }
  return begun_ && !connected_.empty();
}

void PubSubFrames::publish(const codec::PublishedMessage& message) {
  if (!has_begun()) {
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

void PubSubFrames::send() {
  const std::string messages = std::exchange(messages_, {});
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
    static_cast<void>(give(peer, peer::FrameType::published, messages));
  }
}

void PubSubFrames::greet(model::NodeId peer, bool asks) {
  std::string counts(1, static_cast<char>(kAnew | (asks ? kAsks : 0)));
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

bool PubSubFrames::on_frame(model::NodeId from, peer::FrameType type, base::ByteView body) {
  base::Reader in(body);
  if (type == peer::FrameType::published) {
    while (const auto message = codec::next_message(in)) {
      channels_.deliver(*message);
    }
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
  if ((flags & kAsks) != 0 && connected_.contains(from)) {
    greet(from, false);
  }
  return true;
}

void PubSubFrames::on_peer(model::NodeId peer, bool connected) {
  if (!connected) {
    connected_.erase(peer);
    outdated_peers_.erase(peer);
    channels_.forget(peer);
    return;
  }
  connected_.insert(peer);
  if (begun_ || is_supported_()) {
    begun_ = true;
    greet(peer, true);
  }
}

}  // namespace ostraka::node
