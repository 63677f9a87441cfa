// Discovery (--discover): a node with an empty directory asks the seeds for their state, in rounds,
// until it has an identity. Design: docs/design/0049.
//
// - If a seed belongs to a cluster whose first configuration has this disk, the node is a founder
//   and adopts that configuration.
// - If a seed belongs to a cluster otherwise, the node asks the leader for admission. The leader
//   first removes a lost member of the same name, if that is safe.
// - If all seeds answer in one round that they have no state, the first seed forms the cluster.
//
// Invariant: an identity is stored only together with a configuration that names this incarnation,
// so a node never votes in the place of an earlier disk. A seed that does not answer prevents a new
// cluster for as long as it is silent; there is no timeout.
// Threads: one reactor. File writes block, like all of startup.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/rpc/admin_frame.h"
#include "node/lifecycle/discovery_state.h"
#include "node/lifecycle/node_context.h"
#include "node/lifecycle/seed_answers.h"
#include "port/task/task_group.h"
#include "replication/peer/transport.h"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::node {

class Discovery final : private peer::TransportHandler {
 public:
  // On success, the identity, members and engine are in the context. An error is fatal.
  using OnDone = std::move_only_function<void(const base::Status&)>;

  Discovery(NodeContext& node, OnDone on_done);

  // Listens on the peer address. Errors: those of the file system and the network.
  [[nodiscard]] base::Status begin();
  void stop();

 private:
  void on_protocol_message(peer::ReceivedMessage& /*received*/) override {}
  void on_frame(model::NodeId from, peer::FrameType type, model::ShardId call,
                base::ByteView body) override;
  void on_connected(model::NodeId /*peer*/) override {}
  void on_disconnected(model::NodeId /*peer*/, bool /*refused*/) override {}

  [[nodiscard]] cluster::JoinReply own_answer() const;
  [[nodiscard]] cluster::JoinReply answer_first_seed(model::Incarnation incarnation);
  port::Task<base::Status> run();
  // Errors: busy (another round is needed, for the reason in the context); any other is fatal.
  port::Task<base::Status> run_round();
  port::Task<SeedAnswer> ask_seed(cluster::InitialMember seed);
  port::Task<base::Status> enter(std::vector<cluster::JoinReply> members);
  [[nodiscard]] bool may_adopt(const cluster::JoinReply& member) const;
  port::Task<base::Result<cluster::JoinReply>> ask_admission(std::string address,
                                                             model::ClusterId cluster);
  [[nodiscard]] base::Status form(const std::vector<SeedAnswer>& answers);
  [[nodiscard]] base::Status adopt(const cluster::JoinReply& membership, bool joined);

  NodeContext& node_;
  OnDone on_done_;
  std::unique_ptr<peer::Transport> transport_;
  DiscoveryState state_;
  bool has_replicas_ = false;  // prepared by `ostraka recover --contribute`
  bool is_listening_ = false;
  model::Incarnation first_seed_;  // the last one that asked
  base::Instant unsure_until_;     // this node does not claim to have no state before then
  std::string unsure_reason_;
  port::TaskGroup tasks_{node_.environment.executor};
};

}  // namespace ostraka::node
