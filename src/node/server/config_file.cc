// Parses the TOML configuration file into Flags, and describes Flags under the same names.
#include "base/text/text_encoding.h"
#include "cluster/json_text.h"
#include "node/server/flag_table.h"
#include "node/server/flags.h"

#include <fmt/format.h>
#include <toml++/toml.h>

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace ostraka::server {

namespace {

// A file is checked, and flags are described, in the order of the members of Flags.
std::vector<FlagRow> rows_in_member_order() {
  const Flags flags;
  const auto address_of = [&flags](auto member) -> const void* { return &(flags.*member); };
  std::vector<FlagRow> rows(flag_rows().begin(), flag_rows().end());
  std::ranges::sort(rows, {},
                    [&](const FlagRow& row) { return std::visit(address_of, row.member); });
  return rows;
}

// The error says what the value must be.
template <typename Value>
base::Status read_exact(const toml::node& node, const char* expected, std::optional<Value>& out) {
  out = node.value_exact<Value>();
  return out.has_value() ? base::Status() : base::fail(base::ErrorCode::invalid_argument, expected);
}

base::Status read_flag(const toml::node& node, const FlagRow& row, Flags& out) {
  if (const auto* member = std::get_if<FlagMember<bool>>(&row.member)) {
    return read_exact(node, "true or false", out.*(*member));
  }
  if (const auto* member = std::get_if<FlagMember<std::int64_t>>(&row.member)) {
    if (row.form != FlagForm::number_or_auto) {
      return read_exact(node, "a number", out.*(*member));
    }
    if (node.value_exact<std::string>() == "auto") {
      out.*(*member) = kAuto;
      return {};
    }
    return read_exact(node, "a number or \"auto\"", out.*(*member));
  }
  std::optional<std::string>& text = out.*std::get<FlagMember<std::string>>(row.member);
  if (row.form != FlagForm::text_or_number) {
    return read_exact(node, "a string", text);
  }
  if (const auto number = node.value_exact<std::int64_t>(); number.has_value()) {
    text = std::to_string(*number);
    return {};
  }
  return read_exact(node, "a string or a number", text);
}

base::Result<Flags> flags_of(const toml::table& table, const std::string& file_name) {
  const auto error_at = [&file_name](const toml::node& node, const std::string& problem) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("{}:{}: {}", file_name, node.source().begin.line, problem));
  };
  Flags out;
  std::set<std::string_view> known;
  for (const FlagRow& row : rows_in_member_order()) {
    const bool uses_alias = !row.alias.empty() && table.contains(row.alias);
    const std::string_view key = uses_alias ? row.alias : row.name;
    const toml::node* const node = table.get(key);
    if (node == nullptr) {
      continue;
    }
    if (uses_alias && table.contains(row.name)) {
      return error_at(*node,
                      fmt::format("'{}' is an alias of '{}'; set only one of them", key, row.name));
    }
    if (const base::Status read = read_flag(*node, row, out); !read.has_value()) {
      return error_at(*node, fmt::format("'{}' must be {}", key, read.error().context));
    }
    known.insert(key);
  }
  for (const auto& [key, node] : table) {
    if (!known.contains(key.str())) {
      return error_at(
          node, fmt::format("unknown key '{}' (the keys are the names of the flags)", key.str()));
    }
  }
  return out;
}

// By name, so that a future flag with a secret is covered too.
bool is_secret_flag(std::string_view name) {
  return (name.contains("pass") || name.contains("secret") || name.contains("token") ||
          name.contains("key")) &&
         !name.ends_with("-file");
}

}  // namespace

std::string describe_flags(const Flags& flags) {
  using Json = nlohmann::ordered_json;
  Json values = Json::object();
  for (const FlagRow& row : rows_in_member_order()) {
    const auto add = [&](auto member) {
      if (const auto& value = flags.*member; value.has_value()) {
        values[std::string(row.name)] =
            is_secret_flag(row.name) ? Json("(redacted)") : Json(*value);
      }
    };
    std::visit(add, row.member);
    if (const auto value = values.find(row.name); value != values.end() && *value == kAuto) {
      *value = "auto";
    }
  }
  return cluster::to_text(values);
}

base::Result<Flags> parse_config(const std::string& text, const std::string& file_name) {
  const base::Result<std::string> decoded = base::to_utf8(text);
  if (!decoded.has_value()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("{}: {}", file_name, decoded.error().context));
  }
  try {
    return flags_of(toml::parse(*decoded, file_name), file_name);
  } catch (const toml::parse_error& error) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("{}:{}: {}", file_name, error.source().begin.line, error.description()));
  }
}

}  // namespace ostraka::server
