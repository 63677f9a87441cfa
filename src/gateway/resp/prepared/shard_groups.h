// A pipeline of plain GETs, or of plain SETs, as one command for each shard.
//
// Threads: pure functions. The encoding only travels between the reactors of one process.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "model/ids.h"
#include "routing/router/shard_boundaries.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

// A shorter pipeline gains nothing. A longer one would delay the other connections.
inline constexpr std::size_t kGroupedRequestsMin = 4;
inline constexpr std::size_t kGroupedRequestsMax = 512;

struct ShardGroups {
  struct Group {
    model::ShardId shard;
    base::Buffer command;  // the shard's operations, in the order of their requests
  };

  std::uint64_t boundaries = 0;  // ShardBoundaries::number
  std::size_t input_size = 0;    // of all requests, as received
  base::Buffer group_indexes;    // one byte for each request
  std::vector<Group> groups;

  [[nodiscard]] std::size_t request_count() const { return group_indexes.size(); }
  [[nodiscard]] std::size_t group_of(std::size_t request) const {
    return static_cast<std::uint8_t>(group_indexes.view()[request]);
  }
};

// `operations` has one operation for each request.
[[nodiscard]] std::string encode_shard_groups(const router::ShardBoundaries& boundaries,
                                              std::span<const codec::Operation> operations,
                                              std::size_t input_size);
[[nodiscard]] ShardGroups decode_shard_groups(const base::Buffer& encoded);

}  // namespace ostraka::gateway::resp
