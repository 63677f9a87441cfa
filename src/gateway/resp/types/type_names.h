// The names of the data types, as TYPE reports them. Threads: pure functions.
#pragma once

#include "codec/types/collection.h"
#include "gateway/resp/command_table.h"

#include <array>
#include <cstddef>
#include <optional>
#include <string_view>

namespace ostraka::gateway::resp {

// Indexed by codec::DataType.
inline constexpr std::array<std::string_view, 6> kTypeNames{"string", "hash", "set",
                                                            "zset",   "list", "stream"};

[[nodiscard]] constexpr std::string_view type_name_of(codec::DataType type) {
  const auto index = static_cast<std::size_t>(type);
  return index < kTypeNames.size() ? kTypeNames.at(index) : "unknown";
}

// In any letter case.
[[nodiscard]] inline std::optional<codec::DataType> type_named(std::string_view name) {
  for (std::size_t i = 0; i < kTypeNames.size(); ++i) {
    if (equals_ignoring_case(name, kTypeNames.at(i))) {
      return static_cast<codec::DataType>(i);
    }
  }
  return std::nullopt;
}

}  // namespace ostraka::gateway::resp
