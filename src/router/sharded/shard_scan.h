// The positions at which to ask, so that every shard of a keyspace is asked. The map may be old:
// where a shard says that it ends, another one begins.
//
// A value. Threads: one.
#pragma once

#include "base/bytes.h"
#include "model/directory.h"
#include "router/shard_map.h"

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

  // As a shard has answered; empty: it is the last one.
  void note_end(base::ByteView upper) { add(upper); }

  [[nodiscard]] bool has_next() const { return taken_ < positions_.size(); }
  // Each position once; several may lie in one shard. Requires has_next().
  [[nodiscard]] std::string take() { return positions_.at(taken_++); }

 private:
  void add(base::ByteView position) {
    if (known_.emplace(position).second) {
      positions_.emplace_back(position);
    }
  }

  std::set<std::string> known_;
  std::vector<std::string> positions_;  // the same, as they came
  std::size_t taken_ = 0;
};

}  // namespace ostraka::router
