// Which database of the cluster receives each database of the source.
//
// Threads: a value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::migrate {

// Without --db, the commands of a source are applied only to the databases below this one.
inline constexpr std::uint64_t kFollowedDatabases = 16;

struct TargetDatabases {
  // --db: receives database 0 of the source, which must use no other. Nothing: numbers are kept.
  std::optional<std::uint64_t> only = {};

  // Holds the key that marks a running import.
  [[nodiscard]] std::uint64_t marker_database() const { return only.value_or(0); }
  // Nothing: that database has no place here.
  [[nodiscard]] std::optional<std::uint64_t> of(std::uint64_t source) const {
    if (!only.has_value()) {
      return source;
    }
    return source == 0 ? only : std::nullopt;
  }
  // Whether commands are applied to this database of the cluster.
  [[nodiscard]] bool takes_commands(std::uint64_t target) const {
    return only.has_value() ? target == *only : target < kFollowedDatabases;
  }
  // Why commands to that database of the source cannot be applied. Empty: they can.
  [[nodiscard]] std::string unsupported_reason(std::uint64_t source) const {
    if (const auto target = of(source); target.has_value() && takes_commands(*target)) {
      return {};
    }
    return "database " + std::to_string(source) +
           (only.has_value() ? ": --db imports only database 0 of the source"
                             : ": commands are applied only to databases 0 to 15");
  }
};

}  // namespace ostraka::migrate
