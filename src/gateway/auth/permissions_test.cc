// Users and permissions with a command catalog that is not Redis'.
#include "gateway/auth/permissions.h"

#include "gateway/auth/command_catalog.h"
#include "gateway/auth/users.h"

#include <gtest/gtest.h>

#include <optional>
#include <string_view>

namespace ostraka::gateway::auth {
namespace {

constexpr CommandIndex kRange = 0;
constexpr CommandIndex kPut = 1;

class TwoCommands final : public CommandCatalog {
 public:
  [[nodiscard]] CommandSet all() const override { return CommandSet().set(kRange).set(kPut); }
  [[nodiscard]] CommandSet named(std::string_view name) const override {
    return CommandSet().set(kRange, name == "range" || name == "@read").set(kPut, name == "put");
  }
  [[nodiscard]] std::optional<CommandIndex> find_leaf(std::string_view name) const override {
    return name == "put" ? std::optional(kPut) : std::nullopt;
  }
};

class Permissions : public ::testing::Test {
 protected:
  TwoCommands catalog;
  Users users{catalog};
};

TEST_F(Permissions, RulesNameTheCommandsOfTheCatalog) {
  ASSERT_TRUE(users.load("user a on +@read").has_value());
  EXPECT_TRUE(users.find("a")->may_run(kRange));
  EXPECT_FALSE(users.find("a")->may_run(kPut));
  EXPECT_FALSE(users.load("user a +@unknown").has_value());
}

TEST_F(Permissions, AUserWithEveryCommandKeyAndChannelIsUnrestricted) {
  ASSERT_TRUE(users.load("user a ~* &* +range +put\nuser b ~* &* +@all -put").has_value());
  EXPECT_TRUE(users.find(kDefaultUser)->may_run_all());
  EXPECT_TRUE(users.find("a")->may_run_all());
  EXPECT_FALSE(users.find("b")->may_run_all());
}

TEST_F(Permissions, OnePatternMustAllowTheWholeAccess) {
  ASSERT_TRUE(users.load("user a ~own:* %R~k* %W~*y").has_value());
  const User& user = *users.find("a");
  EXPECT_TRUE(has_full_access(user, "own:1"));
  EXPECT_FALSE(has_full_access(user, "key"));
  EXPECT_TRUE(has_restricted_access(user, "key", /*reads=*/true, /*writes=*/false));
  EXPECT_TRUE(has_restricted_access(user, "key", /*reads=*/false, /*writes=*/true));
  EXPECT_FALSE(has_restricted_access(user, "key", /*reads=*/true, /*writes=*/true));
}

TEST_F(Permissions, TheNodePasswordAppliesOnlyToTheImplicitDefaultUser) {
  ASSERT_TRUE(users.load("user a on >secret").has_value());
  EXPECT_TRUE(is_password_of(*users.find("a"), "node", "secret"));
  EXPECT_FALSE(is_password_of(*users.find("a"), "node", "node"));
  EXPECT_TRUE(is_password_of(*users.find(kDefaultUser), "node", "node"));
  EXPECT_FALSE(is_password_of(*users.find(kDefaultUser), "node", "secret"));
}

}  // namespace
}  // namespace ostraka::gateway::auth
