// Selects the checkpoints from which a keyspace is recovered: for each key, the newest one that
// holds it. Every split, merge and recovery raises the epoch of the keys that it concerns, so the
// names order the checkpoints even if they are of different shards.
//
// Threads: values and pure functions.
#pragma once

#include "cluster/shared_storage/checkpoint.h"

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::cluster {

struct FoundCheckpoint {
  CheckpointName name = {};
  tables::Location location = {};  // of the keyspace's checkpoints
  // 0 in the cluster's own folder, and higher in those of the clusters that it continues. They may
  // still be running, so their checkpoints count as older whatever their names are.
  std::size_t generation = 0;
  Checkpoint content = {};
  std::optional<tables::TableId> missing_table = {};
};
[[nodiscard]] bool is_newer(const FoundCheckpoint& a, const FoundCheckpoint& b);

struct CoverPiece {
  std::string lower = {};
  std::string upper = {};                   // empty: unbounded
  const FoundCheckpoint* source = nullptr;  // null: no checkpoint holds these keys
  friend bool operator==(const CoverPiece&, const CoverPiece&) = default;
};

enum class MissingTables : bool { excluded, accepted };
// The pieces are sorted and make up `wanted`. They point into `found`.
[[nodiscard]] std::vector<CoverPiece> select_cover(const std::vector<FoundCheckpoint>& found,
                                                   const model::ShardBounds& wanted = {},
                                                   MissingTables missing = MissingTables::excluded);
[[nodiscard]] bool has_gap(const std::vector<CoverPiece>& cover);

}  // namespace ostraka::cluster
