#include "cluster/agent/shard_steps.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "cluster/agent/step_observer.h"
#include "cluster/membership/voter_check.h"
#include "cluster/reports/shard_report.h"
#include "model/replication_descriptor.h"
#include "protocol/core/membership.h"
#include "replication/replica/membership_target.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr std::uint8_t kVersion = 1;
constexpr std::uint8_t kVersionWithController = 2;
constexpr std::size_t kNodeBytesMin = 1 + 8;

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

Target target_of(const ShardStep& step, const model::Configuration& now) {
  OSTRAKA_ASSERT(!step.nodes.empty(), "a membership step names a node");
  const model::ReplicaNode& node = step.nodes.front();
  switch (step.kind) {
    case ShardStepKind::add_learner:
      return replica::with_learner(
          now, {.id = node.node, .incarnation = node.incarnation, .name = {}, .peer_address = {}});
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

}  // namespace

model::Term meta_shard_term(store::Store& store) {
  const replica::Replica* meta_shard = store.find(model::kMetaShard);
  return meta_shard == nullptr ? model::Term() : meta_shard->protocol().status().term;
}

std::string encode(const ShardStep& step) {
  std::string out;
  base::Writer writer(out);
  const bool has_controller = step.controller != model::Term();
  writer.u8(has_controller ? kVersionWithController : kVersion);
  writer.u8(static_cast<std::uint8_t>(step.kind));
  if (has_controller) {
    writer.varint(step.controller.value());
  }
  writer.varint(step.shard.value());
  writer.u64(step.configuration);
  writer.varint(step.nodes.size());
  for (const model::ReplicaNode& node : step.nodes) {
    writer.varint(node.node.value());
    writer.u64(node.incarnation.value());
  }
  if (step.kind == ShardStepKind::split) {
    writer.varint(step.child.value());
    writer.bytes(step.position);
    if (step.epoch != model::Epoch()) {  // set from cluster version 3 on
      writer.varint(step.epoch.value());
    }
  }
  if (step.kind == ShardStepKind::merge) {
    writer.varint(step.child.value());
    writer.bytes(step.position);
    std::string merge;
    codec::encode_merge(*step.merge, merge);
    writer.bytes(merge);
  }
  if (step.kind == ShardStepKind::confirm_replica) {
    writer.varint(step.applied.value());
  }
  return out;
}

base::Result<ShardStep> decode_shard_step(base::ByteView encoded) {
  base::Reader in(encoded);
  const std::uint8_t version = in.u8();
  const std::uint8_t kind = in.u8();
  if (version < kVersion || version > kVersionWithController || kind < 1 || kind > 7) {
    return base::fail(in.ok() ? base::ErrorCode::format_unknown : base::ErrorCode::malformed,
                      "step of a shard");
  }
  ShardStep step;
  step.kind = static_cast<ShardStepKind>(kind);
  if (version == kVersionWithController) {
    step.controller = model::Term(in.varint());
  }
  step.shard = model::ShardId(in.varint());
  step.configuration = in.u64();
  const std::uint64_t count = in.varint();
  const bool splits = step.kind == ShardStepKind::split;
  const bool merges = step.kind == ShardStepKind::merge;
  bool valid =
      (splits ? count == 0 : merges || count > 0) && count <= in.remaining() / kNodeBytesMin;
  for (std::uint64_t i = 0; valid && i < count; ++i) {
    const std::uint64_t node = in.varint();
    valid = node <= std::numeric_limits<model::NodeId::rep>::max();
    step.nodes.push_back({.node = model::NodeId(static_cast<model::NodeId::rep>(node)),
                          .incarnation = model::Incarnation(in.u64())});
  }
  if (splits) {
    step.child = model::ShardId(in.varint());
    step.position = in.bytes();
    step.epoch = in.remaining() > 0 ? model::Epoch(in.varint()) : model::Epoch();
  }
  if (merges && in.ok()) {
    step.child = model::ShardId(in.varint());
    step.position = in.bytes();
    OSTRAKA_ASSIGN(step.merge, codec::decode_merge(in.bytes()));
  }
  if (step.kind == ShardStepKind::confirm_replica) {
    step.applied = model::LogIndex(in.varint());
  }
  if (!in.finished() || !valid) {
    return base::fail(base::ErrorCode::malformed, "step of a shard");
  }
  return step;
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
    if (protocol::find_member(transfers ? now.voters : now.learners, node.node) != nullptr) {
      all.push_back({.kind = ShardStepKind::confirm_replica,
                     .shard = step.shard,
                     .nodes = {node},
                     .applied = needed});
    }
  }
  return all;
}

void carry_out(store::Store& store, const ShardStep& step,
               std::move_only_function<void(base::Status)> on_done) {
  replica::Replica* replica = store.find(step.shard);
  if (step.kind == ShardStepKind::confirm_replica) {
    on_done(replica != nullptr && replica->applied() >= step.applied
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
    on_done(replica->split(step.child, step.position, knows_epochs ? step.epoch : model::Epoch()));
    return;
  }
  Target target = target_of(step, now);
  if (!target.has_value()) {
    on_done(std::unexpected(std::move(target).error()));
    return;
  }
  if (base::Status possible = check_voters(step.shard, **target, now, replica->protocol().status());
      !possible.has_value()) {
    on_done(std::move(possible));
    return;
  }
  replica->change_membership(*std::move(target), step.kind == ShardStepKind::change_voters,
                             std::move(on_done));
}

}  // namespace ostraka::cluster
