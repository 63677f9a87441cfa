// Workload `pasts`: checks MVCC reads while keys are set, changed, expired, deleted and flushed. A
// read AT a timestamp must be repeatable, unless the timestamp has fallen out of retention.
//
// Every write covers all keys of a database, so they have the same value at any timestamp. Schedule
// steps: `write` sets the keys, `read` reads at the node's current time, and `remove` repeats the
// previous read. Threads: one.
#pragma once

#include "sim/workloads/txn/cross_shard_workload.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {

struct MvccOptions {
  std::int64_t retention_ms = 0;  // a younger timestamp that was read must stay readable
  std::uint32_t flush_one_in = 0;
};

class MvccWorkload final : public CrossShardWorkload {
 public:
  MvccWorkload(World& world, CrossShardOptions options, MvccOptions mvcc)
      : CrossShardWorkload(world, "past", std::move(options)), mvcc_(mvcc) {}

 private:
  struct Observation {
    std::int64_t at_ms = 0;
    std::string seen;
  };

  void act(std::size_t at) override;
  void obey(std::size_t at, OrderKind kind) override;
  void read_all(std::size_t at) override;

  void write(std::size_t at, std::uint64_t kind);
  void read_now(std::size_t at);
  // Repeats this read and then earlier reads, `count` in total.
  void read_again(std::size_t at, std::size_t sight, std::size_t count);
  // The reply's text describes all values found.
  void read_at(std::size_t at, std::int64_t at_ms, Client::OnReply then);

  const MvccOptions mvcc_;
  std::vector<Observation> observations_;
  std::uint64_t values_ = 0;
};

}  // namespace ostraka::sim::internal
