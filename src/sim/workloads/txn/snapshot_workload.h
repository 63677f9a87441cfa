// Asks the shard of one key after the other for its moment. That never goes back, whoever has the
// key and leads it, and is never far ahead of the true time, whatever some clocks say.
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
  std::vector<codec::Timestamp> latest_;  // that was told, by place
};

}  // namespace ostraka::sim::internal
