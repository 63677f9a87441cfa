// The values of `maxmemory` and `maxmemory-policy` as text, in Redis' spelling.
//
// Threads: pure functions.
#pragma once

#include "model/cache_limit.h"

#include <cstdint>
#include <optional>
#include <string_view>

namespace ostraka::codec {

inline constexpr std::string_view kEvictionPolicyNames =
    "volatile-lru, volatile-lfu, volatile-random, volatile-ttl, allkeys-lru, allkeys-lfu, "
    "allkeys-random, noeviction";

[[nodiscard]] std::string_view eviction_policy_name(model::EvictionPolicy policy);
// Both ignore case.
[[nodiscard]] std::optional<model::EvictionPolicy> parse_eviction_policy(std::string_view text);
// Digits and an optional unit: b; k, m or g (powers of 1000); kb, mb or gb (powers of 1024). None
// above kCacheBytesMax.
[[nodiscard]] std::optional<std::uint64_t> parse_memory_value(std::string_view text);

}  // namespace ostraka::codec
