// The number of seeds that a randomized test tries. Sanitizer builds are ten times slower and try
// only the first seeds, which cover the same code. The optimised build tries all seeds.
#pragma once

#include <algorithm>
#include <cstdint>

namespace ostraka::base::testing {

#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
inline constexpr bool kIsSanitized = true;
#else
inline constexpr bool kIsSanitized = false;
#endif

// Under sanitizers, `all / share` and at least 1.
constexpr std::uint64_t seeds_tried(std::uint64_t all, std::uint64_t share) {
  return kIsSanitized ? std::max<std::uint64_t>(all / share, 1) : all;
}

}  // namespace ostraka::base::testing
