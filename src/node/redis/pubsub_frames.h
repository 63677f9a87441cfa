// Carries PUBLISH messages and subscriber counts between nodes.
//
// The messages of one turn form one frame per node. Delivery is at most once: if a node is
// unreachable or its queue is full, its subscribers miss the messages, as disconnected Redis
// clients do.
// Threads: one reactor.
#pragma once

#include "gateway/resp/pubsub/channels.h"
#include "model/ids.h"
#include "node/redis/end_of_turn_task.h"
#include "peer/transport.h"
#include "port/executor.h"

#include <functional>
#include <set>
#include <string>

namespace ostraka::node {

class PubSubFrames final : public gateway::resp::ChannelPeers {
 public:
  // `is_supported`: whether all members can decode these frames; once true, it stays true.
  PubSubFrames(port::Executor& executor, peer::Transport& transport,
               gateway::resp::Channels& channels, std::function<bool()> is_supported);
  ~PubSubFrames() override;

  // gateway::resp::ChannelPeers
  void publish(const codec::PublishedMessage& message) override;
  void notify(const codec::ListenerCount& count) override;

  // True when the frame was of this kind.
  bool on_frame(model::NodeId from, peer::FrameType type, base::ByteView body);
  void on_peer(model::NodeId peer, bool connected);

 private:
  [[nodiscard]] bool has_begun();
  void send();
  // Resends all subscriber counts. `asks`: also requests the peer's counts.
  void greet(model::NodeId peer, bool asks);

  peer::Transport& transport_;
  gateway::resp::Channels& channels_;
  std::function<bool()> is_supported_;
  bool begun_ = false;
  std::set<model::NodeId> connected_;
  std::set<model::NodeId> outdated_peers_;  // have stale counts: their queue was full
  std::string messages_;
  std::string counts_;
  EndOfTurnTask turn_end_;
};

}  // namespace ostraka::node
