// Released flag names keep working next to their standard names.
#include "cli/commands.h"

#include <CLI/CLI.hpp>
#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::cli {
namespace {

struct FlagAlias {
  const char* command;
  const char* subcommand;  // empty if the command has none
  const char* standard;
  const char* released;
};

constexpr auto kFlagAliases = std::to_array<FlagAlias>({
    {"server", "", "--snapshot-rate-mb", "--copy-mb"},
    {"server", "", "--max-clock-offset-ms", "--clock-offset-ms"},
    {"server", "", "--lease-reads", "--lease"},
    {"backup", "create", "--retry-timeout", "--patience"},
    {"backup", "create", "--allow-clock-skew", "--any-clocks"},
    {"backup", "create", "--resume-window", "--lease"},
    {"bench", "", "--staleness", "--age"},
    {"keyspace", "create", "--read-quorum", "--read"},
    {"keyspace", "alter", "--read-quorum", "--read"},
    {"keyspace", "create", "--write-quorum", "--write"},
    {"keyspace", "alter", "--write-quorum", "--write"},
    {"keyspace", "create", "--sync-backups", "--sync"},
    {"keyspace", "alter", "--sync-backups", "--sync"},
    {"keyspace", "create", "--sync-timeout", "--alone-after"},
    {"keyspace", "alter", "--sync-timeout", "--alone-after"},
    {"keyspace", "create", "--read-policy", "--reads"},
    {"keyspace", "alter", "--read-policy", "--reads"},
});

TEST(FlagAliases, BothNamesSelectTheSameOption) {
  CLI::App root;
  std::vector<std::unique_ptr<Command>> commands;
  for (const CommandRow& row : program_commands()) {
    commands.push_back(row.make());
    commands.back()->declare(root);
  }
  for (const FlagAlias& alias : kFlagAliases) {
    const CLI::App* app = root.get_subcommand(alias.command);
    if (const std::string subcommand = alias.subcommand; !subcommand.empty()) {
      app = app->get_subcommand(subcommand);
    }
    const CLI::Option* option = app->get_option_no_throw(alias.standard);
    ASSERT_NE(option, nullptr) << alias.standard;
    EXPECT_EQ(app->get_option_no_throw(alias.released), option) << alias.released;
  }
}

}  // namespace
}  // namespace ostraka::cli
