#include "cluster/membership/member_changes.h"

#include "cluster/directory/directory_access.h"
#include "cluster/membership/members.h"
#include "protocol/core/membership.h"
#include "replication/replica/membership_target.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

// How long a request waits for an obstacle to clear. A node that has just started connects and
// catches up within this time.
const base::Duration kTimeout = base::Duration::seconds(2);
const base::Duration kAskAgain = base::Duration::milliseconds(50);
constexpr const char* kOneChangeAtATime = "only one change at a time, try again when it is done";

// With `member` replaced in whichever list holds its id.
std::shared_ptr<const model::Configuration> with_member(const model::Configuration& now,
                                                        const model::Member& member) {
  auto target = std::make_shared<model::Configuration>(now);
  for (auto* list : {&target->voters, &target->learners}) {
    for (model::Member& each : *list) {
      if (each.id == member.id) {
        each = member;
      }
    }
  }
  return target;
}

base::Error refusal(std::string why) { return {base::ErrorCode::invalid_argument, std::move(why)}; }

bool removes_member(const AdminRequest& request) {
  return request.op == AdminOp::member_remove || request.op == AdminOp::member_replace;
}

std::string not_there(const std::string& name) {
  return fmt::format("'{}' does not answer: start it, and try again when it has caught up", name);
}

// The checks of a removal read the applied members and directory. A leader whose storage engine has
// failed still commits, and would count a removed member towards a majority or overlook a shard.
base::Status check_applied(replica::Replica& leader, model::LogIndex committed) {
  if (is_membership_changing(leader)) {
    return base::fail(base::ErrorCode::membership_pending, kOneChangeAtATime);
  }
  if (leader.applied() < committed) {
    return base::fail(base::ErrorCode::busy, "the leader has not applied its log yet");
  }
  // With damaged data, the node keeps the last directory that it could read, or an empty one.
  if (!local_directory(leader).has_value()) {
    return base::fail(base::ErrorCode::busy, "the leader cannot read the directory");
  }
  return {};
}

}  // namespace

const model::Member* find_name(const model::Configuration& configuration, const std::string& name) {
  for (const auto* list : {&configuration.voters, &configuration.learners}) {
    const auto at = std::ranges::find(*list, name, &model::Member::name);
    if (at != list->end()) {
      return &*at;
    }
  }
  return nullptr;
}

std::string rejection_reason(const model::Configuration& now, const model::Configuration& target,
                             const std::set<model::NodeId>& silent) {
  std::vector<std::string> missing;
  for (const model::Member& voter : target.voters) {
    if (silent.contains(voter.id)) {
      if (std::ranges::find(now.voters, voter.id, &model::Member::id) == now.voters.end()) {
        return not_there(voter.name);
      }
      missing.push_back(voter.name);
    }
  }
  const std::size_t majority = target.voters.size() / 2 + 1;
  if (target.voters.size() - missing.size() >= majority) {
    return {};
  }
  std::string names;
  for (const std::string& name : missing) {
    names += (names.empty() ? "'" : ", '") + name + "'";
  }
  return fmt::format(
      "the cluster would have no leader: of the {} voters that it would have, {} "
      "must answer, and {} {} not; start {}, or remove {} first ('ostraka member "
      "remove {}')",
      target.voters.size(), majority, names, missing.size() == 1 ? "does" : "do",
      missing.size() == 1 ? "it" : "them", missing.size() == 1 ? "it" : "one of them",
      missing.front());
}

std::string lag_of(const model::Member& member, model::LogIndex upto,
                   const protocol::ProtocolStatus& leader) {
  const auto peer = std::ranges::find(leader.peers, member.id, &protocol::PeerStatus::id);
  if (peer == leader.peers.end() || peer->needs_snapshot) {
    return fmt::format(
        "'{}' is still receiving a snapshot: try again when 'ostraka status' shows that its lag is "
        "near 0",
        member.name);
  }
  if (peer->match >= upto) {
    return {};
  }
  return fmt::format(
      "'{}' is {} log entries behind: try again when 'ostraka status' shows that its lag is near 0",
      member.name, upto - peer->match);
}

bool is_membership_changing(replica::Replica& replica) {
  const std::shared_ptr<const model::Configuration> applied =
      replica.state_machine().configuration();
  const model::Configuration& newest = replica.protocol().configuration();
  return applied == nullptr || *applied != newest || newest.is_joint();
}

struct MemberChanges::Pending {
  AdminRequest request;
  OnReply on_reply;
  model::LogIndex upto;  // the commit index when the request arrived
  base::Instant deadline;
  std::set<model::NodeId> silent;
  std::size_t waiting = 0;
  bool has_applied = false;  // the new voter or leader has confirmed `upto`
  bool is_pinned = false;
};

MemberChanges::MemberChanges(Parts parts, Ask ask, ApplyConfirmations::Send confirm)
    : parts_(parts),
      ask_(std::move(ask)),
      confirm_(std::move(confirm)),
      recheck_timer_(parts.executor.make_timer([this] {
        for (const std::shared_ptr<Pending>& each : std::exchange(delayed_, {})) {
          ask_all(each);
        }
      })) {}

void MemberChanges::stop() {
  recheck_timer_->disarm();
  for (const std::shared_ptr<Pending>& each : std::exchange(delayed_, {})) {
    each->on_reply(base::fail(base::ErrorCode::shutting_down));
  }
}

replica::Replica* MemberChanges::leading() const {
  replica::Replica* replica = parts_.store.find(parts_.shard);
  return replica != nullptr && replica->leads() ? replica : nullptr;
}

void MemberChanges::carry_out(const AdminRequest& request, OnReply on_reply) {
  if (request.op == AdminOp::member_add || request.op == AdminOp::join) {
    add(request, std::move(on_reply));
    return;
  }
  const replica::Replica& replica = *leading();
  const model::Configuration& now = replica.protocol().configuration();
  const model::Member* member = find_name(now, request.name);
  if (member == nullptr) {
    on_reply(base::fail(base::ErrorCode::not_found, "no member is named '" + request.name + "'"));
    return;
  }
  auto pending = std::make_shared<Pending>();
  pending->request = request;
  // A joint configuration may come from the voter controller; judge() waits for it to end.
  if (request.op != AdminOp::transfer && !(now.is_joint() && manages_voters())) {
    if (auto target = target_of(*pending, *member); !target.has_value()) {
      on_reply(std::unexpected(std::move(target).error()));
      return;
    }
  }
  pending->on_reply = std::move(on_reply);
  pending->upto = replica.protocol().commit_index();
  // A node that asks for a replacement repeats its request by itself.
  const bool waits = request.op != AdminOp::member_replace;
  pending->deadline = parts_.executor.now() + (waits ? kTimeout : base::Duration());
  ask_all(pending);
}

base::Result<replica::Target> MemberChanges::target_of(const Pending& pending,
                                                       const model::Member& member) const {
  const model::Configuration& now = leading()->protocol().configuration();
  if (pending.request.op == AdminOp::member_promote) {
    // The voter controller may have been faster than a script that adds a node and promotes it.
    const bool is_done = manages_voters() && !now.is_joint() &&
                         protocol::find_member(now.voters, member.id) != nullptr;
    return is_done ? std::make_shared<const model::Configuration>(now)
                   : replica::with_promoted(now, member.id);
  }
  OSTRAKA_ASSIGN(const replica::Target target, replica::without(now, member.id));
  if (const AdminRequest& request = pending.request; request.op == AdminOp::member_replace) {
    // In the same change, so that the name and its certificate are never without a member.
    const model::NodeId id = replica::next_node_id(now);
    if (id.value() > kNodeIdMax) {
      return base::fail(base::ErrorCode::too_large, "node identifiers are used up");
    }
    return replica::with_learner(*target, {.id = id,
                                           .incarnation = request.incarnation,
                                           .name = request.name,
                                           .peer_address = request.address});
  }
  const model::NodeId successor =
      manages_voters() ? voters_->successor_of(member.id, pending.silent) : model::NodeId();
  return successor.is_none() ? target : replica::with_promoted(*target, successor);
}

void MemberChanges::ask_all(const std::shared_ptr<Pending>& pending) {
  const replica::Replica* replica = leading();
  if (replica == nullptr) {
    pending->on_reply(base::fail(base::ErrorCode::not_leader));
    return;
  }
  const std::vector<model::Member> members = all_members(replica->protocol().configuration());
  pending->silent.clear();
  pending->waiting = members.size();
  for (const model::Member& member : members) {
    const auto heard = [this, alive = std::weak_ptr<bool>(alive_), pending,
                        id = member.id](const base::Result<std::string>& answer) {
      if (!answer.has_value()) {
        pending->silent.insert(id);
      }
      if (--pending->waiting == 0 && !alive.expired()) {
        confirm_applied(pending);
      }
    };
    if (member.id == parts_.self) {
      heard(std::string());
    } else {
      ask_(member.id, heard);
    }
  }
}

void MemberChanges::confirm_applied(const std::shared_ptr<Pending>& pending) {
  const replica::Replica* replica = leading();
  const model::Member* member =
      replica == nullptr ? nullptr
                         : find_name(replica->protocol().configuration(), pending->request.name);
  if (member == nullptr || pending->has_applied || pending->silent.contains(member->id)) {
    judge(pending);
    return;
  }
  // Members below cluster version 3 cannot confirm.
  if (removes_member(pending->request) || member->id == parts_.self ||
      replica->cluster_version() < model::kClusterVersionMerges) {
    pending->has_applied = true;
    judge(pending);
    return;
  }
  confirm_(
      {.kind = ShardStepKind::confirm_replica,
       .shard = parts_.shard,
       .nodes = {{.node = member->id, .incarnation = member->incarnation}},
       .applied = pending->upto},
      [this, alive = std::weak_ptr<bool>(alive_), pending](const base::Result<std::string>& reply) {
        pending->has_applied = reply.has_value();
        if (!alive.expired()) {
          judge(pending);
        }
      });
}

// Anything may have changed since the members were probed.
void MemberChanges::judge(const std::shared_ptr<Pending>& pending) {
  replica::Replica* replica = leading();
  if (replica == nullptr) {
    pending->on_reply(base::fail(base::ErrorCode::not_leader));
    return;
  }
  const model::Configuration& now = replica->protocol().configuration();
  const model::Member* member = find_name(now, pending->request.name);
  if (member == nullptr) {
    pending->on_reply(base::fail(base::ErrorCode::not_found, "the member was removed meanwhile"));
    return;
  }
  std::string why = obstacle(*pending, *member, *replica);
  const base::Status caught_up =
      removes_member(pending->request) ? check_applied(*replica, pending->upto) : base::Status();
  const bool must_wait = !why.empty() || !caught_up.has_value() ||
                         (manages_voters() && is_membership_changing(*replica));
  if (must_wait && parts_.executor.now() < pending->deadline) {
    delayed_.push_back(pending);
    recheck_timer_->arm(parts_.executor.now() + kAskAgain);
    return;
  }
  if (!why.empty()) {
    pending->on_reply(std::unexpected(refusal(std::move(why))));
    return;
  }
  if (!caught_up.has_value()) {
    pending->on_reply(std::unexpected(caught_up.error()));
  } else if (pending->request.op == AdminOp::transfer) {
    transfer(*pending, *member);
  } else if (pending->request.op == AdminOp::member_promote && manages_voters() &&
             !pending->is_pinned) {
    pin(pending, member->id);
  } else {
    change(*pending, *member);
  }
}

// Before the promotion, so that the controller never sees this voter without its pin.
void MemberChanges::pin(const std::shared_ptr<Pending>& pending, model::NodeId voter) {
  voters_->pin(voter, [this, alive = std::weak_ptr<bool>(alive_), pending](base::Status pinned) {
    if (alive.expired()) {
      return;
    }
    if (!pinned.has_value()) {
      pending->on_reply(std::unexpected(std::move(pinned).error()));
      return;
    }
    pending->is_pinned = true;
    ask_all(pending);
  });
}

// Empty if nothing blocks the request.
std::string MemberChanges::obstacle(const Pending& pending, const model::Member& member,
                                    const replica::Replica& replica) const {
  if (!removes_member(pending.request) && member.id != parts_.self) {
    std::string why = pending.silent.contains(member.id)
                          ? not_there(member.name)
                          : lag_of(member, pending.upto, replica.protocol().status());
    if (!why.empty()) {
      return why;
    }
    if (!pending.has_applied) {
      return fmt::format("'{}' is still applying its log: try again later", member.name);
    }
  }
  const model::Configuration& now = replica.protocol().configuration();
  if (pending.request.op == AdminOp::transfer) {
    return {};
  }
  const base::Result<replica::Target> target = target_of(pending, member);
  const std::string why = target.has_value() ? rejection_reason(now, **target, pending.silent) : "";
  if (why.empty() && pending.request.op == AdminOp::member_replace) {
    return member.incarnation == pending.request.incarnation
               ? "the old member was replaced meanwhile"
               : replacement_check_(member, pending.silent);
  }
  return why.empty() && pending.request.op == AdminOp::member_remove && dependency_check_
             ? dependency_check_(member, pending.silent)
             : why;
}

void MemberChanges::change(Pending& pending, const model::Member& member) {
  const model::Configuration& now = leading()->protocol().configuration();
  base::Result<replica::Target> target = target_of(pending, member);
  if (!target.has_value()) {
    pending.on_reply(std::unexpected(std::move(target).error()));
    return;
  }
  if (**target == now && !is_membership_changing(*leading())) {
    pending.on_reply(std::string());
    return;
  }
  commit(*target, std::move(pending.on_reply));
}

void MemberChanges::transfer(Pending& pending, const model::Member& member) {
  const model::Configuration& now = leading()->protocol().configuration();
  if (std::ranges::find(now.voters, member.id, &model::Member::id) == now.voters.end()) {
    pending.on_reply(std::unexpected(refusal(fmt::format(
        "'{0}' is a learner: promote it first ('ostraka member promote {0}')", member.name))));
    return;
  }
  if (member.id == parts_.self) {
    pending.on_reply(std::string());
    return;
  }
  leading()->transfer_leadership(
      member.id, [done = std::move(pending.on_reply)](base::Status status) mutable {
        done(status.has_value() ? base::Result<std::string>(std::string())
                                : std::unexpected(std::move(status).error()));
      });
}

void MemberChanges::add(const AdminRequest& request, OnReply on_reply) {
  const model::Configuration& now = leading()->protocol().configuration();
  if (!is_valid_name(request.name) || !is_valid_address(request.address)) {
    on_reply(base::fail(base::ErrorCode::invalid_argument, "a member needs a name and HOST:PORT"));
    return;
  }
  if (const model::Member* known = find_name(now, request.name)) {
    const bool same = known->incarnation.is_none() ? known->peer_address == request.address
                                                   : known->incarnation == request.incarnation;
    if (request.op != AdminOp::join || !same) {
      on_reply(base::fail(base::ErrorCode::already_exists,
                          "a member is named '" + request.name +
                              "' already: remove it first, or take another name"));
      return;
    }
    model::Member announced = *known;
    announced.incarnation = request.incarnation;
    commit(with_member(now, announced), std::move(on_reply));
    return;
  }
  const model::NodeId id = replica::next_node_id(now);
  if (id.value() > kNodeIdMax) {
    on_reply(base::fail(base::ErrorCode::too_large, "node identifiers are used up"));
    return;
  }
  base::Result<replica::Target> target =
      replica::with_learner(now, {.id = id,
                                  .incarnation = request.incarnation,
                                  .name = request.name,
                                  .peer_address = request.address});
  if (!target.has_value()) {
    on_reply(std::unexpected(std::move(target).error()));
    return;
  }
  commit(*target, std::move(on_reply));
}

void MemberChanges::commit(std::shared_ptr<const model::Configuration> target, OnReply on_reply) {
  const bool joint =
      protocol::difference(leading()->protocol().configuration().voters, target->voters) > 1;
  leading()->change_membership(std::move(target), joint,
                               [done = std::move(on_reply)](base::Status status) mutable {
                                 if (status.has_value()) {
                                   done(std::string());
                                   return;
                                 }
                                 if (status.error().code == base::ErrorCode::membership_pending) {
                                   status.error().context = kOneChangeAtATime;
                                 }
                                 done(std::unexpected(std::move(status).error()));
                               });
}

void MemberChanges::announce(model::NodeId node, model::Incarnation incarnation) {
  const replica::Replica* replica = leading();
  if (replica == nullptr || incarnation.is_none()) {
    return;
  }
  const model::Configuration& now = replica->protocol().configuration();
  for (const model::Member& member : all_members(now)) {
    if (member.id == node && member.incarnation.is_none()) {
      model::Member announced = member;
      announced.incarnation = incarnation;
      // If another change is pending, this one is rejected and the next call retries.
      commit(with_member(now, announced), [](const base::Result<std::string>&) {});
      return;
    }
  }
}

}  // namespace ostraka::cluster
