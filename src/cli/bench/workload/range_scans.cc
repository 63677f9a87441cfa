#include "cli/bench/workload/range_scans.h"

#include <algorithm>
#include <cstddef>

namespace ostraka::bench::internal {

void RangeScan::start(std::uint32_t slot, base::ByteView key, std::uint32_t length, Codec& codec,
                      std::string& out) {
  left_ = length;
  codec.encode_scan(slot, "[" + std::string(key), left_, out);
}

bool RangeScan::advance(const Answer& answer, Codec& codec, std::string& out) {
  constexpr std::size_t kElementsPerKey = 3;
  left_ -= static_cast<std::uint32_t>(
      std::min<std::size_t>(answer.elements.size() / kElementsPerKey, left_));
  if (left_ == 0 || answer.elements.empty() || answer.elements.front().empty()) {
    return false;
  }
  codec.encode_scan(answer.slot, answer.elements.front(), left_, out);
  return true;
}

}  // namespace ostraka::bench::internal
