// What the leader does to the membership, and to its own leadership, when it is asked.
//
// A change that is proposed cannot be taken back, and one that leaves a majority of voters silent
// ends the cluster: nobody could commit the change that would mend it. So the members that would
// have to agree afterwards are asked for a sign of life before anything is proposed, and who is to
// vote or to lead must have caught up.
//
// Threads: one reactor. Every request ends: in a refusal that says what would help, or as the
// replica ends it.
#pragma once

#include "base/result.h"
#include "cluster/rpc/admin_frame.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/executor.h"
#include "protocol/core/protocol.h"
#include "store/store.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::cluster {

// The highest identifier of a node: the engines and the sessions count on it.
inline constexpr std::uint32_t kNodeIdMax = 65'535;

// Null when no voter or learner has the name.
[[nodiscard]] const model::Member* find_name(const model::Configuration& configuration,
                                             const std::string& name);
// Why the cluster would not go on under `target`, and what helps; empty when it would.
[[nodiscard]] std::string rejection_reason(const model::Configuration& now,
                                           const model::Configuration& target,
                                           const std::set<model::NodeId>& silent);
// How far the member is behind `upto`; empty when it is not.
[[nodiscard]] std::string lag_of(const model::Member& member, model::LogIndex upto,
                                 const protocol::ProtocolStatus& leader);

// True until the newest configuration is applied and is not joint.
[[nodiscard]] bool is_membership_changing(replica::Replica& replica);

// What operators' changes need from the automatic management of voters (voter_keeper.h).
class VoterPolicy {
 public:
  VoterPolicy() = default;
  VoterPolicy(const VoterPolicy&) = delete;
  VoterPolicy& operator=(const VoterPolicy&) = delete;
  virtual ~VoterPolicy() = default;
  // This node leads and the cluster version allows it. The other calls require this.
  [[nodiscard]] virtual bool is_active() const = 0;
  // The learner that gets the vote of `removed` in the same change; none when nobody does.
  [[nodiscard]] virtual model::NodeId successor_of(model::NodeId removed,
                                                   const std::set<model::NodeId>& silent) const = 0;
  // Records durably that an operator wants this member to vote.
  virtual void pin(model::NodeId voter, std::move_only_function<void(base::Status)> on_done) = 0;
};

class MemberChanges {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;
  // Asks a node for a sign of life; every question ends.
  using Ask = std::move_only_function<void(model::NodeId, OnReply)>;
  // Why other shards cannot do without a member; empty when they can.
  using DependencyCheck =
      std::function<std::string(const model::Member&, const std::set<model::NodeId>& silent)>;
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    model::ShardId shard;
    model::NodeId self;
  };

  MemberChanges(Parts parts, Ask ask);

  // Null when this node does not lead. The others require that it does.
  [[nodiscard]] replica::Replica* leading() const;
  // member_add, join: at once. member_promote, member_remove, transfer: when the members that
  // matter have answered. The text is empty.
  void carry_out(const AdminRequest& request, OnReply on_reply);
  // Writes the incarnation of a member into the membership, if it is not there.
  void announce(model::NodeId node, model::Incarnation incarnation);
  void set_dependency_check(DependencyCheck need) { dependency_check_ = std::move(need); }
  // Must stay valid while requests are handled.
  void set_voter_policy(VoterPolicy& policy) { voters_ = &policy; }
  void stop();

 private:
  struct Pending;

  void add(const AdminRequest& request, OnReply on_reply);
  void ask_all(const std::shared_ptr<Pending>& pending);
  void judge(const std::shared_ptr<Pending>& pending);
  [[nodiscard]] std::string obstacle(const Pending& pending, const model::Member& member,
                                     const replica::Replica& replica) const;
  [[nodiscard]] bool manages_voters() const { return voters_ != nullptr && voters_->is_active(); }
  [[nodiscard]] base::Result<std::shared_ptr<const model::Configuration>> target_of(
      const Pending& pending, const model::Member& member) const;
  void pin(const std::shared_ptr<Pending>& pending, model::NodeId voter);
  void change(Pending& pending, const model::Member& member);
  void transfer(Pending& pending, const model::Member& member);
  void commit(std::shared_ptr<const model::Configuration> target, OnReply on_reply);

  Parts parts_;
  Ask ask_;
  DependencyCheck dependency_check_;
  VoterPolicy* voters_ = nullptr;
  std::vector<std::shared_ptr<Pending>> delayed_;  // by an obstacle that may pass
  std::unique_ptr<port::Timer> recheck_timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::cluster
