// Keys are set, changed, given deadlines, removed and flushed; what a read AT a time has found, all
// later ones at that time must find, unless they say that it is no longer kept.
//
// Every write is of all keys of a database, so a time has one value in all of them. Orders: `write`
// sets them, `read` reads at the node's present time, `remove` at the time before once more.
// Threads: one.
#pragma once

#include "sim/workloads/txn/cross_shard_workload.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {

struct MvccOptions {
  std::int64_t retention_ms = 0;  // a time that is younger, and was read once, may not be gone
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
  // Then those before it, until `count` are done.
  void read_again(std::size_t at, std::size_t sight, std::size_t count);
  // The text of the reply says all that was found.
  void read_at(std::size_t at, std::int64_t at_ms, Client::OnReply then);

  const MvccOptions mvcc_;
  std::vector<Observation> observations_;
  std::uint64_t values_ = 0;
};

}  // namespace ostraka::sim::internal
