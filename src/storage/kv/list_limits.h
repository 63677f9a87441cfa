// Limits on list operations. Only tests change them. Threads: none.
#pragma once

#include <cstddef>
#include <cstdint>

namespace ostraka::kv {

struct ListLimits {
  // These two affect results, so they must be equal on all replicas.
  std::uint64_t items_max = 1'000'000;  // removed or rewritten; without kListLong, also examined
  std::uint64_t examined_max = 20'000'000;  // with codec::kListLong
  // A longer list is searched through its segments (types/list/list_segments.h).
  std::uint64_t segmented_above = 50'000;
  std::size_t segment_items = 1024;                        // at most 65,535
  std::size_t step_items = 32'768;                         // read between two pauses
  std::size_t segments_bytes_max = std::size_t{96} << 20;  // kept between operations
};

}  // namespace ostraka::kv
