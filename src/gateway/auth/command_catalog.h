// The commands of a front end, as ACL rules refer to them. The catalog keeps this module
// independent of any protocol's command table.
//
// Threads: any; a catalog is immutable.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace ostraka::gateway::auth {

// Fixed, so that a permission check is one bit test and a user needs no allocation for it.
inline constexpr std::size_t kCommandsMax = 512;

// The position of a command in its catalog; less than kCommandsMax.
using CommandIndex = std::uint16_t;
using CommandSet = std::bitset<kCommandsMax>;

// All names are in lower case.
class CommandCatalog {
 public:
  CommandCatalog() = default;
  CommandCatalog(const CommandCatalog&) = delete;
  CommandCatalog& operator=(const CommandCatalog&) = delete;
  virtual ~CommandCatalog() = default;

  [[nodiscard]] virtual CommandSet all() const = 0;
  // A category ("@read"), or a command together with its subcommands. Empty if the name is unknown.
  [[nodiscard]] virtual CommandSet named(std::string_view name) const = 0;
  // The command with this name, unless it is unknown or has subcommands.
  [[nodiscard]] virtual std::optional<CommandIndex> find_leaf(std::string_view name) const = 0;
};

}  // namespace ostraka::gateway::auth
