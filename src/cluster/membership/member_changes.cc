#include "cluster/membership/member_changes.h"

#include "base/assert.h"
#include "cluster/directory/directory_access.h"
#include "cluster/membership/members.h"
#include "port/task/combine.h"
#include "port/task/wait.h"
#include "protocol/core/membership.h"
#include "replication/replica/membership_target.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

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

base::Result<replica::Target> with_new_learner(const model::Configuration& members,
                                               model::NodeId id, const AdminRequest& request) {
  if (id.value() > kNodeIdMax) {
    return base::fail(base::ErrorCode::too_large, "node identifiers are used up");
  }
  return replica::with_learner(members, {.id = id,
                                         .incarnation = request.incarnation,
                                         .name = request.name,
                                         .peer_address = request.address});
}

base::Result<replica::Target> target_of_addition(const model::Configuration& now,
                                                 const AdminRequest& request) {
  if (!is_valid_name(request.name) || !is_valid_address(request.address)) {
    return base::fail(base::ErrorCode::invalid_argument, "a member needs a name and HOST:PORT");
  }
  const model::Member* known = find_name(now, request.name);
  if (known == nullptr) {
    return with_new_learner(now, replica::next_node_id(now), request);
  }
  const bool same = known->incarnation.is_none() ? known->peer_address == request.address
                                                 : known->incarnation == request.incarnation;
  if (request.op != AdminOp::join || !same) {
    return base::fail(
        base::ErrorCode::already_exists,
        "a member is named '" + request.name + "' already: remove it first, or take another name");
  }
  model::Member announced = *known;
  announced.incarnation = request.incarnation;
  return with_member(now, announced);
}

void propose_members(replica::Replica& leader, replica::Target target,
                     std::move_only_function<void(base::Status)> on_done) {
  const bool joint =
      protocol::difference(leader.protocol().configuration().voters, target->voters) > 1;
  leader.change_membership(std::move(target), joint, std::move(on_done));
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
      "must answer, and {} {} not; start {}, or remove {} first ('ostraka node "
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
  model::LogIndex upto;  // the commit index when the request arrived
  base::Instant deadline;
  std::set<model::NodeId> silent = {};
  bool has_applied = false;  // the new voter or leader has confirmed `upto`
};

MemberChanges::MemberChanges(Parts parts, Probe probe, Confirm confirm)
    : parts_(parts), probe_(std::move(probe)), confirm_(std::move(confirm)) {}

replica::Replica* MemberChanges::leading() const {
  replica::Replica* replica = parts_.store.find(parts_.shard);
  return replica != nullptr && replica->leads() ? replica : nullptr;
}

port::Task<base::Status> MemberChanges::carry_out(AdminRequest request) {
  OSTRAKA_ASSERT(leading() != nullptr, "only the leader accepts a change");
  const AdminOp op = request.op;
  if (op == AdminOp::member_add || op == AdminOp::join) {
    OSTRAKA_CO_ASSIGN(replica::Target target,
                      target_of_addition(leading()->protocol().configuration(), request));
    co_return co_await commit(std::move(target));
  }
  OSTRAKA_CO_ASSIGN(Pending pending, accept(std::move(request)));
  OSTRAKA_CO_ASSIGN(model::Member member, co_await wait_until_safe(&pending));
  if (op == AdminOp::transfer) {
    co_return co_await transfer(std::move(member));
  }
  if (op == AdminOp::member_promote && manages_voters()) {
    // Before the promotion, so that the controller never sees this voter without its pin.
    OSTRAKA_CO_TRY(co_await voters_->pin(member.id));
    OSTRAKA_CO_ASSIGN(member, co_await wait_until_safe(&pending));
  }
  OSTRAKA_ASSERT(leading() != nullptr, "nothing runs between the checks and the proposal");
  OSTRAKA_CO_ASSIGN(replica::Target target, target_of(pending, member));
  if (*target == leading()->protocol().configuration() && !is_membership_changing(*leading())) {
    co_return {};
  }
  co_return co_await commit(std::move(target));
}

base::Result<MemberChanges::Pending> MemberChanges::accept(AdminRequest request) const {
  const replica::Replica& replica = *leading();
  const model::Configuration& now = replica.protocol().configuration();
  const model::Member* member = find_name(now, request.name);
  if (member == nullptr) {
    return base::fail(base::ErrorCode::not_found, "no member is named '" + request.name + "'");
  }
  // A node that asks for a replacement repeats its request by itself.
  const bool waits = request.op != AdminOp::member_replace;
  Pending pending{.request = std::move(request),
                  .upto = replica.protocol().commit_index(),
                  .deadline = parts_.executor.now() + (waits ? kTimeout : base::Duration())};
  // A joint configuration may come from the voter controller; wait_until_safe() awaits its end.
  if (pending.request.op != AdminOp::transfer && !(now.is_joint() && manages_voters())) {
    OSTRAKA_TRY(target_of(pending, *member));
  }
  return pending;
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
    return with_new_learner(*target, replica::next_node_id(now), request);
  }
  const model::NodeId successor =
      manages_voters() ? voters_->successor_of(member.id, pending.silent) : model::NodeId();
  return successor.is_none() ? target : replica::with_promoted(*target, successor);
}

port::Task<base::Result<model::Member>> MemberChanges::wait_until_safe(Pending* pending) {
  while (leading() != nullptr) {
    pending->silent = co_await find_silent_members();
    co_await confirm_applied(pending);
    // Anything may have changed since the members were probed.
    replica::Replica* replica = leading();
    if (replica == nullptr) {
      break;
    }
    const model::Member* member =
        find_name(replica->protocol().configuration(), pending->request.name);
    if (member == nullptr) {
      co_return base::fail(base::ErrorCode::not_found, "the member was removed meanwhile");
    }
    base::Status safe;
    if (std::string why = obstacle(*pending, *member, *replica); !why.empty()) {
      safe = std::unexpected(refusal(std::move(why)));
    } else if (removes_member(pending->request)) {
      safe = check_applied(*replica, pending->upto);
    }
    const bool must_wait =
        !safe.has_value() || (manages_voters() && is_membership_changing(*replica));
    if (!must_wait || parts_.executor.now() >= pending->deadline) {
      OSTRAKA_CO_TRY(std::move(safe));
      co_return *member;
    }
    OSTRAKA_CO_TRY(co_await parts_.shutdown.delay(kAskAgain));
  }
  co_return base::fail(base::ErrorCode::not_leader);
}

port::Task<std::set<model::NodeId>> MemberChanges::find_silent_members() {
  std::vector<model::NodeId> others;
  std::vector<port::Task<Reply>> probes;
  for (const model::Member& member : all_members(leading()->protocol().configuration())) {
    if (member.id != parts_.self) {
      others.push_back(member.id);
      probes.push_back(probe_(member.id));
    }
  }
  const std::vector<Reply> replies = co_await port::all(std::move(probes));
  std::set<model::NodeId> silent;
  for (std::size_t i = 0; i < others.size(); ++i) {
    if (!replies[i].has_value()) {
      silent.insert(others[i]);
    }
  }
  co_return silent;
}

port::Task<> MemberChanges::confirm_applied(Pending* pending) {
  const replica::Replica* replica = leading();
  const model::Member* member =
      replica == nullptr ? nullptr
                         : find_name(replica->protocol().configuration(), pending->request.name);
  if (member == nullptr || pending->has_applied || pending->silent.contains(member->id)) {
    co_return;
  }
  // Members below cluster version 3 cannot confirm.
  if (removes_member(pending->request) || member->id == parts_.self ||
      replica->cluster_version() < model::kClusterVersionMerges) {
    pending->has_applied = true;
    co_return;
  }
  const ShardStep confirmation{.kind = ShardStepKind::confirm_replica,
                               .shard = parts_.shard,
                               .nodes = {{.node = member->id, .incarnation = member->incarnation}},
                               .applied = pending->upto};
  pending->has_applied = (co_await confirm_(confirmation)).has_value();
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

port::Task<base::Status> MemberChanges::transfer(model::Member member) {
  const model::Configuration& now = leading()->protocol().configuration();
  if (std::ranges::find(now.voters, member.id, &model::Member::id) == now.voters.end()) {
    co_return std::unexpected(refusal(fmt::format(
        "'{0}' is a learner: promote it first ('ostraka node promote {0}')", member.name)));
  }
  if (member.id == parts_.self) {
    co_return {};
  }
  co_return co_await port::completion<base::Status>(
      [&](const auto& done) { leading()->transfer_leadership(member.id, done); });
}

port::Task<base::Status> MemberChanges::commit(replica::Target target) {
  base::Status status = co_await port::completion<base::Status>(
      [&](const auto& done) { propose_members(*leading(), std::move(target), done); });
  if (!status.has_value() && status.error().code == base::ErrorCode::membership_pending) {
    status.error().context = kOneChangeAtATime;
  }
  co_return status;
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
      propose_members(*leading(), with_member(now, announced), [](const base::Status&) {});
      return;
    }
  }
}

}  // namespace ostraka::cluster
