#include "base/planted_bug.h"

#include <array>
#include <cstddef>

namespace ostraka::base {
namespace {

struct Row {
  std::string_view name;
  std::string_view text;
};

// Indexed by PlantedBug.
constexpr std::array kRows{Row{"none", "no bug"},
#define OSTRAKA_PLANTED_BUG(family, name, what) Row{#family ":" #name, what},
                           OSTRAKA_PLANTED_BUGS(OSTRAKA_PLANTED_BUG)
#undef OSTRAKA_PLANTED_BUG
};

const Row& row_of(PlantedBug bug) { return kRows.at(static_cast<std::size_t>(bug)); }

}  // namespace

PlantedBug planted_bug_named(std::string_view name) {
  for (std::size_t i = 1; i < kRows.size(); ++i) {
    if (kRows[i].name == name) {
      return static_cast<PlantedBug>(i);
    }
  }
  return PlantedBug::none;
}

std::string_view name_of(PlantedBug bug) { return row_of(bug).name; }
std::string_view text_of(PlantedBug bug) { return row_of(bug).text; }

}  // namespace ostraka::base
