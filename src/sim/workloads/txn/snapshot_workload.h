// Workload `moments`: asks each key's shard in turn for its hybrid clock timestamp. The timestamp
// must never go back, across shard and leader changes, and must stay close to true time despite
// wrong clocks.
//
// Threads: one.
#pragma once

#include "codec/txn/mvcc.h"
#include "sim/workloads/txn/cross_shard_workload.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {

class SnapshotWorkload final : public CrossShardWorkload {
 public:
  SnapshotWorkload(World& world, CrossShardOptions options, std::int64_t ahead_ms_max)
      : CrossShardWorkload(world, "moment", std::move(options)),
        ahead_ms_max_(ahead_ms_max),
        latest_(options_.keys) {}
  [[nodiscard]] std::string judge() override;

 private:
  void act(std::size_t at) override;
  void read_all(std::size_t at) override { act(at); }
  void check(std::size_t place, codec::Timestamp before, codec::Timestamp told);

  const std::int64_t ahead_ms_max_;
  std::vector<codec::Timestamp> latest_;  // latest reported, by key index
};

}  // namespace ostraka::sim::internal
