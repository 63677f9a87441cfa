// One client writes to one key after the other, round and round, each when the write before was
// answered. The others fix moments and read all keys as of them: each finds a beginning of that
// chain, with all that was answered before it asked and nothing that was sent after its answer.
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

class SequentialWriteWorkload : public CrossShardWorkload {
 public:
  SequentialWriteWorkload(World& world, CrossShardOptions options)
      : CrossShardWorkload(world, "chain", std::move(options)) {}
  [[nodiscard]] std::string judge() override;

 protected:
  struct Look {
    codec::Timestamp timestamp = 0;
    std::uint64_t links_min = 0;
    std::uint64_t links_max = 0;
    std::vector<std::uint64_t> rounds = {};  // of the keys that were read so far
  };

  // Fixes a timestamp, reads all keys as of it, and ends with check() and next().
  virtual void fix(std::size_t at);
  void check(const Look& look);
  [[nodiscard]] std::uint64_t links() const { return links_; }

 private:
  void act(std::size_t at) override;
  void read_all(std::size_t at) override { fix(at); }
  void add_link(std::size_t at);
  void read_on(std::size_t at, Look look);

  std::uint64_t links_ = 0;  // that were answered
  std::uint64_t looks_ = 0;
};

}  // namespace ostraka::sim::internal
