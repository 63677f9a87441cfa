// Workload `twins`: two distant keys are written, given a TTL and deleted together, and the
// database is flushed occasionally. No reader may see a partial, failed or flushed write.
//
// Keys expire by their own shard's log time, so one twin may outlive the other. DBSIZE is not a
// snapshot: it is exact only for keys that do not change while it runs. The workload needs one
// database to itself. Schedule steps: `write` sets all keys, `remove` flushes, any other step
// reads. Threads: one.
#pragma once

#include "sim/workloads/txn/cross_shard_workload.h"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

class KeyPairWorkload final : public CrossShardWorkload {
 public:
  // With shard locks (`seals=1`), FLUSHDB and DBSIZE run inside transactions and nothing expires.
  KeyPairWorkload(World& world, CrossShardOptions options, std::uint32_t flush_one_in,
                  bool locks_shards);

 private:
  // The value written is the index in `writes_`.
  struct Write {
    bool expires = false;
    bool has_failed = false;
    std::int64_t acknowledged_ns = std::numeric_limits<std::int64_t>::max();
  };

  enum class Presence : std::uint8_t { gone, there, unsure };
  struct Pair {
    Presence presence = Presence::gone;
    std::uint32_t open = 0;     // changes in flight or with an unknown outcome
    std::uint64_t changes = 0;  // changes started
  };
  // A half-open range of pairs.
  struct PairRange {
    std::size_t first = 0;
    std::size_t end = 0;
  };

  void act(std::size_t at) override;
  void obey(std::size_t at, OrderKind kind) override;
  void read_all(std::size_t at) override;

  [[nodiscard]] PairRange all() const { return {.first = 0, .end = pairs_.size()}; }
  // The two keys of a pair are adjacent in the result.
  [[nodiscard]] std::vector<Key> keys_of(PairRange some) const;
  // Starts a change that leaves the pairs in the given state. Returns its reply handler, which
  // continues with next().
  [[nodiscard]] Client::OnReply change(std::size_t at, PairRange some, Presence after);
  void write(std::size_t at, PairRange some, std::int64_t lives_ms);
  void flush(std::size_t at);
  void count(std::size_t at);
  void flush_and_write(std::size_t at, PairRange some);
  void count_at_once(std::size_t at);
  void read(std::size_t at, PairRange some, port::Closure then);
  [[nodiscard]] std::string check_key_pairs(const Reply& one, const Reply& other,
                                            std::int64_t flushed_ns) const;

  const std::uint32_t flush_one_in_;
  const bool locks_shards_;
  std::vector<Pair> pairs_;
  std::vector<Write> writes_;
  std::int64_t flushed_ns_ = 0;  // start of the latest acknowledged flush
};

}  // namespace ostraka::sim::internal
