// One row for each flag of `ostraka server`. The command line, the configuration file, merge() and
// describe_flags() are driven by these rows. Defaults and checks belong to resolve_flags().
//
// Threads: constants.
#pragma once

#include "node/server/flags.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>

namespace ostraka::server {

template <typename Value>
using FlagMember = std::optional<Value> Flags::*;

enum class FlagForm : std::uint8_t {
  plain,
  list,            // may be repeated on the command line; the values are joined with commas
  text_or_number,  // the file may give a number, which is converted to its decimal text
  number_or_auto,  // `auto` is stored as kAuto
};

struct FlagRow {
  std::string_view name;  // without dashes, as in the file
  std::variant<FlagMember<std::string>, FlagMember<std::int64_t>, FlagMember<bool>> member;
  std::string_view help;  // a format string for help_of()
  FlagForm form = FlagForm::plain;
  std::string_view alias = {};
};

struct FlagSection {
  const char* title;
  std::span<const FlagRow> rows;
};

// In the order of --help. The first section has the flags that most nodes need.
[[nodiscard]] std::span<const FlagSection> flag_sections();
// The rows of all sections.
[[nodiscard]] std::span<const FlagRow> flag_rows();
// The help text, with {engines} and {default_engine} filled in.
[[nodiscard]] std::string help_of(const FlagRow& row);

}  // namespace ostraka::server
