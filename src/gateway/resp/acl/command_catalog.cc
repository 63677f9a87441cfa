#include "gateway/resp/acl/command_catalog.h"

#include <algorithm>
#include <optional>
#include <string_view>

namespace ostraka::gateway::resp {
namespace {

class RedisCatalog final : public auth::CommandCatalog {
 public:
  [[nodiscard]] auth::CommandSet all() const override {
    return auth::CommandSet().set() >> (auth::kCommandsMax - kCommandCount);
  }

  [[nodiscard]] auth::CommandSet named(std::string_view name) const override {
    auth::CommandSet commands;
    if (name.starts_with('@')) {
      for (const CommandSpec& spec : all_commands()) {
        const auto categories = categories_of(spec);
        commands.set(catalog_index(spec.id),
                     std::ranges::find(categories, name) != categories.end());
      }
    } else if (const CommandSpec* const spec = find_command(name); spec != nullptr) {
      commands.set(catalog_index(spec->id));
      for (const CommandSpec& subcommand : subcommands_of(*spec)) {
        commands.set(catalog_index(subcommand.id));
      }
    }
    return commands;
  }

  [[nodiscard]] std::optional<auth::CommandIndex> find_leaf(std::string_view name) const override {
    const CommandSpec* const spec = find_command(name);
    if (spec == nullptr || is_container(*spec)) {
      return std::nullopt;
    }
    return catalog_index(spec->id);
  }
};

}  // namespace

const auth::CommandCatalog& command_catalog() {
  static const RedisCatalog kCatalog;
  return kCatalog;
}

}  // namespace ostraka::gateway::resp
