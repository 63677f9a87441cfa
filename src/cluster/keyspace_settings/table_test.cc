// Keeps the manual equal to the table. tests/process/keyspace_settings_test.py checks the manual
// against real clusters.
#include "cluster/keyspace_settings/table.h"

#include "cluster/keyspace_settings/settings.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <fstream>
#include <string>
#include <string_view>
#include <utility>

namespace ostraka::cluster::keyspace_settings {
namespace {

std::string manual_line(const Setting& setting) {
  constexpr std::array kRestore{"at creation", "after loading", "no"};
  constexpr std::array kStandby{"followed", "overridable", "copied", "own", "absent"};
  const std::string_view names = setting.flag.names;
  return fmt::format(
      "| `{}` | `{}` | {} | {} | {} | {} | {} |\n", setting.field, names.substr(0, names.find(',')),
      setting.fixed == nullptr         ? "yes"
      : changes_by_copy(setting.field) ? "by copy"
                                       : "no",
      setting.since.version.value(), kRestore.at(std::to_underlying(setting.restore)),
      kStandby.at(std::to_underlying(setting.standby)), setting.help);
}

TEST(KeyspaceSettings, TheManualHasEveryRow) {
  std::string expected;
  for (const Setting& setting : table()) {
    expected += manual_line(setting);
  }
  std::ifstream page("../../docs/reference/keyspace-settings.md");
  std::string documented;
  for (std::string line; std::getline(page, line);) {
    documented += line.starts_with("| `") ? line + "\n" : "";
  }
  EXPECT_EQ(documented, expected);
}

}  // namespace
}  // namespace ostraka::cluster::keyspace_settings
