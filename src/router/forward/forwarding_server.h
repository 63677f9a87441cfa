// What this node does for others while it leads: takes their forwarded commands and reads, and
// sends back results in one frame per turn and node.
//
// Threads: one reactor. Bounds: the replica's; a node whose replies were lost, because a connection
// broke or a queue was full, is told so and asks again.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "replica/replica.h"
#include "router/blocking/blocked_clients.h"
#include "router/forward/forward_context.h"
#include "router/forward/frames.h"

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace ostraka::router {

class ForwardingServer;

struct RemoteRead final : replica::Read {
  void complete(const base::Result<base::ByteView>& results) override;

  ForwardingServer* owner = nullptr;
  model::NodeId from;
  std::uint64_t id = 0;
  bool waiting = false;
};

class ForwardingServer {
 public:
  explicit ForwardingServer(Context& context) : context_(context) {}

  void on_request(model::NodeId from, base::ByteView body);
  // For sessions of other nodes; ignored when none of them asked here.
  void on_result(model::SessionId session, model::Serial serial,
                 const base::Result<base::ByteView>& results);
  void on_refused(model::SessionId session, model::Serial first, std::uint32_t count,
                  base::ErrorCode code);
  // To a node one of whose waiters is called for a key.
  void send_wakeup(const Wakeup& turn);
  void on_connected(model::NodeId peer);
  void on_disconnected(model::NodeId peer);
  void flush();
  // When a node can be told of lost replies again.
  [[nodiscard]] base::Instant wake_at(base::Instant now) const;
  void stop();

 private:
  friend struct RemoteRead;
  struct ForwardingNode {
    model::NodeId node;
    model::SessionId session;  // its latest
    std::string replies;
    bool connected = true;
    bool lost = false;  // replies to it, and it has not been told
    // Bytes of replies in the interval since `began`, and in the one before.
    base::Instant began;
    std::size_t bytes = 0;
    std::size_t bytes_before = 0;
  };

  ForwardingNode& forwarding_node(model::NodeId node);
  ForwardingNode* forwarding_node_of(model::SessionId session);
  void take_commands(ForwardingNode& from, const CommandsHeader& header);
  void take_reads(model::NodeId from, base::ByteView body);
  void refuse(ForwardingNode& to, const CommandsHeader& header, std::uint32_t count,
              base::ErrorCode code);
  void on_read(RemoteRead& read, const base::Result<base::ByteView>& results);
  [[nodiscard]] bool fits(const ForwardingNode& to, const ReplyRecord& record) const;
  void add_reply(ForwardingNode& to, const ReplyRecord& record);
  void send(ForwardingNode& to);
  void report_lost_replies(ForwardingNode& to);
  [[nodiscard]] peer::Channel channel_for(ForwardingNode& to) const;

  Context& context_;
  std::vector<ForwardingNode> forwarding_nodes_;  // one per node that ever asked
  ForwardRequest request_;
  std::deque<RemoteRead> pool_;
  std::vector<RemoteRead*> free_;
};

}  // namespace ostraka::router
