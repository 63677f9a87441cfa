// Changes to the cluster's users, with the Redis command catalog.
#include "gateway/auth/user_changes.h"

#include "gateway/auth/permissions.h"
#include "gateway/resp/acl/command_catalog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class UserChanges : public ::testing::Test {
 protected:
  // Returns the error text, or the user's stored rules.
  std::string set(const std::string& name, const std::vector<base::ByteView>& rules) {
    const std::string error = apply(auth::change_to_set(name, rules));
    return error.empty() ? stored_.at(name) : error;
  }
  std::string apply(const base::Result<std::string>& changes) {
    if (!changes.has_value()) {
      return changes.error().context;
    }
    const auto applied = auth::apply_changes(command_catalog(), *changes, stored_);
    users_.follow(stored_, /*closes_changed=*/false);
    return applied.has_value() ? "" : applied.error().context;
  }
  bool accepts(const std::string& name, const std::string& password) {
    return auth::is_password_of(*users_.find(name), "node", password);
  }

  auth::UserRules stored_;
  auth::Users users_{command_catalog()};
};

TEST_F(UserChanges, RulesAccumulateAndPasswordsAreHashedBeforeTheyLeaveTheNode) {
  const std::vector<base::ByteView> rules{"on", ">top secret\n"};
  EXPECT_THAT(auth::change_to_set("a", rules).value(), Not(HasSubstr("secret")));
  set("a", rules);
  EXPECT_EQ(set("a", {"db=3,1", "keyspace=Orders", "+get", "DB=2", "role=viewer"}),
            "on #" + auth::password_hash("top secret\n") +
                " resetchannels db=1,2,3 keyspace=Orders role=viewer -@all +get");
  EXPECT_TRUE(accepts("a", "top secret\n"));
  EXPECT_EQ(set("a", {"reset", "resetdbs"}), "off resetchannels resetdbs -@all");
}

TEST_F(UserChanges, TheDefaultUserKeepsTheNodesPasswordUntilItGetsAnother) {
  set("default", {"-flushall"});
  const auto connected = users_.find("default");
  EXPECT_FALSE(accepts("default", "guess"));
  EXPECT_TRUE(accepts("default", "node"));
  set("default", {"-flushdb"});
  EXPECT_FALSE(connected->is_removed);
  set("default", {">new"});
  EXPECT_FALSE(accepts("default", "node"));
  EXPECT_TRUE(accepts("default", "new"));
  set("default", {"requirepass"});
  EXPECT_FALSE(accepts("default", "new"));
  EXPECT_THAT(set("a", {"requirepass"}), HasSubstr("Syntax error"));
}

TEST_F(UserChanges, InvalidInputChangesNothing) {
  EXPECT_THAT(set("a", {"on", "~x\nset default nopass"}), HasSubstr("Syntax error"));
  EXPECT_THAT(set("a", {"~x +@all"}), HasSubstr("Syntax error"));
  EXPECT_THAT(set("a b", {}), HasSubstr("Usernames"));
  EXPECT_THAT(set(">password", {}), HasSubstr("Usernames"));
  EXPECT_THAT(set("a", {"+@all", "-flushal"}), HasSubstr("'-flushal': Unknown command"));
  EXPECT_THAT(set("a", {"db=1,"}), HasSubstr("database numbers"));
  EXPECT_THAT(set("a", {"keyspace=a*"}), HasSubstr("without patterns"));
  EXPECT_THAT(set("a", {"role=root"}), HasSubstr("role=viewer"));
  EXPECT_THAT(set("a", {"<absent"}), HasSubstr("modifier '!'"));
  EXPECT_THAT(set("a", {"~" + std::string(auth::kUserRulesBytesMax, 'x')}), HasSubstr("limited"));
  EXPECT_THAT(apply("set a on\ndelete default\n"), HasSubstr("malformed"));
  EXPECT_TRUE(stored_.empty());
}

TEST_F(UserChanges, TheNumberOfUsersIsLimited) {
  std::string lines;
  for (std::size_t i = 0; i < auth::kUsersMax; ++i) {
    lines += "set u" + std::to_string(i) + "\n";
  }
  ASSERT_EQ(apply(lines), "");
  EXPECT_THAT(set("another", {}), HasSubstr("limited to 1000 users"));
  EXPECT_EQ(set("u1", {"on"}), "on resetchannels -@all");
}

TEST_F(UserChanges, AnImportReplacesOnlyTheUsersOfTheFile) {
  set("default", {">mine"});
  set("a", {"on", "~old"});
  ASSERT_EQ(apply(auth::change_to_import(command_catalog(), "user a on ~new +json.get\n")), "");
  EXPECT_EQ(stored_.at("a"), "on ~new resetchannels -@all +json.get");
  EXPECT_TRUE(accepts("default", "mine"));
}

TEST_F(UserChanges, AUserWithAnUnreadableRuleIsDisabled) {
  users_.follow({{"a", "on nopass +@all only-on-mondays"}}, /*closes_changed=*/false);
  EXPECT_FALSE(users_.find("a")->is_on);
}

}  // namespace
}  // namespace ostraka::gateway::resp
