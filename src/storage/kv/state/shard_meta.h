// The metadata of a shard: the applied position and configuration, the key range, the merge state
// and the progress of the expiry index, with their records in the family `meta`.
//
// A setter changes memory and puts the record into the caller's batch, so that both change with the
// same log entry. Format: docs/formats/state.md. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "model/shard.h"
#include "port/engine.h"
#include "storage/kv/state/extent.h"
#include "storage/kv/state/meta_record.h"
#include "storage/kv/state_machine.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::kv {

class ShardMeta {
 public:
  // `engine` and `options` outlive the metadata.
  ShardMeta(model::ShardId shard, port::Engine& engine, const StateMachineOptions& options);

  // Errors of all load functions: io_error, corruption, format_unknown.
  [[nodiscard]] base::Status load_applied();
  [[nodiscard]] base::Status load_configuration();
  // Also clears `merge` and `unindexed`.
  [[nodiscard]] base::Status load_bounds();
  // Only a shard with bounds has these two records.
  [[nodiscard]] base::Status load_merge();
  [[nodiscard]] base::Status load_unindexed();
  // A full replica learns its bounds before any entry raises its cluster version.
  [[nodiscard]] bool is_log_only() const {
    return !extent.bounds().has_value() && options_.learns_bounds &&
           applied.cluster_version >= model::kClusterVersionLogReplicas;
  }

  // format_unknown when this program is too old for a cluster at this version.
  [[nodiscard]] base::Status check_version_known(std::uint64_t version) const;

  // The shard's configuration from entry `index` on.
  void set_configuration(port::WriteBatch& batch,
                         std::shared_ptr<const model::Configuration> configuration,
                         model::LogIndex index, base::ByteView encoded);
  void set_bounds(port::WriteBatch& batch, model::ShardBounds bounds);
  void set_merge(port::WriteBatch& batch, const MergeRecord& now);
  // In memory only: the left neighbour's batch stores the flag.
  void mark_absorbed();
  // Puts the applied record, unless the applied index is unchanged since the last call.
  void emit_applied(port::WriteBatch& batch);

  Extent extent;
  AppliedState applied;
  MergeRecord merge;
  // Where the rebuild of the expiry index resumes; none if the index is complete.
  std::optional<std::string> unindexed;

 private:
  const model::ShardId shard_;
  port::Engine& engine_;
  const StateMachineOptions& options_;
  model::LogIndex emitted_;  // the applied index in the batch
  std::string applied_key_;
  std::string record_;
};

}  // namespace ostraka::kv
