// An immutable copy of one keyspace's part of the shard map, which any reactor may read.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"
#include "model/shard.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::router {

struct ShardBoundaries {
  // With more shards, the commands of a pipeline rarely share a shard.
  static constexpr std::size_t kShardsMax = 256;

  std::uint64_t number = 0;  // differs for each copy that a router makes
  model::Partition partition = model::Partition::unsharded;
  bool orders_writes = false;  // the pipeline order is `connection`
  std::vector<model::ShardId> shards = {};
  std::vector<std::string> split_points = {};  // the lower bounds of all shards but the first

  // An index into `shards`.
  [[nodiscard]] std::size_t find(base::ByteView position) const {
    const auto above = std::ranges::upper_bound(
        split_points, position, {}, [](const std::string& point) { return base::ByteView(point); });
    return static_cast<std::size_t>(above - split_points.begin());
  }
};

}  // namespace ostraka::router
