#include "cluster/agent/merge_steps.h"

#include "cluster/membership/members.h"
#include "cluster/reports/shard_report.h"

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr base::Duration kLimit = base::Duration::seconds(2);
constexpr base::Duration kLook = base::Duration::milliseconds(1);
// Normal replication lag under load, in entries.
constexpr std::uint64_t kLagMax = 2'000;

using Answer = std::optional<base::Result<std::string>>;

Answer refuse(base::ErrorCode code, std::string text) {
  return base::Result<std::string>(base::fail(code, std::move(text)));
}

// The applied voters; none during a membership change or while the shard has a learner.
std::optional<std::vector<model::ReplicaNode>> stable_members(replica::Replica& replica) {
  const auto applied = replica.state_machine().configuration();
  const model::Configuration& newest = replica.protocol().configuration();
  if (applied == nullptr || *applied != newest || newest.is_joint() || !newest.learners.empty()) {
    return std::nullopt;
  }
  std::vector<model::ReplicaNode> members;
  members.reserve(newest.voters.size());
  for (const model::Member& member : newest.voters) {
    members.push_back({.node = member.id, .incarnation = member.incarnation});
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

}  // namespace

MergeSteps::MergeSteps(port::Executor& executor, store::Store& store)
    : executor_(executor), store_(store), timer_(executor.make_timer([this] { tick(); })) {}

void MergeSteps::carry_out(const ShardStep& step, OnReply on_reply) {
  waiting_.push_back({.step = step,
                      .deadline = executor_.now() + kLimit,
                      .decided_at = {},
                      .on_reply = std::move(on_reply)});
  timer_->arm(executor_.now());
}

void MergeSteps::tick() {
  const base::Instant now = executor_.now();
  std::vector<std::pair<OnReply, base::Result<std::string>>> ended;
  for (std::size_t i = 0; i < waiting_.size();) {
    Answer answer = advance(waiting_[i]);
    if (!answer.has_value() && now >= waiting_[i].deadline) {
      answer = refuse(base::ErrorCode::deadline_exceeded,
                      "the shard's log did not reach the required index");
    }
    if (answer.has_value()) {
      ended.emplace_back(std::move(waiting_[i].on_reply), *std::move(answer));
      waiting_.erase(waiting_.begin() + static_cast<std::ptrdiff_t>(i));
    } else {
      ++i;
    }
  }
  if (!waiting_.empty()) {
    timer_->arm(now + kLook);
  }
  for (auto& [on_reply, answer] : ended) {
    on_reply(std::move(answer));
  }
}

MergeSteps::Answer MergeSteps::advance(Waiting& waiting) {
  replica::Replica* replica = store_.find(waiting.step.shard);
  if (replica == nullptr || !replica->leads() || !replica->state_machine().bounds().has_value()) {
    return refuse(base::ErrorCode::not_leader, {});
  }
  // Each shard raises its cluster version through its own log, after the meta shard.
  if (replica->cluster_version() < store_.find(model::kMetaShard)->cluster_version() ||
      replica->cluster_version() < model::kClusterVersionMerges) {
    return refuse(base::ErrorCode::unsupported, "the shard is not at the cluster's version yet");
  }
  switch (waiting.step.merge->step) {
    case codec::MergeStep::freeze:
      return freeze(waiting, *replica);
    case codec::MergeStep::absorb:
      return absorb(waiting, *replica);
    case codec::MergeStep::renounce:
      return renounce(waiting, *replica);
    case codec::MergeStep::thaw:
      break;
  }
  return refuse(base::ErrorCode::invalid_argument, "not a merge step that can be requested");
}

base::Result<bool> MergeSteps::is_decided(Waiting& waiting, replica::Replica& replica,
                                          const codec::ShardMerge& entry) {
  if (!waiting.proposed) {
    OSTRAKA_TRY(replica.merge(entry));
    waiting.proposed = true;
    return false;
  }
  if (waiting.decided_at.is_none()) {  // the turn that proposed the entry has ended
    waiting.decided_at = replica.protocol().status().last_index;
  }
  return replica.applied() >= waiting.decided_at;
}

// A frozen shard serves no client, so it is frozen only if it can be absorbed immediately.
MergeSteps::Answer MergeSteps::freeze(Waiting& waiting, replica::Replica& replica) {
  const codec::ShardMerge& order = *waiting.step.merge;
  kv::StateMachine& state = replica.state_machine();
  const auto members = stable_members(replica);
  const std::optional<model::ShardFreeze>& freeze = state.freeze();
  if (!freeze.has_value()) {
    const model::LogIndex last = replica.protocol().status().last_index;
    if (!waiting.proposed &&
        (!members.has_value() || state.bounds()->lower.empty() ||
         !all_have(replica, model::LogIndex(last.value() - std::min(last.value(), kLagMax))))) {
      return refuse(base::ErrorCode::busy,
                    "a replica of the right shard lags, or its membership is changing");
    }
    const base::Result<bool> decided = is_decided(waiting, replica, order);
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
                .other = waiting.step.shard,
                .epoch = freeze->left_epoch,
                .frozen_at = freeze->at,
                .bounds = *state.bounds(),
                .log_time = state.log_time(),
                .version = state.newest_version()};
  return base::Result<std::string>(encode(next));
}

MergeSteps::Answer MergeSteps::absorb(Waiting& waiting, replica::Replica& replica) {
  codec::ShardMerge order = *waiting.step.merge;
  const kv::StateMachine& state = replica.state_machine();
  if (state.bounds()->holds(order.bounds.lower)) {
    return base::Result<std::string>(kAbsorbed);
  }
  if (!waiting.proposed) {
    // Every node with a replica of the left shard needs a replica of the right shard.
    const auto members = stable_members(replica);
    if (!members.has_value() || *members != waiting.step.nodes) {
      return refuse(base::ErrorCode::stale_epoch,
                    "the replicas of the two shards are not on the same nodes");
    }
    order.configuration = state.configuration_index();
  }
  const base::Result<bool> decided = is_decided(waiting, replica, order);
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
MergeSteps::Answer MergeSteps::renounce(Waiting& waiting, replica::Replica& replica) {
  const ShardStep& step = waiting.step;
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
  const base::Result<bool> decided = is_decided(waiting, replica, *step.merge);
  return decided.has_value() ? Answer() : refuse(decided.error().code, decided.error().context);
}

void MergeSteps::stop() {
  timer_->disarm();
  for (Waiting& waiting : std::exchange(waiting_, {})) {
    waiting.on_reply(base::fail(base::ErrorCode::shutting_down));
  }
}

}  // namespace ostraka::cluster
