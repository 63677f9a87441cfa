#include "cluster/agent/retention_reconciler.h"

#include "cluster/directory/change_stream_definition.h"
#include "codec/changes/change_log.h"
#include "codec/command/operation.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/read_steps.h"
#include "replication/replica/replica.h"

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
  std::map<model::KeyspaceId, Retention> wanted;
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    wanted[keyspace.id] = {.history_ms = static_cast<std::int64_t>(keyspace.history_ms),
                           .changes_ms = static_cast<std::int64_t>(keyspace.changes_ms),
                           .database = keyspace.database};
  }
  if (wanted != wanted_) {
    wanted_ = std::move(wanted);
    next_full_check_ = {};
  }
}

void RetentionReconciler::on_role(model::ShardId shard) {
  if (judge(shard) != Verdict::right) {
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
  if (shard != model::kMetaShard && !state.bounds().has_value()) {
    return Verdict::too_early;
  }
  const std::optional<codec::Operation> correction = correction_of(shard, state);
  if (!correction.has_value()) {
    return Verdict::right;
  }
  const model::ClusterVersion needed = correction->code == codec::OpCode::retain_changes
                                           ? model::kClusterVersionChangeStreams
                                           : model::kClusterVersionMvcc;
  return piece->cluster_version() < needed || state.freeze().has_value() ? Verdict::too_early
                                                                         : Verdict::wrong;
}

std::optional<codec::Operation> RetentionReconciler::correction_of(
    model::ShardId shard, const kv::StateMachine& state) const {
  if (shard == model::kMetaShard) {
    for (const auto& [id, wanted] : wanted_) {
      const model::KeyspaceId keyspace = unsharded_keyspace_of(wanted.database);
      if (wanted.database < router::kDefaultDatabases &&
          wanted.changes_ms != state.changes_ms(keyspace)) {
        return codec::RetainChangesStep{.keyspace = keyspace, .retention_ms = wanted.changes_ms}
            .encode();
      }
    }
    return std::nullopt;
  }
  const model::ShardBounds& bounds = *state.bounds();
  const auto found = wanted_.find(bounds.keyspace);
  if (found == wanted_.end()) {
    return std::nullopt;
  }
  const Retention& wanted = found->second;
  if (wanted.history_ms != state.history_ms()) {
    return codec::SetRetentionStep{bounds.keyspace, bounds.lower, wanted.history_ms}.encode();
  }
  if (wanted.changes_ms != state.changes_ms(bounds.keyspace)) {
    return codec::RetainChangesStep{bounds.keyspace, bounds.lower, wanted.changes_ms}.encode();
  }
  return std::nullopt;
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
  // The local directory may be stale, and what a shard drops cannot be restored.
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
  codec::CommandBuilder command;
  command.add(*correction_of(shard, parts_.store.find(shard)->state_machine()));
  caller_.ask(std::move(command), parts_.executor.now() + kCorrectionLimit,
              [this, shard](const base::Result<std::string>&) { in_flight_.erase(shard); });
}

}  // namespace ostraka::cluster
