#include "cluster/agent/shard_settings.h"

#include "cluster/directory/change_stream_definition.h"
#include "codec/changes/change_log.h"
#include "codec/cluster/migration_fence.h"
#include "codec/command/operation.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/read_steps.h"
#include "codec/txn/transaction.h"
#include "replication/replica/replica.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace ostraka::cluster {
namespace {

class ClusterVersionSetting final : public ShardSetting {
 public:
  explicit ClusterVersionSetting(store::Store& store) : store_(store) {}

  [[nodiscard]] Policy policy() const override {
    return {.full_check_interval = std::nullopt, .corrections_max = 32};
  }
  [[nodiscard]] std::uint64_t revision() const override { return wanted().value(); }
  [[nodiscard]] std::vector<model::ShardId> shards() const override { return store_.shards(); }

  [[nodiscard]] Correction correction_for(model::ShardId /*shard*/,
                                          replica::Replica& leader) const override {
    if (leader.cluster_version() >= wanted()) {
      return Nothing();
    }
    return RaiseVersion{wanted()};
  }

 private:
  [[nodiscard]] model::ClusterVersion wanted() const {
    const replica::Replica* const meta_shard = store_.find(model::kMetaShard);
    return meta_shard == nullptr ? model::ClusterVersion() : meta_shard->cluster_version();
  }

  store::Store& store_;
};

class RetentionSetting final : public ShardSetting {
 public:
  explicit RetentionSetting(store::Store& store) : store_(store) {}

  // The full check catches changes that raise no event: a merge, or a delayed correction by a
  // former leader. What a shard drops under a stale retention cannot be restored.
  [[nodiscard]] Policy policy() const override {
    return {.full_check_interval = base::Duration::seconds(5), .needs_current_directory = true};
  }

  void follow(const model::Directory& directory) override {
    std::map<model::KeyspaceId, Retention> wanted;
    for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
      wanted[keyspace.id] = {.history_ms = static_cast<std::int64_t>(keyspace.history_ms),
                             .changes_ms = static_cast<std::int64_t>(keyspace.changes_ms),
                             .database = keyspace.database};
    }
    // A hidden keyspace retains what its database does, so that shortening that frees its space
    // too.
    for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
      const auto owner = is_hidden(keyspace)
                             ? std::ranges::find(directory.keyspaces, database_of(keyspace),
                                                 &model::KeyspaceRecord::database)
                             : directory.keyspaces.end();
      if (owner != directory.keyspaces.end()) {
        wanted[keyspace.id].history_ms = wanted[owner->id].history_ms;
        wanted[keyspace.id].changes_ms = wanted[owner->id].changes_ms;
      }
    }
    if (wanted != wanted_) {
      wanted_ = std::move(wanted);
      ++revision_;
    }
  }

  [[nodiscard]] std::uint64_t revision() const override { return revision_; }
  [[nodiscard]] std::vector<model::ShardId> shards() const override { return store_.shards(); }

  [[nodiscard]] Correction correction_for(model::ShardId shard,
                                          replica::Replica& leader) const override {
    const kv::StateMachine& state = leader.state_machine();
    if (shard != model::kMetaShard && !state.bounds().has_value()) {
      return Later();
    }
    const std::optional<codec::Operation> step =
        shard == model::kMetaShard ? meta_shard_step(state) : keyspace_shard_step(state);
    if (!step.has_value()) {
      return Nothing();
    }
    const model::ClusterVersion needed = step->code == codec::OpCode::retain_changes
                                             ? model::kClusterVersionChangeStreams
                                             : model::kClusterVersionMvcc;
    if (leader.cluster_version() < needed || state.freeze().has_value()) {
      return Later();
    }
    return Write{codec::command_of({&*step, 1})};
  }

 private:
  struct Retention {
    std::int64_t history_ms = 0;
    std::int64_t changes_ms = 0;
    std::uint32_t database = 0;
    friend bool operator==(const Retention&, const Retention&) = default;
  };

  [[nodiscard]] std::optional<codec::Operation> meta_shard_step(
      const kv::StateMachine& state) const {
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

  // The step points into the shard's bounds.
  [[nodiscard]] std::optional<codec::Operation> keyspace_shard_step(
      const kv::StateMachine& state) const {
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

  store::Store& store_;
  std::map<model::KeyspaceId, Retention> wanted_;
  std::uint64_t revision_ = 0;
};

// The directory may be stale. Its version lies above the epochs of the migrations that it shows as
// ended, and below those of all later ones, which therefore fence out the correction.
class OpenFenceSetting final : public ShardSetting {
 public:
  explicit OpenFenceSetting(store::Store& store) : store_(store) {}

  // The full check finds a fence that a new leader had not applied yet.
  [[nodiscard]] Policy policy() const override {
    return {.full_check_interval = base::Duration::seconds(5)};
  }

  void follow(const model::Directory& directory) override {
    version_ = local_directory_version(*store_.find(model::kMetaShard));
    serving_.clear();
    for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
      if (keyspace.phase == model::MigrationPhase::serving && keyspace.progress.empty()) {
        serving_.insert(keyspace.id);
      }
    }
  }

  [[nodiscard]] std::vector<model::ShardId> shards() const override { return store_.shards(); }

  [[nodiscard]] Correction correction_for(model::ShardId /*shard*/,
                                          replica::Replica& leader) const override {
    const kv::StateMachine& state = leader.state_machine();
    const std::optional<model::ShardBounds>& bounds = state.bounds();
    if (!bounds.has_value() || !serving_.contains(bounds->keyspace) ||
        state.fenced_by(bounds->keyspace).value_or(version_) >= version_) {
      return Nothing();
    }
    if (leader.cluster_version() < model::kClusterVersionReopening) {
      return Later();
    }
    return Write{codec::set_fence_command(bounds->keyspace, bounds->lower,
                                          {.state = codec::FenceState::open,
                                           .epoch = version_,
                                           .attempt = version_,
                                           .continuity = codec::FenceContinuity::reopens})};
  }

 private:
  store::Store& store_;
  std::set<model::KeyspaceId> serving_;
  std::uint64_t version_ = 0;
};

}  // namespace

std::unique_ptr<ShardSetting> cluster_version_setting(store::Store& store) {
  return std::make_unique<ClusterVersionSetting>(store);
}

std::unique_ptr<ShardSetting> retention_setting(store::Store& store) {
  return std::make_unique<RetentionSetting>(store);
}

std::unique_ptr<ShardSetting> open_fence_setting(store::Store& store) {
  return std::make_unique<OpenFenceSetting>(store);
}

}  // namespace ostraka::cluster
