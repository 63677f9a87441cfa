// Membership changes and leadership transfers of the meta shard, executed by its leader.
//
// A proposed change cannot be withdrawn, and a change that leaves no reachable majority stops the
// cluster, because no repair could be committed. The leader therefore probes the members of the
// resulting quorum before it proposes anything, and a new voter or leader must have stored and
// applied the log.
//
// Threads: one reactor. Every request ends, either with a rejection that names the remedy or with
// the replica's result.
#pragma once

#include "base/result.h"
#include "cluster/agent/shard_steps.h"
#include "cluster/rpc/admin_frame.h"
#include "cluster/rpc/shutdown_signal.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "protocol/core/protocol.h"
#include "replication/replica_store/store.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>

namespace ostraka::cluster {

// The highest node identifier. The replication engines and sessions rely on this limit.
inline constexpr std::uint32_t kNodeIdMax = 65'535;

// Null when no voter or learner has the name.
[[nodiscard]] const model::Member* find_name(const model::Configuration& configuration,
                                             const std::string& name);
// Why the cluster could not make progress under `target`, and the remedy; empty if it could.
[[nodiscard]] std::string rejection_reason(const model::Configuration& now,
                                           const model::Configuration& target,
                                           const std::set<model::NodeId>& silent);
// Describes how far the member lags behind `upto`; empty if it has caught up.
[[nodiscard]] std::string lag_of(const model::Member& member, model::LogIndex upto,
                                 const protocol::ProtocolStatus& leader);

// True until the newest configuration is applied and is not joint.
[[nodiscard]] bool is_membership_changing(replica::Replica& replica);

// What operators' changes need from automatic voter management (voter_controller.h).
class VoterPolicy {
 public:
  VoterPolicy() = default;
  VoterPolicy(const VoterPolicy&) = delete;
  VoterPolicy& operator=(const VoterPolicy&) = delete;
  virtual ~VoterPolicy() = default;
  // This node leads and the cluster version allows it. The other calls require this.
  [[nodiscard]] virtual bool is_active() const = 0;
  // The learner that replaces `removed` as a voter in the same change; none if there is none.
  [[nodiscard]] virtual model::NodeId successor_of(model::NodeId removed,
                                                   const std::set<model::NodeId>& silent) const = 0;
  // Records durably that an operator wants this member to vote.
  virtual port::Task<base::Status> pin(model::NodeId voter) = 0;
};

class MemberChanges {
 public:
  using Reply = base::Result<std::string>;
  // Probes whether a node is alive. Every probe ends.
  using Probe = std::move_only_function<port::Task<Reply>(model::NodeId)>;
  // Sends a confirm_replica step to the node that it names. Every request ends.
  using Confirm = std::move_only_function<port::Task<Reply>(const ShardStep&)>;
  // Why other shards still need a member; empty if they do not.
  using DependencyCheck =
      std::function<std::string(const model::Member&, const std::set<model::NodeId>& silent)>;
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    model::ShardId shard;
    model::NodeId self;
    ShutdownSignal& shutdown;
  };

  MemberChanges(Parts parts, Probe probe, Confirm confirm);

  // Null unless this node leads. The other methods require leadership.
  [[nodiscard]] replica::Replica* leading() const;
  // member_add and join are proposed at once; member_promote, member_remove and transfer after the
  // affected members have answered a probe.
  port::Task<base::Status> carry_out(AdminRequest request);
  // Records a member's incarnation in the membership if it is missing.
  void announce(model::NodeId node, model::Incarnation incarnation);
  void set_dependency_check(DependencyCheck need) { dependency_check_ = std::move(need); }
  // Takes the place of the dependency check for member_replace.
  void set_replacement_check(DependencyCheck need) { replacement_check_ = std::move(need); }
  // Must stay valid while requests are handled.
  void set_voter_policy(VoterPolicy& policy) { voters_ = &policy; }

 private:
  struct Pending;

  [[nodiscard]] base::Result<Pending> accept(AdminRequest request) const;
  // Returns the member that the request names. This node then leads until the caller next waits.
  port::Task<base::Result<model::Member>> wait_until_safe(Pending* pending);
  port::Task<std::set<model::NodeId>> find_silent_members();
  port::Task<> confirm_applied(Pending* pending);
  [[nodiscard]] std::string obstacle(const Pending& pending, const model::Member& member,
                                     const replica::Replica& replica) const;
  [[nodiscard]] bool manages_voters() const { return voters_ != nullptr && voters_->is_active(); }
  [[nodiscard]] base::Result<std::shared_ptr<const model::Configuration>> target_of(
      const Pending& pending, const model::Member& member) const;
  port::Task<base::Status> transfer(model::Member member);
  port::Task<base::Status> commit(std::shared_ptr<const model::Configuration> target);

  Parts parts_;
  Probe probe_;
  Confirm confirm_;
  DependencyCheck dependency_check_;
  DependencyCheck replacement_check_;
  VoterPolicy* voters_ = nullptr;
};

}  // namespace ostraka::cluster
