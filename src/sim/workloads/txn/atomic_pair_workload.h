// Two keys far apart are written, given deadlines and removed together, and now and then everything
// is flushed: no reader sees half of that, what has failed, or what was flushed.
//
// Keys expire by the log time of their own shards, so one twin may outlive the other. DBSIZE is not
// of one moment: it is exact of the keys that nobody changes meanwhile. It has one database, to
// itself. Orders: `write` sets all keys, `remove` flushes, any other reads. Threads: one.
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
  // `seals`: flushes and counts are parts of transactions, and nothing expires.
  KeyPairWorkload(World& world, CrossShardOptions options, std::uint32_t flush_one_in,
                  bool locks_shards);

 private:
  // Its place in `writes_` is the value that it writes.
  struct Write {
    bool expires = false;
    bool has_failed = false;
    std::int64_t acknowledged_ns = std::numeric_limits<std::int64_t>::max();
  };

  enum class Presence : std::uint8_t { gone, there, unsure };
  struct Pair {
    Presence presence = Presence::gone;
    std::uint32_t open = 0;     // changes under way, or with an unknown outcome
    std::uint64_t changes = 0;  // that have begun
  };
  // Pairs, from the one to before the other.
  struct PairRange {
    std::size_t first = 0;
    std::size_t end = 0;
  };

  void act(std::size_t at) override;
  void obey(std::size_t at, OrderKind kind) override;
  void read_all(std::size_t at) override;

  [[nodiscard]] PairRange all() const { return {.first = 0, .end = pairs_.size()}; }
  // Twins are next to each other.
  [[nodiscard]] std::vector<Key> keys_of(PairRange some) const;
  // Begins a change that leaves them so. Returns what takes its reply, and goes on with next().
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
  std::int64_t flushed_ns_ = 0;  // when the latest flush began that was acknowledged
};

}  // namespace ostraka::sim::internal
