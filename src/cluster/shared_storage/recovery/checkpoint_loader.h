// Gives an initial member of a recovered shard its first state, from the checkpoint that the
// shard's record names. All initial members derive the same rows.
//
// Threads: one reactor. Limits: 64 shards at a time.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/shared_storage/parts.h"
#include "model/directory.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "storage/kv/checkpoint_rows.h"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::cluster {

class CheckpointLoader {
 public:
  explicit CheckpointLoader(const SharedStorageParts& parts) : parts_(parts) {}

  // Advances the load; call it again while the shard has no local state. The call that finds the
  // checkpoint fetched writes the rows, so `directory` must be recent enough to create a replica.
  // `on_durable` then follows, and the replica can be opened.
  void load(const model::Directory& directory, const model::ShardRecord& record,
            std::shared_ptr<const model::Configuration> members, std::function<void()> on_durable);
  // The shards whose rows are written, but not durable. They must not be opened yet.
  [[nodiscard]] const std::map<model::ShardId, model::ShardBounds>& written() const {
    return written_;
  }
  // Forgets the loads that are no longer asked for.
  void tick();
  void stop() { tasks_.cancel(); }
  // Empty unless a checkpoint cannot be read.
  [[nodiscard]] std::string problem() const;

 private:
  struct Load {
    bool is_fetching = false;
    std::optional<base::Result<kv::CheckpointRows>> rows = {};
    base::Instant retry_at = {};
    base::Instant asked_at = {};
  };

  void fetch(const model::ObjectStoreRecord& store, const model::ShardRecord& record,
             std::shared_ptr<const model::Configuration> members);
  port::Task<> make_durable(model::ShardId shard, std::function<void()> on_durable);

  const SharedStorageParts& parts_;
  std::map<model::ShardId, Load> loads_;
  std::map<model::ShardId, model::ShardBounds> written_;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
