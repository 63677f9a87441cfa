// Turns changes of the primary into the operations that apply them (codec::ApplyChangesStep).
// Threads: values.
#pragma once

#include "base/result.h"
#include "cluster/standby/progress.h"
#include "cluster/standby/source/messages.h"
#include "codec/changes/change.h"
#include "codec/command/operation.h"
#include "model/ids.h"
#include "routing/router/shard_map.h"

#include <deque>
#include <map>
#include <string>
#include <vector>

namespace ostraka::standby {

// The local keyspace for a keyspace of the primary. Errors: malformed (it belongs to no part).
[[nodiscard]] base::Result<model::KeyspaceId> local_keyspace_of(const Progress& progress,
                                                                model::KeyspaceId source);

// The other database, if the change swaps two different databases.
[[nodiscard]] model::KeyspaceId swap_partner_of(model::KeyspaceId keyspace,
                                                const codec::Change& change);

class ChangeBatch {
 public:
  // The map and the bytes of all added changes must outlive the batch.
  explicit ChangeBatch(const router::ShardMap& map) : map_(map) {}

  // Each local keyspace gets its changes in stream order. A swap must be added to both databases.
  // Errors: stale_epoch (the map lacks the keyspace); malformed.
  [[nodiscard]] base::Status add(model::KeyspaceId keyspace, const codec::Change& change);
  [[nodiscard]] base::Status add(const Progress& progress, const Segment& segment);
  // The encoded command; empty if there are no changes. Errors: history_diverged (a swap lacks its
  // other half).
  [[nodiscard]] base::Result<std::string> take_command();

 private:
  // Consecutive changes. In an unsharded database a swap follows them, if `swap` is set.
  struct Run {
    std::vector<codec::Change> changes = {};
    model::KeyspaceId swap = {};
  };

  [[nodiscard]] base::Status add_runs(codec::CommandBuilder& command);
  [[nodiscard]] bool add_next_run(model::KeyspaceId keyspace, codec::CommandBuilder& command);

  const router::ShardMap& map_;
  std::map<model::KeyspaceId, std::deque<Run>> runs_;                // unsharded and etcd keyspaces
  std::map<model::KeyspaceId, std::vector<codec::Change>> sharded_;  // the others
};

}  // namespace ostraka::standby
