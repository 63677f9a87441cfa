// Tests of the subcommand and flag declarations of `ostraka-lab`.
#include "cli/lab/commands.h"

#include "cli/commands.h"

#include <CLI/CLI.hpp>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::cli {
namespace {

bool has_flag(const CLI::App& app, const std::string& name) {
  return std::ranges::any_of(app.get_options(), [&name](const CLI::Option* option) {
    return std::ranges::find(option->get_lnames(), name) != option->get_lnames().end();
  });
}

// Later versions of CLI11 reject a positional argument that has the name of a flag at the same or a
// lower level, which would break the whole program.
void expect_words_unlike_flags(const CLI::App& app) {
  const auto children = app.get_subcommands([](const CLI::App*) { return true; });
  for (const CLI::Option* word : app.get_options()) {
    if (!word->get_positional() || !word->get_lnames().empty()) {
      continue;
    }
    const std::string name = word->get_name(true);
    EXPECT_FALSE(has_flag(app, name)) << app.get_name() << ": " << name;
    for (const CLI::App* child : children) {
      EXPECT_FALSE(has_flag(*child, name)) << child->get_name() << ": " << name;
    }
  }
  for (const CLI::App* child : children) {
    expect_words_unlike_flags(*child);
  }
}

TEST(Commands, NoWordIsCalledLikeAFlag) {
  CLI::App root;
  std::vector<std::unique_ptr<Command>> commands;
  for (const CommandRow& row : laboratory_commands()) {
    commands.push_back(row.make());
    commands.back()->declare(root);
  }
  expect_words_unlike_flags(root);
}

}  // namespace
}  // namespace ostraka::cli
