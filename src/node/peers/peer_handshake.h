// A node says who and where it is to the other members, and hears how they see it.
//
// Without a leader for long, or after a move, it asks everybody: a wiped voter that came back with
// its old flags learns there that it is a stranger, a member that was removed meanwhile that it is
// none, and one whose address is wrong that nobody reaches it. And whoever refuses it has perhaps
// been away since it entered, and is told.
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

  // What every greeting says.
  [[nodiscard]] static cluster::AdminRequest of(const NodeContext& node);
  // Twice a second while the shard is open. `moved`: the membership has this node elsewhere.
  void tick(const replica::Replica& replica, bool moved);
  // Where a member said that it is connected to this node; empty while nobody said so.
  [[nodiscard]] const std::string& reached_at() const { return reached_at_; }

 private:
  void greet(bool include_all);
  [[nodiscard]] std::string address_to_advertise() const;
  [[nodiscard]] bool is_of_another_cluster(const cluster::JoinReply& answer) const;
  void on_answer(const std::string& member, const cluster::JoinReply& answer);

  NodeContext& node_;
  base::Instant no_leader_since_;
  base::Instant greeted_at_;
  bool has_followed_ = false;  // it has known a leader in this life
  std::string reported_;       // what an answer said last: once is enough
  std::string reached_at_;
  std::set<std::string> of_another_cluster_;  // members in whose place such a node answered last
  std::uint64_t rounds_ = 0;                  // in which everybody was asked
};

}  // namespace ostraka::node
