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
#include "replication/peer/transport.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::node {

class Discovery final : private peer::TransportHandler {
 public:
  // `on_identity` continues startup. The identity, members and engine are then in the context.
  Discovery(NodeContext& node, std::move_only_function<base::Status()> on_identity);

  // Listens on the peer address. Errors: those of the file system and the network.
  [[nodiscard]] base::Status begin();
  void stop();

 private:
  using OnAnswer = std::move_only_function<void(base::Result<cluster::JoinReply>)>;

  void on_protocol_message(peer::ReceivedMessage& /*received*/) override {}
  void on_frame(model::NodeId from, peer::FrameType type, model::ShardId call,
                base::ByteView body) override;
  void on_connected(model::NodeId /*peer*/) override {}
  void on_disconnected(model::NodeId /*peer*/, bool /*refused*/) override {}

  [[nodiscard]] cluster::JoinReply own_answer() const;
  [[nodiscard]] cluster::JoinReply answer_first_seed(model::Incarnation incarnation);
  void call(const std::string& address, const cluster::AdminRequest& request, OnAnswer on_answer);
  void ask_seeds();
  void end_round();
  void enter(const std::vector<const cluster::JoinReply*>& members);
  [[nodiscard]] bool may_adopt(const cluster::JoinReply& member) const;
  void ask_admission(const std::string& address, model::ClusterId cluster, bool may_redirect);
  void form();
  void finish(const cluster::JoinReply& membership, bool joined);
  // Logs the reason and starts another round after a pause.
  void wait(const std::string& reason);

  NodeContext& node_;
  std::move_only_function<base::Status()> on_identity_;
  std::unique_ptr<peer::Transport> transport_;
  std::unique_ptr<port::Timer> pause_;
  DiscoveryState state_;
  bool has_replicas_ = false;  // prepared by `ostraka recover --contribute`
  bool is_stopped_ = false;
  model::Incarnation first_seed_;  // the last one that asked
  base::Instant unsure_until_;     // this node does not claim to have no state before then
  std::string unsure_reason_;
  std::vector<SeedAnswer> answers_;  // of this round, in the order of the seeds
  std::size_t waiting_ = 0;
};

}  // namespace ostraka::node
