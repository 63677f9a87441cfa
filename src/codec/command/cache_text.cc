#include "codec/command/cache_text.h"

#include "codec/command/cache_steps.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <system_error>
#include <utility>

namespace ostraka::codec {
namespace {

// Indexed by model::EvictionPolicy.
constexpr std::array<std::string_view, 8> kPolicyNames = {
    "noeviction",   "allkeys-lru",  "allkeys-lfu",     "allkeys-random",
    "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"};

constexpr std::pair<std::string_view, std::uint64_t> kMemoryUnits[] = {
    {"", 1},          {"b", 1},         {"k", 1000},          {"kb", 1U << 10},
    {"m", 1'000'000}, {"mb", 1U << 20}, {"g", 1'000'000'000}, {"gb", 1U << 30}};

bool spells(std::string_view text, std::string_view lower_case) {
  return std::ranges::equal(text, lower_case, [](char given, char wanted) {
    return (given >= 'A' && given <= 'Z' ? given - 'A' + 'a' : given) == wanted;
  });
}

}  // namespace

std::string_view eviction_policy_name(model::EvictionPolicy policy) {
  return kPolicyNames.at(static_cast<std::size_t>(policy));
}

std::optional<model::EvictionPolicy> parse_eviction_policy(std::string_view text) {
  for (std::size_t i = 0; i < kPolicyNames.size(); ++i) {
    if (spells(text, kPolicyNames[i])) {
      return static_cast<model::EvictionPolicy>(i);
    }
  }
  return std::nullopt;
}

std::optional<std::uint64_t> parse_memory_value(std::string_view text) {
  std::uint64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto [unit_begin, error] = std::from_chars(text.data(), end, number);
  for (const auto& [unit, bytes] : kMemoryUnits) {
    if (error == std::errc() && spells({unit_begin, end}, unit) &&
        number <= kCacheBytesMax / bytes) {
      return number * bytes;
    }
  }
  return std::nullopt;
}

}  // namespace ostraka::codec
