// The leader's side of forwarding: executes the commands and reads that other nodes forward, and
// returns the results in one frame per reactor turn and node.
//
// Replies use the control channel while their volume is low, so that they do not wait behind log
// entries, and the bulk channel otherwise. They are matched by serial or identifier, so their
// order does not matter. While a read waits for the disk, all replies to its node use the bulk
// channel: the node then sees which replies have overtaken the read (read_path.h). If replies
// are lost to a broken connection or a full queue, the sender is notified and resends its requests.
//
// A read with kReadFollowsPrevious that overtakes its predecessor is repeated here, not answered.
//
// Threads: one reactor. Limits: those of the replica.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "replication/replica/replica.h"
#include "routing/router/blocking/blocked_clients.h"
#include "routing/router/forward/forward_context.h"
#include "routing/router/forward/frames.h"

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace ostraka::router {

class ForwardingServer;

struct RemoteRead final : replica::Read {
  void complete(const base::Result<base::ByteView>& results) override;
  void on_cold() override;

  ForwardingServer* owner = nullptr;
  model::NodeId from;
  std::uint64_t id = 0;
  enum class State : std::uint8_t { free, at_replica, parked, repeated } state = State::free;
  // Unanswered neighbours in a chain of reads with kReadFollowsPrevious.
  RemoteRead* earlier = nullptr;
  RemoteRead* later = nullptr;
  bool is_cold = false;        // it has waited for the disk
  bool is_of_session = false;  // the reply names the position of the state that was read
};

class ForwardingServer {
 public:
  explicit ForwardingServer(Context& context) : context_(context) {}

  void on_request(model::NodeId from, base::ByteView body);
  // For sessions of other nodes. Ignored if no node has sent requests for the session here.
  void on_result(model::SessionId session, model::Serial serial,
                 const base::Result<base::ByteView>& results);
  void on_refused(model::SessionId session, model::Serial first, std::uint32_t count,
                  base::ErrorCode code);
  // Notifies the node of a blocked client that is woken.
  void send_wakeup(const Wakeup& turn);
  void on_connected(model::NodeId peer);
  void on_disconnected(model::NodeId peer);
  void flush();
  // When to retry the notification about lost replies.
  [[nodiscard]] base::Instant wake_at(base::Instant now) const;
  void stop();

 private:
  friend struct RemoteRead;
  struct ForwardingNode {
    model::NodeId node;
    model::SessionId session;  // its latest session
    std::string replies;
    bool connected = true;
    bool lost = false;  // replies were lost, and the node has not been notified
    std::size_t cold_reads = 0;
    bool keeps_order = false;  // a reply in `replies` was added while there were cold reads
    // Reply bytes in the interval since `began`, and in the previous interval.
    base::Instant began;
    std::size_t bytes = 0;
    std::size_t bytes_before = 0;
  };

  ForwardingNode& forwarding_node(model::NodeId node);
  ForwardingNode* forwarding_node_of(model::SessionId session);
  void take_commands(ForwardingNode& from, const CommandsHeader& header);
  void take_reads(model::NodeId from, base::ByteView body);
  void choose_freshness(RemoteRead& read, const ForwardedRead& item);
  void refuse(ForwardingNode& to, const CommandsHeader& header, std::uint32_t count,
              base::ErrorCode code);
  void on_read(RemoteRead& read, const base::Result<base::ByteView>& results);
  void release(RemoteRead& read);
  void cancel(RemoteRead& read);
  [[nodiscard]] bool fits(const ForwardingNode& to, const ReplyRecord& record) const;
  void add_reply(ForwardingNode& to, const ReplyRecord& record);
  void send(ForwardingNode& to);
  void report_lost_replies(ForwardingNode& to);
  [[nodiscard]] peer::Channel channel_for(ForwardingNode& to) const;

  Context& context_;
  std::vector<ForwardingNode> forwarding_nodes_;  // one per node that has sent a request
  ForwardRequest request_;
  std::deque<RemoteRead> pool_;
  std::vector<RemoteRead*> free_;
  std::vector<RemoteRead*> repeated_;  // reads to execute again at the end of the turn
};

}  // namespace ostraka::router
