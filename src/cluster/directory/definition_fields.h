// Readers for the JSON fields of an operator's definition. An omitted field has its default value.
// Every error names the invalid field and the accepted values.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace ostraka::cluster {

[[nodiscard]] inline std::unexpected<base::Error> invalid_field(std::string text) {
  return base::fail(base::ErrorCode::invalid_argument, std::move(text));
}

[[nodiscard]] inline base::Result<std::uint64_t> number_field(const nlohmann::ordered_json& json,
                                                              const char* key,
                                                              std::uint64_t otherwise,
                                                              std::uint64_t least,
                                                              std::uint64_t most) {
  const auto at = json.find(key);
  if (at == json.end()) {
    return otherwise;
  }
  if (!at->is_number_unsigned() || at->get<std::uint64_t>() < least ||
      at->get<std::uint64_t>() > most) {
    return invalid_field(fmt::format("'{}' must be a number from {} to {}", key, least, most));
  }
  return at->get<std::uint64_t>();
}

// A key is a string or, because JSON strings cannot hold arbitrary bytes, a list of numbers from 0
// to 255. Returns none for anything else.
[[nodiscard]] inline std::optional<std::string> key_from_json(const nlohmann::ordered_json& json) {
  if (!json.is_array()) {
    return json.is_string() ? std::optional(json.get<std::string>()) : std::nullopt;
  }
  std::string key;
  for (const nlohmann::ordered_json& byte : json) {
    if (!byte.is_number_unsigned() || byte.get<std::uint64_t>() > 0xffU) {
      return std::nullopt;
    }
    key.push_back(static_cast<char>(byte.get<std::uint64_t>()));
  }
  return key;
}

// Empty if the field is omitted.
[[nodiscard]] inline base::Result<std::string> text_field(const nlohmann::ordered_json& json,
                                                          const char* key) {
  const auto at = json.find(key);
  if (at == json.end()) {
    return std::string();
  }
  if (!at->is_string()) {
    return invalid_field(fmt::format("'{}' must be a string", key));
  }
  return at->get<std::string>();
}

// `names` is indexed by the values of the enum. An omitted field leaves `choice` unchanged.
template <typename Choice>
[[nodiscard]] base::Status read_choice(const nlohmann::ordered_json& json, const char* key,
                                       std::span<const std::string_view> names, Choice& choice) {
  if (!json.contains(key)) {
    return {};
  }
  OSTRAKA_ASSIGN(const std::string name, text_field(json, key));
  const auto known = std::ranges::find(names, name);
  if (known == names.end()) {
    return invalid_field(fmt::format("'{}' must be {} or {}", key,
                                     fmt::join(names.first(names.size() - 1), ", "), names.back()));
  }
  choice = static_cast<Choice>(known - names.begin());
  return {};
}

}  // namespace ostraka::cluster
