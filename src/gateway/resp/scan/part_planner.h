// Divides a keyspace into parts of similar size, within a time limit.
//
// It first asks each shard for its estimated size. A small keyspace is then measured by reading its
// keys, because estimates omit recent writes and large collections. A large keyspace, or one that
// takes too long to read, is divided by finer estimates. Sizes affect only the balance: any
// ascending bounds divide the keys correctly.
//
// Does no I/O. Memory is proportional to the parts and shards. Threads: one.
#pragma once

#include "codec/scan/scan_page.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

class PartPlanner {
 public:
  // `shard_ends`: the upper bounds of the shards, in any order. They may be out of date.
  PartPlanner(std::size_t parts, std::vector<std::string> shard_ends);

  [[nodiscard]] bool is_done() const { return phase_ == Phase::done; }
  // The mode, limit and position of the next request. Valid until add().
  [[nodiscard]] codec::ScanStep next_step() const;
  // Takes the reply. `time_used` is the share of the command's deadline that has passed.
  void add(const codec::ScanPage& page, const std::vector<codec::ScanSample>& samples,
           double time_used);
  // The `parts` − 1 bounds between the parts. None is empty; equal bounds make an empty part.
  [[nodiscard]] std::vector<std::string> bounds() const;

 private:
  enum class Phase : std::uint8_t { shard_sizes, measuring, estimating, done };
  struct Point {
    std::string position;  // empty: the end of the keyspace
    std::uint64_t bytes_below = 0;
  };
  using Points = std::vector<Point>;

  [[nodiscard]] static std::uint64_t total_of(const Points& points);
  [[nodiscard]] std::uint64_t sample_bytes(const Points& points) const;
  void begin(Phase phase);
  void assume_remaining_shards();
  void end_measuring(bool is_complete);
  void end_estimating();
  void thin_out();

  std::size_t parts_;
  std::vector<std::string> shard_ends_;
  Phase phase_ = Phase::shard_sizes;
  std::string position_;
  Points shards_;  // one for each shard
  Points points_;  // of the current phase
};

// The bounds for a leaderless keyspace, whose hash distributes the keys evenly.
[[nodiscard]] std::vector<std::string> even_ring_bounds(std::size_t parts);

}  // namespace ostraka::gateway::resp
