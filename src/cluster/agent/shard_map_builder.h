// Derives the router's shard map from the directory and from the leaders' reports, which tell of
// splits and merges before the directory confirms them.
//
// Threads: one reactor. Ownership: the reports outlive it.
#pragma once

#include "cluster/reports/shard_reports.h"
#include "model/directory.h"
#include "routing/router/shard_map.h"

#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace ostraka::cluster {

class ShardMapBuilder {
 public:
  using Reports = std::map<model::ShardId, ReceivedShardReport>;
  using HasLeader = std::function<bool(model::ShardId)>;

  ShardMapBuilder(const Reports& reports, HasLeader has_leader)
      : reports_(reports), has_leader_(std::move(has_leader)) {}

  [[nodiscard]] router::ShardMap build(const model::Directory& directory);
  // Derives the shards that overlap `changed`, and their neighbours, again. None if the change
  // reaches further: build() is then needed.
  [[nodiscard]] std::optional<router::ShardMapPatch> patch(const router::ShardMap& map,
                                                           const model::Directory& directory,
                                                           const model::ShardBounds& changed);
  // The bounds of the child of a split that has no leader yet; otherwise null.
  [[nodiscard]] const model::ShardBounds* expected(model::ShardId shard) const;

 private:
  void apply_reports(std::vector<model::ShardRecord>& shards);

  const Reports& reports_;
  HasLeader has_leader_;
  std::map<model::ShardId, model::ShardBounds> expected_;
};

}  // namespace ostraka::cluster
