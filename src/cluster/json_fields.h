// Lenient readers for the JSON fields that nodes exchange about replicas. A field that is missing
// or has the wrong type reads as false, 0 or empty.
//
// Threads: pure functions.
#pragma once

#include <nlohmann/json.hpp>

#include <cstdint>
#include <vector>

namespace ostraka::cluster {

[[nodiscard]] inline bool bool_field_or_false(const nlohmann::ordered_json& json, const char* key) {
  const auto at = json.find(key);
  return at != json.end() && at->is_boolean() && at->get<bool>();
}

[[nodiscard]] inline std::uint64_t number_field_or_zero(const nlohmann::ordered_json& json,
                                                        const char* key) {
  const auto at = json.find(key);
  return at != json.end() && at->is_number_unsigned() ? at->get<std::uint64_t>() : 0;
}

[[nodiscard]] inline std::vector<std::uint64_t> number_list_field(
    const nlohmann::ordered_json& json, const char* key) {
  std::vector<std::uint64_t> numbers;
  const auto at = json.find(key);
  if (at != json.end() && at->is_array()) {
    for (const nlohmann::ordered_json& item : *at) {
      if (item.is_number_unsigned()) {
        numbers.push_back(item.get<std::uint64_t>());
      }
    }
  }
  return numbers;
}

}  // namespace ostraka::cluster
