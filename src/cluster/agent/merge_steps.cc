#include "cluster/agent/merge_steps.h"

#include "cluster/membership/members.h"
#include "cluster/reports/shard_report.h"
#include "port/task/wait.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

constexpr base::Duration kLimit = base::Duration::seconds(2);
constexpr base::Duration kLook = base::Duration::milliseconds(1);
// Normal replication lag under load, in entries.
constexpr std::uint64_t kLagMax = 2'000;

using Answer = std::optional<base::Result<std::string>>;  // none: still pending

struct MergeRequest {
  ShardStep step;
  bool proposed = false;
  // The proposed entry is at or before this index, or will never be in the log.
  model::LogIndex decided_at = {};
};

Answer refuse(base::ErrorCode code, std::string text) {
  return base::Result<std::string>(base::fail(code, std::move(text)));
}

// The applied full voters; none during a membership change or while the shard has a learner.
std::optional<std::vector<model::ReplicaNode>> stable_members(model::ShardId shard,
                                                              replica::Replica& replica) {
  const auto applied = replica.state_machine().configuration();
  const model::Configuration& newest = replica.protocol().configuration();
  if (applied == nullptr || *applied != newest || newest.is_joint() || !newest.learners.empty() ||
      !check_bounds_may_change(shard, replica).has_value()) {
    return std::nullopt;
  }
  std::vector<model::ReplicaNode> members;
  members.reserve(newest.voters.size());
  for (const model::Member& member : newest.voters) {
    if (!member.is_log_only) {
      members.push_back({.node = member.id, .incarnation = member.incarnation});
    }
  }
  return members;
}

bool all_have(const replica::Replica& replica, model::LogIndex index) {
  const protocol::ProtocolStatus status = replica.status().protocol;  // also valid when quiesced
  return std::ranges::all_of(
      replica.protocol().configuration().voters, [&](const model::Member& voter) {
        const auto peer = std::ranges::find(status.peers, voter.id, &protocol::PeerStatus::id);
        return peer != status.peers.end() && !peer->needs_snapshot && peer->recently_active &&
               peer->match >= index;
      });
}

// Proposes the entry once, and returns true when its outcome is known. Loss of leadership ends the
// request.
base::Result<bool> is_decided(MergeRequest& request, replica::Replica& replica,
                              const codec::ShardMerge& entry) {
  if (!request.proposed) {
    OSTRAKA_TRY(replica.merge(entry));
    request.proposed = true;
    return false;
  }
  if (request.decided_at.is_none()) {  // the turn that proposed the entry has ended
    request.decided_at = replica.protocol().status().last_index;
  }
  return replica.applied() >= request.decided_at;
}

// A frozen shard serves no client, so it is frozen only if it can be absorbed immediately.
Answer freeze(MergeRequest& request, replica::Replica& replica) {
  const codec::ShardMerge& order = *request.step.merge;
  kv::StateMachine& state = replica.state_machine();
  const auto members = stable_members(request.step.shard, replica);
  const std::optional<model::ShardFreeze>& freeze = state.freeze();
  if (!freeze.has_value()) {
    const model::LogIndex last = replica.protocol().status().last_index;
    if (!request.proposed &&
        (!members.has_value() || state.bounds()->lower.empty() ||
         !all_have(replica, model::LogIndex(last.value() - std::min(last.value(), kLagMax))))) {
      return refuse(base::ErrorCode::busy,
                    "a replica of the right shard lags, or its membership is changing");
    }
    const base::Result<bool> decided = is_decided(request, replica, order);
    return decided.has_value() ? Answer() : refuse(decided.error().code, decided.error().context);
  }
  if (freeze->absorbed || freeze->left != order.other || freeze->left_epoch != order.epoch ||
      !members.has_value()) {
    return refuse(base::ErrorCode::busy, "the right shard is being merged already");
  }
  if (!all_have(replica, freeze->at)) {
    return std::nullopt;
  }
  ShardStep next{.kind = ShardStepKind::merge, .shard = freeze->left, .nodes = *members};
  next.merge = {.step = codec::MergeStep::absorb,
                .other = request.step.shard,
                .epoch = freeze->left_epoch,
                .frozen_at = freeze->at,
                .bounds = *state.bounds(),
                .log_time = state.log_time(),
                .version = state.newest_version()};
  return base::Result<std::string>(encode(next));
}

Answer absorb(MergeRequest& request, replica::Replica& replica) {
  codec::ShardMerge order = *request.step.merge;
  const kv::StateMachine& state = replica.state_machine();
  if (state.bounds()->holds(order.bounds.lower)) {
    return base::Result<std::string>(kAbsorbed);
  }
  if (!request.proposed) {
    // Every node with a replica of the left shard needs a replica of the right shard.
    const auto members = stable_members(request.step.shard, replica);
    if (!members.has_value() || *members != request.step.nodes) {
      return refuse(base::ErrorCode::stale_epoch,
                    "the replicas of the two shards are not on the same nodes");
    }
    order.configuration = state.configuration_index();
  }
  const base::Result<bool> decided = is_decided(request, replica, order);
  if (!decided.has_value()) {
    return refuse(decided.error().code, decided.error().context);
  }
  return *decided ? refuse(base::ErrorCode::stale_epoch,
                           "the left shard has changed since the merge was planned")
                  : Answer();
}

// The shard that ends where the right shard begins can answer if its epoch is higher than the
// planned one: it is then a later state of the left shard, or has absorbed the left shard. A shard
// with an older epoch may have ended there too, but knows nothing of this merge. A stale leader may
// answer, because applied state is committed.
Answer renounce(MergeRequest& request, replica::Replica& replica) {
  const ShardStep& step = request.step;
  const kv::StateMachine& state = replica.state_machine();
  const model::ShardBounds& own = *state.bounds();
  if (own.holds(step.position)) {
    return base::Result<std::string>(kAbsorbed);
  }
  if (own.upper != step.position) {
    return refuse(base::ErrorCode::stale_epoch, "another shard lies between the two");
  }
  const std::optional<model::ShardFreeze>& freeze = state.freeze();
  // A left shard that was itself absorbed first can no longer absorb the right shard.
  const bool is_over = own.epoch > step.merge->epoch ||
                       (step.shard == step.child && freeze.has_value() && freeze->absorbed);
  if (is_over) {
    return base::Result<std::string>(kRenounced);
  }
  if (step.shard != step.child) {
    return refuse(base::ErrorCode::stale_epoch, "the left shard has no request for this merge");
  }
  if (freeze.has_value()) {
    return refuse(base::ErrorCode::busy, "the left shard is being merged itself");
  }
  const base::Result<bool> decided = is_decided(request, replica, *step.merge);
  return decided.has_value() ? Answer() : refuse(decided.error().code, decided.error().context);
}

Answer advance_merge(MergeRequest& request, store::Store& store) {
  replica::Replica* replica = store.find(request.step.shard);
  if (replica == nullptr || !replica->leads() || !replica->state_machine().bounds().has_value()) {
    return refuse(base::ErrorCode::not_leader, {});
  }
  // Each shard raises its cluster version through its own log, after the meta shard.
  if (replica->cluster_version() < store.find(model::kMetaShard)->cluster_version() ||
      replica->cluster_version() < model::kClusterVersionMerges) {
    return refuse(base::ErrorCode::unsupported, "the shard is not at the cluster's version yet");
  }
  switch (request.step.merge->step) {
    case codec::MergeStep::freeze:
      return freeze(request, *replica);
    case codec::MergeStep::absorb:
      return absorb(request, *replica);
    case codec::MergeStep::renounce:
      return renounce(request, *replica);
    case codec::MergeStep::thaw:
      break;
  }
  return refuse(base::ErrorCode::invalid_argument, "not a merge step that can be requested");
}

}  // namespace

port::Task<base::Result<std::string>> run_merge_step(store::Store* store, ShutdownSignal* shutdown,
                                                     ShardStep step) {
  port::Executor& executor = co_await port::ThisExecutor();
  const base::Instant deadline = executor.now() + kLimit;
  MergeRequest request{.step = std::move(step)};
  OSTRAKA_CO_TRY(co_await shutdown->delay(base::Duration()));  // a replica may be on the stack
  while (true) {
    if (Answer answer = advance_merge(request, *store); answer.has_value()) {
      co_return *std::move(answer);
    }
    if (executor.now() >= deadline) {
      co_return base::fail(base::ErrorCode::deadline_exceeded,
                           "the shard's log did not reach the required index");
    }
    OSTRAKA_CO_TRY(co_await shutdown->delay(kLook));
  }
}

}  // namespace ostraka::cluster
