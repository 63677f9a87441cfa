#include "cluster/agent/retention_reconciler.h"

#include "codec/command/operation.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/read_steps.h"
#include "replica/replica.h"

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

// Each correction is a log write and wakes a quiesced shard.
constexpr std::size_t kCorrectionsMax = 64;
constexpr base::Duration kCorrectionLimit = base::Duration::seconds(1);
// Catches changes that raise no event: a merge, or a delayed correction by a former leader.
constexpr base::Duration kFullCheckInterval = base::Duration::seconds(5);

}  // namespace

void RetentionReconciler::on_directory(const model::Directory& directory) {
  std::map<model::KeyspaceId, std::int64_t> wanted_ms;
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    wanted_ms[keyspace.id] = static_cast<std::int64_t>(keyspace.history_ms);
  }
  if (wanted_ms != wanted_ms_) {
    wanted_ms_ = std::move(wanted_ms);
    next_full_check_ = {};
  }
}

void RetentionReconciler::on_role(model::ShardId shard) {
  if (shard != model::kMetaShard && judge(shard) != Verdict::right) {
    suspects_.insert(shard);
  }
}

// A shard that another node leads needs no correction from this node.
RetentionReconciler::Verdict RetentionReconciler::judge(model::ShardId shard) const {
  replica::Replica* const piece = parts_.store.find(shard);
  if (piece == nullptr || !piece->leads()) {
    return Verdict::right;
  }
  const kv::StateMachine& state = piece->state_machine();
  const std::optional<model::ShardBounds>& bounds = state.bounds();
  if (!bounds.has_value()) {
    return Verdict::too_early;
  }
  const auto wanted = wanted_ms_.find(bounds->keyspace);
  if (wanted == wanted_ms_.end() || wanted->second == state.history_ms()) {
    return Verdict::right;
  }
  return piece->cluster_version() < model::kClusterVersionMvcc || state.freeze().has_value()
             ? Verdict::too_early
             : Verdict::wrong;
}

void RetentionReconciler::tick() {
  if (const base::Instant now = parts_.executor.now(); now >= next_full_check_) {
    next_full_check_ = now + kFullCheckInterval;
    for (const model::ShardId shard : parts_.store.shards()) {
      on_role(shard);
    }
  }
  std::erase_if(suspects_, [this](model::ShardId shard) { return judge(shard) == Verdict::right; });
  const bool is_due = std::ranges::any_of(suspects_, [this](model::ShardId shard) {
    return !in_flight_.contains(shard) && judge(shard) == Verdict::wrong;
  });
  if (!is_due || std::exchange(is_reading_, true)) {
    return;
  }
  // The local directory may be stale, and old versions that a shard drops cannot be restored.
  parts_.directory.read(
      [this, alive = std::weak_ptr<bool>(alive_)](const base::Result<ReadDirectory>& now) {
        if (alive.expired()) {
          return;
        }
        is_reading_ = false;
        if (now.has_value()) {
          on_directory(now->directory);
          correct_next_batch();
        }
      });
}

void RetentionReconciler::correct_next_batch() {
  for (const model::ShardId shard : std::set(suspects_)) {
    if (in_flight_.size() < kCorrectionsMax && judge(shard) == Verdict::wrong &&
        in_flight_.insert(shard).second) {
      correct(shard);
    }
  }
}

// The shard is rechecked until its setting is correct, so the result is ignored.
void RetentionReconciler::correct(model::ShardId shard) {
  const model::ShardBounds bounds =
      parts_.store.find(shard)->state_machine().bounds().value_or(model::ShardBounds());
  codec::CommandBuilder command;
  const codec::SetRetentionStep step{.keyspace = bounds.keyspace,
                                     .position = bounds.lower,
                                     .retention_ms = wanted_ms_.at(bounds.keyspace)};
  command.add(step.encode());
  caller_.ask(std::move(command), parts_.executor.now() + kCorrectionLimit,
              [this, shard](const base::Result<std::string>&) { in_flight_.erase(shard); });
}

}  // namespace ostraka::cluster
