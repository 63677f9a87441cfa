// Carries PUBLISH messages and subscriber counts between nodes.
//
// The messages of one turn form one frame per node. Delivery is at most once: if a node is
// unreachable or its queue is full, its subscribers miss the messages, as disconnected Redis
// clients do. A node that has had no subscriber for ten seconds mutes itself: it gets no messages
// until it asks for them again.
// Threads: one reactor.
#pragma once

#include "gateway/resp/pubsub/channels.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "node/redis/end_of_turn_task.h"
#include "port/executor.h"
#include "replication/peer/transport.h"

#include <functional>
#include <memory>
#include <set>
#include <string>

namespace ostraka::node {

class PubSubFrames final : public gateway::resp::ChannelPeers {
 public:
  // `on_unmuted` runs when subscriptions that have waited may go on.
  PubSubFrames(port::Executor& executor, peer::Transport& transport,
               gateway::resp::Channels& channels, std::function<model::ClusterVersion()> version,
               std::function<void()> on_unmuted);
  ~PubSubFrames() override;

  // gateway::resp::ChannelPeers
  void publish(const codec::PublishedMessage& message) override;
  void notify(const codec::ListenerCount& count) override;
  void unmute() override;

  // Call several times a second.
  void tick();
  // True when the frame was of this kind.
  bool on_frame(model::NodeId from, peer::FrameType type, base::ByteView body);
  void on_peer(model::NodeId peer, bool connected);

 private:
  [[nodiscard]] bool has_begun();
  [[nodiscard]] bool is_supported() const;
  void send();
  // A `listeners` frame without counts.
  [[nodiscard]] bool send_flags(model::NodeId peer, unsigned flags);
  void on_flags(model::NodeId from, unsigned flags);
  void ask_unconfirmed();
  void on_confirmed(model::NodeId peer);
  void finish_unmuting();
  // Resends all subscriber counts. `asks`: also requests the peer's counts.
  void greet(model::NodeId peer, bool asks);

  port::Executor& executor_;
  peer::Transport& transport_;
  gateway::resp::Channels& channels_;
  std::function<model::ClusterVersion()> version_;
  std::function<void()> on_unmuted_;
  bool begun_ = false;
  std::set<model::NodeId> connected_;
  std::set<model::NodeId> outdated_peers_;  // have stale counts: their queue was full
  std::set<model::NodeId> muted_peers_;
  bool wants_messages_ = true;
  base::Instant last_wanted_;
  std::set<model::NodeId> unconfirmed_;  // have not yet confirmed that they send again
  std::unique_ptr<port::Timer> unmute_timer_;
  std::string messages_;
  std::string counts_;
  EndOfTurnTask turn_end_;
};

}  // namespace ostraka::node
