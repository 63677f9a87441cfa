// Publish and subscribe: who listens to which channel, here and elsewhere.
//
// A message goes to every node, which gives it to whoever listens there. So nobody has to agree to
// a subscription: once it is confirmed no message passes it by, on whatever node that is published.
// Of other nodes only numbers are kept, for PUBLISH's answer and for PUBSUB; they may be some
// milliseconds old. One object for all Redis addresses of a node. Threads: the node's reactor.
#pragma once

#include "base/bytes.h"
#include "base/hash.h"
#include "base/time.h"
#include "codec/peer/pubsub.h"
#include "codec/resp/resp_writer.h"
#include "model/ids.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

namespace ostraka::gateway::resp {

class ClusterView;

// A message in the forms in which clients get it, each made when the first one needs it.
class ChannelMessage {
 public:
  // `pattern`: by which it is received; empty unless the kind is `pattern`.
  ChannelMessage(codec::ChannelKind kind, base::ByteView pattern,
                 const codec::PublishedMessage& message)
      : kind_(kind), pattern_(pattern), message_(message) {}
  [[nodiscard]] base::ByteView encoded(codec::RespProtocol protocol);

 private:
  codec::ChannelKind kind_;
  base::ByteView pattern_;
  const codec::PublishedMessage& message_;
  std::array<std::string, 2> encoded_;
};

class ChannelListener {
 public:
  ChannelListener() = default;
  ChannelListener(const ChannelListener&) = delete;
  ChannelListener& operator=(const ChannelListener&) = delete;
  virtual ~ChannelListener() = default;
  // Must not change subscriptions.
  virtual void on_message(ChannelMessage& message) = 0;

  // Of a client at an address for Redis Cluster; it gets other events of keys than the rest.
  const ClusterView* cluster = nullptr;
};

// The way to the other nodes. Loss is allowed where a connection breaks.
class ChannelPeers {
 public:
  ChannelPeers() = default;
  ChannelPeers(const ChannelPeers&) = delete;
  ChannelPeers& operator=(const ChannelPeers&) = delete;
  virtual ~ChannelPeers() = default;
  virtual void publish(const codec::PublishedMessage& message) = 0;
  // So many listen here from now on.
  virtual void notify(const codec::ListenerCount& count) = 0;
};

class Channels {
 public:
  // Names of other nodes that are remembered; what is beyond is missing in numbers, not in
  // deliveries.
  static constexpr std::size_t kRemoteChannelsMax = 1'000'000;

  // Null, as at first: there is nobody else.
  void set_peers(ChannelPeers* peers) { peers_ = peers; }

  // The listener does not listen to this name yet; it does.
  void subscribe(codec::ChannelKind kind, base::ByteView name, ChannelListener& listener);
  void unsubscribe(codec::ChannelKind kind, base::ByteView name, ChannelListener& listener);
  // Returns how many get it, as far as this node knows.
  std::uint64_t publish(const codec::PublishedMessage& message);

  // An event of a key that this node leads, for the listeners at that keyspace's cluster address.
  // They subscribe at every master, so each must tell only of its own keys.
  void deliver_to_cluster(model::KeyspaceId keyspace, const codec::PublishedMessage& message);
  // False while no client of a cluster address has ever subscribed.
  [[nodiscard]] bool has_cluster_listeners() const { return has_cluster_listeners_; }

  // From another node.
  void deliver(const codec::PublishedMessage& message);
  void note_remote_subscribers(model::NodeId node, const codec::ListenerCount& count);
  // Nothing is known of the node's listeners any more.
  void forget(model::NodeId node);

  // Which events of keys are told (EventClasses in key_events.h): a setting of all nodes, of which
  // the newest counts. Who starts learns it from the others.
  [[nodiscard]] std::uint16_t key_events() const {
    return static_cast<std::uint16_t>(key_events_ & kKeyEventsMask);
  }
  void set_key_events(std::uint16_t classes, base::WallTime now);

  // On all nodes. A listener of several names counts with each.
  // Who would get this message.
  [[nodiscard]] std::uint64_t receivers(codec::ChannelKind kind, base::ByteView channel) const;
  [[nodiscard]] std::uint64_t listeners(codec::ChannelKind kind, base::ByteView name) const;
  // Names that anybody listens to.
  [[nodiscard]] std::size_t names(codec::ChannelKind kind) const { return of(kind).size(); }
  void visit(codec::ChannelKind kind, const std::function<void(base::ByteView)>& visitor) const;
  // Of this node alone.
  void visit_local(const std::function<void(const codec::ListenerCount&)>& visitor) const;

 private:
  struct Channel {
    std::vector<ChannelListener*> here;  // in the order of their subscriptions
    std::uint64_t elsewhere = 0;
  };
  struct Hash {
    using is_transparent = void;
    std::size_t operator()(base::ByteView name) const { return base::hash64(name); }
  };
  using Names = std::unordered_map<std::string, Channel, Hash, std::equal_to<>>;
  using RemoteSubscribers = std::map<std::pair<codec::ChannelKind, std::string>, std::uint64_t>;

  [[nodiscard]] Names& of(codec::ChannelKind kind) {
    return names_[static_cast<std::size_t>(kind)];
  }
  [[nodiscard]] const Names& of(codec::ChannelKind kind) const {
    return names_[static_cast<std::size_t>(kind)];
  }
  [[nodiscard]] Channel& channel(codec::ChannelKind kind, base::ByteView name);
  void drop_if_unused(codec::ChannelKind kind, Names::iterator at);
  void notify(codec::ChannelKind kind, base::ByteView name, const Channel& channel);
  // `wants(listener, by_pattern)` says who gets it.
  template <class Wants>
  std::uint64_t deliver_to(const codec::PublishedMessage& message, const Wants& wants);
  [[nodiscard]] std::uint64_t deliver_locally(const codec::PublishedMessage& message);

  std::array<Names, codec::kChannelKinds> names_;
  std::map<model::NodeId, RemoteSubscribers> remote_;
  std::size_t remote_channels_ = 0;
  static constexpr std::uint64_t kKeyEventsMask = 0xffff;
  std::uint64_t key_events_ = 0;  // when it was set, in ms, and behind that the setting
  ChannelPeers* peers_ = nullptr;
  bool has_cluster_listeners_ = false;
};

}  // namespace ostraka::gateway::resp
