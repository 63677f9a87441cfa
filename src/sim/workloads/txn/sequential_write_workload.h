// Workload `chain`: one client writes the keys in a cycle, each after the previous reply. The other
// clients choose a snapshot timestamp and read all keys at it. Each snapshot must be a prefix of
// the writes that includes every write acknowledged before the request, and no write sent after the
// reply.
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
    std::vector<std::uint64_t> rounds = {};  // values of the keys read so far
  };

  // Chooses a snapshot timestamp, reads all keys at it, and ends with check() and next().
  virtual void fix(std::size_t at);
  void check(const Look& look);
  [[nodiscard]] std::uint64_t links() const { return links_; }

 private:
  void act(std::size_t at) override;
  void read_all(std::size_t at) override { fix(at); }
  void add_link(std::size_t at);
  void read_on(std::size_t at, Look look);

  std::uint64_t links_ = 0;  // acknowledged writes
  std::uint64_t looks_ = 0;
};

}  // namespace ostraka::sim::internal
