// Greetings: a node sends its identity and address to the other members, and learns how they see
// it.
//
// It greets all members after a long time without a leader, or after an address change. From the
// replies, a wiped voter restarted with its old flags learns that it is not a member, a removed
// member learns of its removal, and a node with a wrong address learns that it is unreachable. It
// also greets a peer that rejects it, because that peer may have been down since this node joined.
//
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/rpc/admin_frame.h"
#include "model/ids.h"
#include "node/lifecycle/node_context.h"

#include <cstdint>
#include <set>
#include <string>

namespace ostraka::node {

class PeerHandshake {
 public:
  explicit PeerHandshake(NodeContext& node);

  // Builds this node's greeting.
  [[nodiscard]] static cluster::AdminRequest of(const NodeContext& node);
  // Called twice a second while the meta shard is open. `moved`: the stored address is outdated.
  void tick(const replica::Replica& replica, bool moved);
  // The address at which a member reported reaching this node; empty until one does.
  [[nodiscard]] const std::string& reached_at() const { return reached_at_; }

 private:
  void greet(bool include_all);
  [[nodiscard]] std::string address_to_advertise() const;
  [[nodiscard]] bool is_of_another_cluster(const cluster::JoinReply& answer) const;
  void on_answer(const std::string& member, const cluster::JoinReply& answer);

  NodeContext& node_;
  base::Instant no_leader_since_;
  base::Instant greeted_at_;
  bool has_followed_ = false;  // has known a leader since the process started
  std::string reported_;       // the last reply logged, to avoid repeats
  std::string reached_at_;
  // Members at whose address a node of another cluster answered last.
  std::set<std::string> of_another_cluster_;
  std::uint64_t rounds_ = 0;  // rounds of greetings to all members
};

}  // namespace ostraka::node
