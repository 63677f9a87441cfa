#include "cluster/agent/shard_steps.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "base/wire.h"
#include "cluster/agent/step_observer.h"
#include "cluster/membership/members.h"
#include "cluster/membership/voter_check.h"
#include "cluster/reports/shard_report.h"
#include "model/replication_descriptor.h"
#include "protocol/core/membership.h"
#include "replication/replica/log/log_retention.h"
#include "replication/replica/membership_target.h"

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr std::uint8_t kVersion = 1;
constexpr std::uint8_t kVersionWithController = 2;

using OnDone = std::move_only_function<void(base::Status)>;
using Target = base::Result<replica::Target>;

// Only learners can be promoted: a replica without data would contribute nothing to a quorum.
Target with_voters(const std::vector<model::ReplicaNode>& voters, const model::Configuration& now) {
  if (now.is_joint()) {
    return base::fail(base::ErrorCode::membership_pending, "the configuration is joint");
  }
  auto target = std::make_shared<model::Configuration>(now);
  target->voters.clear();
  for (const model::ReplicaNode& voter : voters) {
    for (const auto* members : {&now.voters, &now.learners}) {
      const auto at = std::ranges::find(*members, voter.node, &model::Member::id);
      if (at != members->end()) {
        target->voters.push_back(*at);
      }
    }
    std::erase_if(target->learners,
                  [&voter](const model::Member& member) { return member.id == voter.node; });
  }
  std::ranges::sort(target->voters, {}, &model::Member::id);
  if (target->voters.empty() || target->voters.size() != voters.size()) {
    return base::fail(base::ErrorCode::not_found, "a voter must be a learner first");
  }
  return target;
}

Target with_log_only(const std::vector<model::ReplicaNode>& nodes,
                     const model::Configuration& now) {
  if (now.is_joint()) {
    return base::fail(base::ErrorCode::membership_pending, "the configuration is joint");
  }
  auto target = std::make_shared<model::Configuration>(now);
  for (auto* members : {&target->voters, &target->learners}) {
    for (model::Member& member : *members) {
      member.is_log_only = std::ranges::count(nodes, member.id, &model::ReplicaNode::node) > 0;
    }
  }
  return target;
}

// A replica that was just made a full one is unfit until it has its data.
std::size_t voters_with_data(const model::Configuration& members, const replica::Replica& leader) {
  const protocol::ProtocolStatus status = leader.protocol().status();
  return static_cast<std::size_t>(
      std::ranges::count_if(members.voters, [&status](const model::Member& voter) {
        const auto peer = std::ranges::find(status.peers, voter.id, &protocol::PeerStatus::id);
        return !voter.is_log_only && peer != status.peers.end() && !peer->unfit &&
               (peer->recently_active || !peer->match.is_none());
      }));
}

base::Status check_roles(model::ShardId shard, const model::Configuration& target,
                         const replica::Replica& leader) {
  const model::Configuration& now = leader.protocol().configuration();
  if (leader.is_log_only() ||
      (target.is_log_only(leader.leader()) && !now.is_log_only(leader.leader()))) {
    return base::fail(base::ErrorCode::busy, "the leader must be a full replica");
  }
  const std::size_t with_data = voters_with_data(target, leader);
  const bool loses_data = std::ranges::any_of(target.voters, &model::Member::is_log_only) &&
                          with_data < voters_with_data(now, leader) &&
                          2 * with_data < target.voters.size();
  if ((loses_data || target.has_log_only_majority()) && !model::has_shared_storage(shard)) {
    return base::fail(base::ErrorCode::busy, "too few full replicas would be left");
  }
  for (const model::Member& voter : target.voters) {
    if (voter.is_log_only && protocol::find_member(now.voters, voter.id) == nullptr &&
        !leader.log_retention().may_vote(voter.id)) {
      return base::fail(base::ErrorCode::snapshot_required,
                        "a full replica lacks entries from before the new log-only replica's log");
    }
  }
  return {};
}

Target target_of(const ShardStep& step, const model::Configuration& now) {
  if (step.kind == ShardStepKind::set_log_only) {
    return with_log_only(step.nodes, now);
  }
  OSTRAKA_ASSERT(!step.nodes.empty(), "a membership step names a node");
  const model::ReplicaNode& node = step.nodes.front();
  switch (step.kind) {
    case ShardStepKind::add_learner:
    case ShardStepKind::add_log_only_learner:
      return replica::with_learner(
          now, {.id = node.node,
                .incarnation = node.incarnation,
                .name = {},
                .peer_address = {},
                .is_log_only = step.kind == ShardStepKind::add_log_only_learner});
    case ShardStepKind::change_voters:
      return with_voters(step.nodes, now);
    case ShardStepKind::remove_learner:
      if (std::ranges::find(now.learners, node.node, &model::Member::id) == now.learners.end()) {
        return base::fail(base::ErrorCode::not_found, "no such learner");
      }
      return replica::without(now, node.node);
    case ShardStepKind::transfer:
    case ShardStepKind::split:
    case ShardStepKind::merge:
    case ShardStepKind::confirm_replica:
    case ShardStepKind::set_log_only:
      break;
  }
  return base::fail(base::ErrorCode::invalid_argument, "no change of the membership");
}

// Rejects a stale step.
base::Status check_epochs(store::Store& store, const ShardStep& step,
                          const model::Configuration& now) {
  if (planted(base::PlantedBug::node_steps_without_epoch)) {
    return {};
  }
  // A membership that changed and changed back has its old fingerprint. Without the term check, a
  // paused controller could undo its successor's work.
  if (step.controller != model::Term() && step.controller < meta_shard_term(store)) {
    return base::fail(base::ErrorCode::stale_epoch, "another node is now the controller");
  }
  if (step.configuration != 0 && step.configuration != fingerprint_of(now)) {
    return base::fail(base::ErrorCode::stale_epoch, "the shard's members have changed");
  }
  return {};
}

OnDone watched(const store::Store& store, const ShardStep& step, const model::Configuration& now,
               OnDone on_done) {
  StepObserver* watch = StepObserver::of_this_thread();
  if (watch == nullptr) {
    return on_done;
  }
  StepObserver::OnEnd on_end = watch->on_step({.store = &store,
                                               .shard = step.shard,
                                               .controller = step.controller,
                                               .members_fingerprint = step.configuration,
                                               .members = fingerprint_of(now)});
  return [tell = std::move(on_end), done = std::move(on_done)](base::Status status) mutable {
    tell(status);
    done(std::move(status));
  };
}

// An index that follows every merge entry; none if nothing was ever merged into the shard.
model::LogIndex index_after_merges(model::ShardId shard, replica::Replica& replica) {
  const kv::StateMachine& state = replica.state_machine();
  if (!model::descriptor_of(shard).can_split_and_merge || !state.bounds().has_value() ||
      state.bounds()->epoch <= model::Epoch(1)) {
    return {};
  }
  // A shard with learners is never merged, so every merge entry precedes their admission.
  const bool is_applied = state.configuration() != nullptr &&
                          *state.configuration() == replica.protocol().configuration();
  return is_applied ? state.configuration_index() : replica.protocol().status().last_index;
}

void shard_step_layout(wire::Io& io, ShardStep& m) {
  const std::uint8_t format = io.format(m.controller.is_none() ? kVersion : kVersionWithController,
                                        {kVersion, kVersionWithController});
  io.u8(m.kind);
  io.check_known(std::to_underlying(m.kind) != 0 && m.kind <= ShardStepKind::set_log_only);
  if (format == kVersionWithController) {
    io.varint(m.controller);
  }
  io.varint(m.shard);
  io.u64(m.configuration);
  io.list(m.nodes, [&io](wire::Io&, model::ReplicaNode& node) {
    io.varint(node.node);
    io.u64(node.incarnation);
  });
  if (m.kind == ShardStepKind::split) {
    io.check(m.nodes.empty());
    io.varint(m.child);
    io.bytes(m.position);
    if (io.has_more(!m.epoch.is_none())) {  // set from cluster version 3 on
      io.varint(m.epoch);
    }
  } else if (m.kind == ShardStepKind::merge) {
    io.varint(m.child);
    io.bytes(m.position);
    io.nested(io.present(m.merge), codec::encode_merge, codec::decode_merge);
  } else {
    io.check(!m.nodes.empty() || m.kind == ShardStepKind::set_log_only);
  }
  if (m.kind == ShardStepKind::confirm_replica) {
    io.varint(m.applied);
  }
}

}  // namespace

model::Term meta_shard_term(store::Store& store) {
  const replica::Replica* meta_shard = store.find(model::kMetaShard);
  return meta_shard == nullptr ? model::Term() : meta_shard->protocol().status().term;
}

std::string encode(const ShardStep& step) { return wire::encode(step, shard_step_layout); }

base::Result<ShardStep> decode_shard_step(base::ByteView encoded) {
  return wire::decode(encoded, shard_step_layout, "step of a shard");
}

std::vector<ShardStep> confirmations_for(store::Store& store, const ShardStep& step) {
  std::vector<ShardStep> all;
  replica::Replica* replica = store.find(step.shard);
  const bool transfers = step.kind == ShardStepKind::transfer;
  if ((!transfers && step.kind != ShardStepKind::change_voters) || replica == nullptr ||
      !replica->leads() || replica->cluster_version() < model::kClusterVersionMerges) {
    return all;
  }
  const bool leader_stays =
      std::ranges::count(step.nodes, replica->leader(), &model::ReplicaNode::node) > 0;
  model::LogIndex needed = leader_stays ? model::LogIndex() : replica->applied();
  if (!transfers) {
    needed = std::max(needed, index_after_merges(step.shard, *replica));
  }
  if (needed.is_none()) {
    return all;
  }
  const model::Configuration& now = replica->protocol().configuration();
  for (const model::ReplicaNode& node : step.nodes) {
    if (protocol::find_member(transfers ? now.voters : now.learners, node.node) != nullptr &&
        !now.is_log_only(node.node)) {
      all.push_back({.kind = ShardStepKind::confirm_replica,
                     .shard = step.shard,
                     .nodes = {node},
                     .applied = needed});
    }
  }
  return all;
}

std::optional<ShardStep> promotion_for(store::Store& store, const ShardStep& step) {
  const replica::Replica* const replica = store.find(step.shard);
  if (replica == nullptr) {
    return std::nullopt;
  }
  const model::Configuration& now = replica->protocol().configuration();
  ShardStep promotion{.kind = ShardStepKind::set_log_only,
                      .shard = step.shard,
                      .configuration = step.configuration,
                      .controller = step.controller};
  if (step.kind == ShardStepKind::split && now.has_log_only_majority()) {
    return promotion;
  }
  if (step.kind != ShardStepKind::transfer || !now.is_log_only(step.nodes.front().node)) {
    return std::nullopt;
  }
  for (const model::Member& member : all_members(now)) {
    if (member.is_log_only && member.id != step.nodes.front().node) {
      promotion.nodes.push_back({.node = member.id, .incarnation = member.incarnation});
    }
  }
  return promotion;
}

base::Status check_bounds_may_change(model::ShardId shard, const replica::Replica& leader) {
  const model::Configuration& now = leader.protocol().configuration();
  // A minority of log-only voters never gets the data. Waiting for a lost full replica instead
  // would never end, because a shard is not repaired while its split is pending.
  const auto log_only =
      static_cast<std::size_t>(std::ranges::count_if(now.voters, &model::Member::is_log_only));
  const std::size_t ready =
      voters_with_data(now, leader) + (now.has_log_only_majority() ? 0 : log_only);
  if (leader.is_log_only() || (model::has_shared_storage(shard) && 2 * ready < now.voters.size())) {
    return base::fail(base::ErrorCode::busy, "too few replicas have the shard's data");
  }
  return {};
}

void carry_out(store::Store& store, const ShardStep& step,
               std::move_only_function<void(base::Status)> on_done) {
  replica::Replica* replica = store.find(step.shard);
  if (step.kind == ShardStepKind::confirm_replica) {
    on_done(replica != nullptr && !replica->is_log_only() && replica->applied() >= step.applied
                ? base::Status()
                : base::fail(base::ErrorCode::snapshot_required,
                             "a new voter has not applied its log"));
    return;
  }
  if (replica == nullptr || !replica->leads()) {
    on_done(base::fail(base::ErrorCode::not_leader));
    return;
  }
  const model::Configuration& now = replica->protocol().configuration();
  on_done = watched(store, step, now, std::move(on_done));
  if (base::Status in_time = check_epochs(store, step, now); !in_time.has_value()) {
    on_done(std::move(in_time));
    return;
  }
  if (step.kind == ShardStepKind::transfer) {
    replica->transfer_leadership(step.nodes.front().node, std::move(on_done));
    return;
  }
  if (replica->state_machine().freeze().has_value()) {
    on_done(base::fail(base::ErrorCode::busy, "the shard is being merged"));
    return;
  }
  if (step.kind == ShardStepKind::split) {
    const bool knows_epochs = replica->cluster_version() >= model::kClusterVersionMerges;
    if (knows_epochs && step.epoch == model::Epoch()) {
      // The step predates this cluster version, so the shard may have merged since it was planned.
      on_done(base::fail(base::ErrorCode::stale_epoch,
                         "the shard's bounds have changed since the split was planned"));
      return;
    }
    if (base::Status may = check_bounds_may_change(step.shard, *replica); !may.has_value()) {
      on_done(std::move(may));
      return;
    }
    on_done(replica->split(step.child, step.position, knows_epochs ? step.epoch : model::Epoch()));
    return;
  }
  Target target = target_of(step, now);
  if (!target.has_value()) {
    on_done(std::unexpected(std::move(target).error()));
    return;
  }
  base::Status possible = check_voters(step.shard, **target, now, replica->protocol().status());
  possible = possible.has_value() ? check_roles(step.shard, **target, *replica) : possible;
  if (!possible.has_value()) {
    on_done(std::move(possible));
    return;
  }
  replica->change_membership(*std::move(target), step.kind == ShardStepKind::change_voters,
                             std::move(on_done));
}

}  // namespace ostraka::cluster
