// Yields positions that reach every shard of a keyspace, even if the map is stale: the upper bound
// that a shard reports is the position of the next shard.
//
// A value type. Threads: one at a time.
#pragma once

#include "base/bytes.h"
#include "model/directory.h"
#include "routing/router/shard_map.h"

#include <cstddef>
#include <set>
#include <string>
#include <vector>

namespace ostraka::router {

class ShardScan {
 public:
  ShardScan(const ShardMap& map, model::KeyspaceId keyspace) {
    add({});
    for (const model::ShardRecord& shard : map.shards(keyspace)) {
      add(shard.bounds.lower);
    }
  }

  // Records the upper bound that a shard has reported. Empty for the last shard.
  void note_end(base::ByteView upper) { add(upper); }

  [[nodiscard]] bool has_next() const { return taken_ < positions_.size(); }
  // Returns each position once; several may be in the same shard. Requires has_next().
  [[nodiscard]] std::string take() { return positions_.at(taken_++); }

 private:
  void add(base::ByteView position) {
    if (known_.emplace(position).second) {
      positions_.emplace_back(position);
    }
  }

  std::set<std::string> known_;
  std::vector<std::string> positions_;  // the same, in insertion order
  std::size_t taken_ = 0;
};

}  // namespace ostraka::router
