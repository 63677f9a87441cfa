// Maps the databases of the source to the databases of the cluster.
//
// Threads: a value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::migrate {

// Without --db, commands are applied only to databases below this number.
inline constexpr std::uint64_t kFollowedDatabases = 16;

struct TargetDatabases {
  // --db: the target for database 0 of the source, which must use no other database. If unset,
  // database numbers are kept.
  std::optional<std::uint64_t> only = {};

  // The database of the key that marks a running import.
  [[nodiscard]] std::uint64_t marker_database() const { return only.value_or(0); }
  // Returns nullopt if the source database has no target.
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
  // Why commands for this source database cannot be applied; empty if they can.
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
