// How many seeds a test of verdicts tries. The first ones reach the same code as all of them, and
// that is what sanitizers look at; with them a run takes ten times as long. The optimised build
// tries all.
#pragma once

#include <algorithm>
#include <cstdint>

namespace ostraka::base::testing {

#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
inline constexpr bool kIsSanitized = true;
#else
inline constexpr bool kIsSanitized = false;
#endif

// Under sanitizers one of `share`, at least one.
constexpr std::uint64_t seeds_tried(std::uint64_t all, std::uint64_t share) {
  return kIsSanitized ? std::max<std::uint64_t>(all / share, 1) : all;
}

}  // namespace ostraka::base::testing
