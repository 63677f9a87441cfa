// Messages of PUBLISH on their way between nodes, and how many listen where.
//
// What one turn brings is one frame to each node. A node that cannot be reached gets nothing, and
// nothing is sent again: who listens there misses what was published meanwhile, as Redis' clients
// do that are cut off from it. The same where its queue is full. Threads: one reactor.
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
  // `is_supported`: whether every member's program knows these frames; it stays so.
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
  // Tells all numbers anew; `asks` for those of the other one.
  void greet(model::NodeId peer, bool asks);

  peer::Transport& transport_;
  gateway::resp::Channels& channels_;
  std::function<bool()> is_supported_;
  bool begun_ = false;
  std::set<model::NodeId> connected_;
  std::set<model::NodeId> outdated_peers_;  // has old numbers, since its queue was full
  std::string messages_;
  std::string counts_;
  EndOfTurnTask turn_end_;
};

}  // namespace ostraka::node
