// Pub/sub: the subscriptions of this node, and the subscriber counts of other nodes.
//
// A message is broadcast to every node that has not muted itself for lack of subscribers, and each
// node delivers it to its own subscribers. On a muted node a subscription waits until the other
// nodes send again. So once confirmed, it receives messages published on any node, or else its
// client is disconnected (on_gap()). The remote counts serve only PUBLISH's reply and PUBSUB, and
// may be a few milliseconds old. One object serves all Redis addresses of a node. Threads: the
// node's reactor.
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
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

namespace ostraka::gateway::resp {

class ClusterView;
struct AddressKeyspace;

// A message with its RESP encodings, each built on first use.
class ChannelMessage {
 public:
  // `pattern` is the matching pattern; empty unless the kind is `pattern`.
  ChannelMessage(codec::ChannelKind kind, base::ByteView pattern,
                 const codec::PublishedMessage& message)
      : kind_(kind), pattern_(pattern), message_(message) {}
  [[nodiscard]] base::ByteView encoded(codec::RespProtocol protocol);
  // The number in the channel of a keyspace notification.
  [[nodiscard]] std::optional<std::uint32_t> database() const;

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
  // A message for it may be lost, so its client must be disconnected. Must not change
  // subscriptions, and may be called repeatedly.
  virtual void on_gap() {}

  // Set for a client of a Redis Cluster address, which gets different keyspace notifications.
  const ClusterView* cluster = nullptr;
  const AddressKeyspace* keyspace = nullptr;  // likewise, for a keyspace address
  bool uses_tls = false;  // Sentinel names different ports to clients with and without TLS
};

// The messages that may be lost.
struct MessageGap {
  bool of_publishers = false;                 // those of PUBLISH and SPUBLISH, on any channel
  std::vector<std::uint32_t> databases = {};  // the keyspace notifications of these
};

// In place of a database: the messages of PUBLISH and SPUBLISH.
inline constexpr std::uint32_t kGapOfPublishers = 0xffff'ffffU;

[[nodiscard]] inline MessageGap gap_named(std::uint32_t database) {
  return database == kGapOfPublishers ? MessageGap{.of_publishers = true}
                                      : MessageGap{.databases = {database}};
}

// The transport to the other nodes. It calls Channels::on_gap() when it loses messages.
class ChannelPeers {
 public:
  ChannelPeers() = default;
  ChannelPeers(const ChannelPeers&) = delete;
  ChannelPeers& operator=(const ChannelPeers&) = delete;
  virtual ~ChannelPeers() = default;
  virtual void publish(const codec::PublishedMessage& message) = 0;
  // Announces a new local subscriber count.
  virtual void notify(const codec::ListenerCount& count) = 0;
  // Asks the other nodes to send messages again. Channels::set_muted(false) follows in a later
  // turn.
  virtual void unmute() {}
  // Tells the other nodes that notifications of a database are missing.
  virtual void publish_gap(std::uint32_t /*database*/) {}
};

class Channels {
 public:
  // Limit on remembered remote names. Names beyond it are missing from counts; delivery is
  // unaffected.
  static constexpr std::size_t kRemoteChannelsMax = 1'000'000;

  // Null (the default) means that there are no other nodes.
  void set_peers(ChannelPeers* peers) { peers_ = peers; }

  // Whether other nodes may be withholding their messages.
  [[nodiscard]] bool is_muted() const { return is_muted_; }
  void set_muted(bool is_muted) { is_muted_ = is_muted; }
  void ask_to_unmute();
  [[nodiscard]] bool has_local_subscribers() const { return local_subscriptions_ != 0; }

  // subscribe() requires that the listener is not subscribed to the name; unsubscribe() that it is.
  void subscribe(codec::ChannelKind kind, base::ByteView name, ChannelListener& listener);
  void unsubscribe(codec::ChannelKind kind, base::ByteView name, ChannelListener& listener);
  // Returns the number of receivers, as far as this node knows.
  std::uint64_t publish(const codec::PublishedMessage& message);

  // Delivers a keyspace notification for a key that this node leads to the subscribers on that
  // keyspace's Redis Cluster address. They subscribe at every master, so each master must report
  // only its own keys.
  void deliver_to_cluster(model::KeyspaceId keyspace, const codec::PublishedMessage& message);
  // False while no client of a cluster address has ever subscribed.
  [[nodiscard]] bool has_cluster_listeners() const { return has_cluster_listeners_; }

  // Delivers a Sentinel event to this node's subscribers with TLS, or to those without.
  void deliver_sentinel_event(const codec::PublishedMessage& message, bool uses_tls);

  // Disconnects this node's clients whose subscriptions the missing messages could have matched.
  void on_gap(const MessageGap& gap);
  // The same on all nodes, for the notifications of a database or for kGapOfPublishers.
  void publish_gap(std::uint32_t database);

  // Delivers a message from another node.
  void deliver(const codec::PublishedMessage& message);
  void note_remote_subscribers(model::NodeId node, const codec::ListenerCount& count);
  // Drops the subscriber counts of a node.
  void forget(model::NodeId node);

  // The enabled keyspace notifications (EventClasses in keyspace_notifications.h).
  [[nodiscard]] std::uint16_t key_events() const {
    return static_cast<std::uint16_t>(key_events_ & kKeyEventsMask);
  }
  // Below cluster version 7, the nodes pass the setting on, and the last write wins.
  void set_key_events(std::uint16_t classes, base::WallTime now);
  // The setting from the directory, which overrides what other nodes pass on.
  void fix_key_events(std::uint16_t classes) {
    key_events_ = classes;
    are_key_events_fixed_ = true;
  }

  // Cluster-wide counts; a client with several matching subscriptions counts once for each.
  // receivers() counts the subscriptions that a message on this channel would reach.
  [[nodiscard]] std::uint64_t receivers(codec::ChannelKind kind, base::ByteView channel) const;
  [[nodiscard]] std::uint64_t listeners(codec::ChannelKind kind, base::ByteView name) const;
  // The number of names with at least one subscriber.
  [[nodiscard]] std::size_t names(codec::ChannelKind kind) const { return of(kind).size(); }
  void visit(codec::ChannelKind kind, const std::function<void(base::ByteView)>& visitor) const;
  // Visits the subscriber counts of this node only.
  void visit_local(const std::function<void(const codec::ListenerCount&)>& visitor) const;

 private:
  struct Channel {
    std::vector<ChannelListener*> here;  // in order of subscription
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
  // `wants(listener, by_pattern)` selects the receivers.
  template <class Wants>
  std::uint64_t deliver_to(const codec::PublishedMessage& message, const Wants& wants);
  [[nodiscard]] std::uint64_t deliver_locally(const codec::PublishedMessage& message);
  void deliver_as_database_zero(const codec::PublishedMessage& message, base::ByteView database);

  std::array<Names, codec::kChannelKinds> names_;
  std::map<model::NodeId, RemoteSubscribers> remote_;
  std::size_t remote_channels_ = 0;
  static constexpr std::uint64_t kKeyEventsMask = 0xffff;
  std::uint64_t key_events_ = 0;  // the time of the change in ms, above the 16 setting bits
  ChannelPeers* peers_ = nullptr;
  bool has_cluster_listeners_ = false;
  bool has_keyspace_listeners_ = false;
  bool is_muted_ = false;
  bool are_key_events_fixed_ = false;
  std::size_t local_subscriptions_ = 0;
};

}  // namespace ostraka::gateway::resp
