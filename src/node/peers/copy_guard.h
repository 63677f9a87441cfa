// Protects a cluster from copies of its data directories, in three ways:
//
// - It stores the directory's lineage, and what the transport has seen of others
// (replication/peer/lineage.h).
// - A node that starts at a new address first greets its recorded address. If it finds itself
//   running there, it is a copy and exits. This also protects members of older releases.
// - If the flags list new addresses for the whole cluster, the recorded addresses are not dialled.
//   A stopped cluster and its copy have the same lineage, and could otherwise mix when both start.
//
// Threads: one reactor. open() blocks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/rpc/admin_frame.h"
#include "node/lifecycle/node_context.h"
#include "port/task/task.h"
#include "replication/peer/lineage.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace ostraka::node {

class CopyGuard final : public peer::LineageKeeper {
 public:
  explicit CopyGuard(NodeContext& node) : node_(node) {}

  // Durably starts this process's timeline. Errors: corruption, format_unknown, disk_full,
  // io_error.
  [[nodiscard]] base::Status open();
  // Called once the membership is known. No member is dialled before.
  void begin();
  // Called twice a second.
  void tick();
  // Returns the reply if the greeting comes from a process with this node's own identity.
  [[nodiscard]] std::optional<cluster::JoinReply> on_greeting(
      const cluster::AdminRequest& greeting);
  // Describes a copy that was noticed recently; otherwise empty.
  [[nodiscard]] std::string warning() const;
  [[nodiscard]] std::uint64_t copies_noticed() const { return copies_noticed_; }

  // peer::LineageKeeper
  [[nodiscard]] const model::Lineage& own() const override { return stored_.own; }
  [[nodiscard]] peer::Sighting seen(model::NodeId member) const override;
  void remember(model::NodeId member, const peer::Sighting& sighting) override;
  [[nodiscard]] std::string address_to_dial(model::NodeId member,
                                            const std::string& known) const override;
  void on_copy(model::NodeId member, const std::string& address) override;
  void on_superseded(model::NodeId witness) override;

 private:
  struct Move {
    std::string recorded;
    std::string listed;
  };

  [[nodiscard]] bool has_moved() const;
  [[nodiscard]] std::map<model::NodeId, Move> listed_moves() const;
  port::Task<> look_for_original();
  void on_original(const std::string& address);
  void advance();
  void store();
  port::Task<> write(peer::DirectoryLineage lineage);

  NodeContext& node_;
  peer::DirectoryLineage stored_;
  peer::DirectoryLineage current_;
  std::uint64_t log_bytes_ = 0;  // written when the position last advanced
  std::uint64_t ticks_ = 0;
  std::map<model::NodeId, Move> moves_;  // until the membership has another address
  std::string warning_;
  base::Instant warned_at_;
  std::uint64_t copies_noticed_ = 0;
  bool is_storing_ = false;
  bool is_looking_ = false;
  bool may_dial_ = false;
  bool has_had_leader_ = false;
};

}  // namespace ostraka::node
