// The sections of --help, for the manual pages and the completion scripts.
//
// Threads: the main thread.
#pragma once

#include <CLI/CLI.hpp>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cli {

// The section of the flags that select a node and log in to it.
inline constexpr const char* kConnectionSection = "Connection";

// Without the obsolete subcommands, which work but belong to no section.
[[nodiscard]] inline std::vector<const CLI::App*> listed_subcommands(const CLI::App& app) {
  return app.get_subcommands([](const CLI::App* each) { return !each->get_group().empty(); });
}

// Options or subcommands by the title of their section, in the order of --help.
template <typename Item>
[[nodiscard]] auto by_section(const std::vector<const Item*>& items) {
  using Section = std::pair<std::string, std::vector<const Item*>>;
  std::vector<Section> sections;
  for (const Item* const item : items) {
    const auto found = std::ranges::find(sections, item->get_group(), &Section::first);
    if (found == sections.end()) {
      sections.push_back({item->get_group(), {item}});
    } else {
      found->second.push_back(item);
    }
  }
  return sections;
}

// Puts the options that `declare` adds to `app` into one section.
template <typename Declare>
void declare_in_section(CLI::App& app, const std::string& title, const Declare& declare) {
  const std::string usual = app.option_defaults()->get_group();
  app.option_defaults()->group(title);
  declare();
  app.option_defaults()->group(usual);
}

}  // namespace ostraka::cli
