// The flags of `keyspace create` and `keyspace alter`, from the table of keyspace settings. The
// server validates their combination.
#pragma once

#include "cluster/keyspace_settings/table.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::cli {

// A JSON string if the key is UTF-8. Otherwise an array of bytes, which a string cannot represent.
[[nodiscard]] nlohmann::ordered_json key_to_json(const std::string& key);

class KeyspaceFlags {
 public:
  enum class For : std::uint8_t { create, alter };

  KeyspaceFlags(CLI::App& app, For command) : app_(app), command_(command) {}

  // Gives one flag its place in the help, and optionally another type than in the table.
  CLI::Option* declare(std::string_view field,
                       std::optional<cluster::keyspace_settings::Argument::Type> type = {});
  void declare_remaining();
  // Adds a field for each flag that was given.
  void add_to(nlohmann::ordered_json& body) const;

 private:
  CLI::App& app_;
  For command_;
  // By field. A function returns null if its flag was not given.
  std::map<std::string, std::function<nlohmann::ordered_json()>> values_;
};

}  // namespace ostraka::cli
