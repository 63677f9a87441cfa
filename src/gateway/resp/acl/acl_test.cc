// ACL users: the ACL file, permission checks and the ACL commands.
#include "gateway/auth/users.h"
#include "gateway/resp/acl/command_catalog.h"
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace ostraka::gateway::resp {
namespace {

using testing::Client;
using testing::World;

std::string error_of(const std::string& file) {
  auth::Users users(command_catalog());
  const base::Status read = users.load(file);
  return read.has_value() ? "" : read.error().context;
}

std::string line_of(const std::string& file, std::string_view name) {
  auth::Users users(command_catalog());
  const base::Status read = users.load(file);
  return read.has_value() ? auth::describe_user(*users.find(name)) : read.error().context;
}

TEST(UsersFile, IsReadAsRedisWritesIt) {
  EXPECT_EQ(line_of("user bob on >pw ~app:* resetchannels &c* -@all +@read +set -get\r\n\r\n"
                    "# others\n",
                    "bob"),
            "user bob on #30c952fab122c3f9759f02a6d95c3758b246b4fee239957b2d4fee46e26170c4 ~app:* "
            "resetchannels &c* -@all +@read +set -get");
  EXPECT_EQ(line_of("user bob", "bob"), "user bob off resetchannels -@all");
  EXPECT_EQ(line_of("", "default"), "user default on nopass ~* &* +@all");
  EXPECT_EQ(line_of("user a on nopass allkeys allchannels allcommands -CONFIG +config|get", "a"),
            "user a on nopass ~* &* +@all -config +config|get");
}

TEST(UsersFile, WhatWasSaidBeforeOfTheSameCommandsIsForgotten) {
  EXPECT_EQ(line_of("user a +get -get +get +config|get +config +@all +get +@read -@read", "a"),
            "user a off resetchannels +@all +get -@read");
}

TEST(UsersFile, AWrongLineIsNamedAndChangesNothing) {
  EXPECT_EQ(error_of("user a +get\nuser b +@foo"),
            "line 2: user b, '+@foo': Unknown command or category name in ACL");
  EXPECT_EQ(error_of("usr a"), "line 1: a line begins with: user NAME");
  EXPECT_EQ(error_of("user a\nuser a"), "line 2: user a stands there twice");
  EXPECT_NE(error_of("user a #12").find("exactly 64 characters"), std::string::npos);
  EXPECT_NE(error_of("user a ~* ~b").find("Try 'resetkeys'"), std::string::npos);
  EXPECT_NE(error_of("user a db=one").find("expected database numbers"), std::string::npos);
  EXPECT_NE(error_of("user a -select|1").find("can only be allowed"), std::string::npos);
  for (const char* rule : {"%~a", "%X~a", "%R", "-flushall,", "-config|get|x"}) {
    EXPECT_NE(error_of(std::string("user a ") + rule), "") << rule;
  }
  EXPECT_EQ(error_of("user a %R~"), "");  // matches only the empty key
  EXPECT_NE(error_of("user a (+get ~b)").find("not supported"), std::string::npos);
  EXPECT_NE(error_of("user\u00a0a on").find("no-break space"), std::string::npos);
  // The error goes to the log, so it must not contain the password.
  EXPECT_EQ(error_of("user a <secret").find("secret"), std::string::npos);
  auth::Users users(command_catalog());
  ASSERT_TRUE(users.load("user a on nopass").has_value());
  ASSERT_FALSE(users.load("user b\nx").has_value());
  EXPECT_NE(users.find("a"), nullptr);
  EXPECT_EQ(users.find("b"), nullptr);
}

TEST(UsersFile, AcceptsTheRulesOfNewerServers) {
  EXPECT_EQ(line_of("user a alldbs %R~r %W~w %R~both %W~both +select|0 -waitaof +@json", "a"),
            "user a off ~both %R~r %W~w resetchannels -@all +select|0 -waitaof +@json");
  EXPECT_EQ(line_of("user a %R~r %R~* %W~*", "a"), "user a off ~* resetchannels -@all");
  auth::Users users(command_catalog());
  ASSERT_TRUE(users.load("user a +get -waitaof +select|0 +client|nothing").has_value());
  EXPECT_EQ(auth::unknown_rules_of(command_catalog(), *users.find("a")),
            (std::vector<std::string>{"-waitaof", "+client|nothing"}));
}

TEST(UsersFile, ACommentEndsAtEveryKindOfLineEnd) {
  EXPECT_EQ(line_of("# users\ruser default off\r", "default"),
            "user default off resetchannels -@all");
  EXPECT_EQ(error_of("user a\r\nuser b\r\nx"), "line 3: a line begins with: user NAME");
}

TEST(UsersFile, PermissionsRoundTripThroughText) {
  auth::Users users(command_catalog());
  ASSERT_TRUE(
      users.load("user a ~k:* ~l &c +@all -@dangerous +keys -config|set\nuser b").has_value());
  for (const char* const name : {"a", "b"}) {
    const auth::User& user = *users.find(name);
    auth::User again;
    for (const base::ByteView rule : auth::permission_rules(auth::permissions_of(user))) {
      EXPECT_EQ(auth::apply_rule(command_catalog(), again, rule), "");
    }
    EXPECT_EQ(again.commands, user.commands);
    EXPECT_EQ(again.keys, user.keys);
    EXPECT_EQ(again.channels, user.channels);
    EXPECT_FALSE(again.has_all_keys || again.has_all_channels);
  }
}

class UsersTest : public ::testing::Test {
 protected:
  static Options options_with(const std::shared_ptr<auth::Users>& users) {
    Options options;
    options.users = users;
    return options;
  }
  void load(const std::string& file) {
    const base::Status read = users->load(file);
    ASSERT_TRUE(read.has_value()) << read.error().context;
  }
  std::unique_ptr<Client> login(const std::string& user) {
    auto client = world.connect();
    EXPECT_EQ(client->command("AUTH " + user + " pw"), "+OK\r\n");
    return client;
  }

  std::shared_ptr<auth::Users> users = std::make_shared<auth::Users>(command_catalog());
  World world{options_with(users)};
};

constexpr std::string_view kNoKey =
    "-NOPERM this user has no permissions to access one of the keys used as arguments\r\n";
constexpr std::string_view kNoChannel =
    "-NOPERM this user has no permissions to access one of the channels used as arguments\r\n";

std::string no_command(const std::string& name) {
  return "-NOPERM this user has no permissions to run the '" + name + "' command\r\n";
}

TEST_F(UsersTest, MayRunTheirCommandsOnTheirKeys) {
  load("user app on >pw ~app:* +@all -@dangerous -config +config|get +sort_ro");
  const auto client = login("app");
  EXPECT_EQ(client->command("SET app:1 a"), "+OK\r\n");
  EXPECT_EQ(client->command("GET other"), kNoKey);
  EXPECT_EQ(client->command("MSET app:1 a other b"), kNoKey);
  EXPECT_EQ(client->command("ZUNIONSTORE app:z 2 app:1 other"), kNoKey);
  EXPECT_EQ(client->command("XREAD STREAMS app:1 other 0 0"), kNoKey);
  EXPECT_EQ(client->command("SORT_RO app:1 BY w_* GET #"), kNoKey);
  EXPECT_EQ(client->command("FLUSHALL"), no_command("flushall"));
  EXPECT_EQ(client->command("CONFIG SET timeout 1"), no_command("config|set"));
  EXPECT_EQ(client->command("CONFIG GET nothing"), "*0\r\n");
  EXPECT_EQ(client->command("ACL WHOAMI"), "$3\r\napp\r\n");
  EXPECT_EQ(client->command("RESET"), "+RESET\r\n");
  EXPECT_EQ(client->command("GET other"), "$-1\r\n");
}

TEST_F(UsersTest, WhoMayNotBeginATransactionDoesNothingOfItAndCanEndIt) {
  load("user app on >pw ~* +@all -@transaction");
  const auto client = login("app");
  EXPECT_EQ(client->command("OSTRAKA.BEGIN CONNECTION"), no_command("ostraka.begin"));
  EXPECT_TRUE(client->command("SET a 1").starts_with("-NOPERM the transaction has failed"));
  EXPECT_EQ(client->command("OSTRAKA.ROLLBACK"), "+OK\r\n");
  EXPECT_EQ(client->command("OSTRAKA.ROLLBACK"), no_command("ostraka.rollback"));
  EXPECT_EQ(client->command("GET a"), "$-1\r\n");
}

// The check finds keys the same way as the command does, whatever the other arguments are.
TEST_F(UsersTest, MayOnlyReadOrOnlyWriteSomeKeys) {
  load("user app on >pw %R~r* %W~w* %R~x* %W~*y +@all");
  const auto client = login("app");
  EXPECT_EQ(client->command("GET r"), "$-1\r\n");
  EXPECT_EQ(client->command("SET w 1"), "+OK\r\n");
  EXPECT_EQ(client->command("EXISTS r w"), ":1\r\n");
  EXPECT_EQ(client->command("COPY r w2"), ":0\r\n");
  for (const char* command :
       {"SET r 1", "DEL r", "GETDEL r", "GET w", "SET w 2 GET", "INCR w", "COPY w w2", "RENAME r w",
        "HGETDEL w FIELDS 1 f", "HGETEX w FIELDS 1 f", "SORT r STORE r2", "INCR xy", "EXISTS z"}) {
    EXPECT_EQ(client->command(command), kNoKey) << command;
  }
  EXPECT_EQ(client->command({"EVAL", "return redis.call('GET', 'r')", "0"}), "$-1\r\n");
  EXPECT_NE(client->command({"EVAL", "return redis.call('GET', 'w')", "0"}).find("can't access"),
            std::string::npos);
}

TEST_F(UsersTest, MayRunACommandWithAnAllowedFirstArgumentOnly) {
  load("user app on >pw +@all -select +select|0 +select|2\nuser late on >pw +select|0 -@fast");
  const auto client = login("app");
  EXPECT_EQ(client->command("SELECT 2"), "+OK\r\n");
  EXPECT_EQ(client->command("SELECT 1"), no_command("select"));
  EXPECT_EQ(client->command({"EVAL", "return redis.call('SELECT', 0)", "0"}), "+OK\r\n");
  EXPECT_NE(client->command({"EVAL", "return redis.call('SELECT', 1)", "0"}).find("can't run"),
            std::string::npos);
  EXPECT_EQ(login("late")->command("SELECT 0"), no_command("select"));
}

TEST_F(UsersTest, AnUnauthenticatedConnectionGainsNoProtectedPermissions) {
  for (const char* file : {"user default on >pw ~* +@all", ""}) {
    load("user default on nopass +ping");
    const auto anonymous = world.connect();
    ASSERT_EQ(anonymous->command("PING"), "+PONG\r\n");
    load(file);
    EXPECT_NE(anonymous->command("SET a 1"), "+OK\r\n") << file;
  }
}

TEST_F(UsersTest, CannotHideAKeyBehindAnOption) {
  load("user app on >pw ~s* +@all");
  const auto admin = world.connect();
  admin->command("XGROUP CREATE other g 0 MKSTREAM");
  const auto client = login("app");
  for (const char* const command :
       {"XREADGROUP COUNT 1 GROUP g streams streams other >",
        "XREADGROUP GROUP streams streams streams other >", "XREAD COUNT 1 STREAMS other 0",
        "SORT s BY nosort GET store STORE other", "SORT s LIMIT 0 1 STORE s STORE other",
        "GEORADIUS s 1 1 1 m STORE s STOREDIST other", "LMPOP 2 s other LEFT",
        "BLMPOP 1 2 s other LEFT", "BITOP AND s s other", "OBJECT ENCODING other",
        "XINFO STREAM other", "MEMORY USAGE other", "ZINTERCARD 2 s other", "COPY s other"}) {
    EXPECT_EQ(client->command(command), kNoKey) << command;
  }
}

TEST_F(UsersTest, LogInWithTheirPasswordOnly) {
  load("user app on >pw\nuser old off >pw\nuser open on nopass +ping");
  const auto client = world.connect();
  const std::string wrong = "-WRONGPASS invalid username-password pair or user is disabled.\r\n";
  EXPECT_EQ(client->command("AUTH app other"), wrong);
  EXPECT_EQ(client->command("AUTH old pw"), wrong);
  EXPECT_EQ(client->command("AUTH nobody pw"), wrong);
  EXPECT_EQ(client->command("HELLO 3 AUTH app other"), wrong);
  EXPECT_EQ(client->command("ACL WHOAMI"), "$7\r\ndefault\r\n");
  EXPECT_EQ(client->command("AUTH open whatever"), "+OK\r\n");
  EXPECT_EQ(client->command("PING"), "+PONG\r\n");
}

TEST_F(UsersTest, TheDefaultUserMayHaveFewPermissionsOrNone) {
  load("user default off\nuser app on >pw +@all ~*");
  const auto client = world.connect();
  EXPECT_EQ(client->command("GET a"), "-NOAUTH Authentication required.\r\n");
  EXPECT_EQ(client->command("AUTH app pw"), "+OK\r\n");
  EXPECT_EQ(client->command("GET a"), "$-1\r\n");
  load("user default on nopass +ping");
  const auto other = world.connect();
  EXPECT_EQ(other->command("PING"), "+PONG\r\n");
  EXPECT_EQ(other->command("GET a"), no_command("get"));
}

TEST_F(UsersTest, ScriptsHaveTheCallersPermissions) {
  load("user app on >pw ~app:* &app +@all -del");
  const auto client = login("app");
  const auto eval = [&client](const std::string& call) {
    return client->command({"EVAL", "return redis.pcall(" + call + ")", "0"});
  };
  EXPECT_EQ(eval("'set','app:1','a'"), "+OK\r\n");
  EXPECT_NE(eval("'get','other'").find("can't access at least one of the keys"), std::string::npos);
  EXPECT_NE(eval("'del','app:1'").find("can't run this command"), std::string::npos);
  EXPECT_NE(eval("'publish','other','a'").find("can't publish"), std::string::npos);
  EXPECT_EQ(eval("'publish','app','a'"), ":0\r\n");
  EXPECT_EQ(client->command("MULTI"), "+OK\r\n");
  EXPECT_EQ(client->command({"EVAL", "return redis.pcall('del','app:1')", "0"}), "+QUEUED\r\n");
  EXPECT_NE(client->command("EXEC").find("can't run this command"), std::string::npos);
  EXPECT_EQ(client->command("GET app:1"), "$1\r\na\r\n");
}

TEST_F(UsersTest, ListenToTheirChannelsOnly) {
  load("user app on >pw &news.* +@all");
  const auto client = login("app");
  EXPECT_EQ(client->command("PUBLISH other a"), kNoChannel);
  EXPECT_EQ(client->command("SUBSCRIBE news.a other"), kNoChannel);
  EXPECT_EQ(client->command("PSUBSCRIBE news.a*"), kNoChannel);
  EXPECT_EQ(client->command("PSUBSCRIBE news.*"),
            "*3\r\n$10\r\npsubscribe\r\n$6\r\nnews.*\r\n:1\r\n");
}

TEST_F(UsersTest, HearOnlyOfTheKeysOfTheirDatabases) {
  load("user app on >pw ~* &* +@all db=3");
  const auto client = login("app");
  client->command("PSUBSCRIBE *");
  const auto other = world.connect();
  for (const char* channel : {"__keyspace@0__:secret", "__keyevent@30__:set"}) {
    other->command(std::string("PUBLISH ") + channel + " secret");
    EXPECT_EQ(client->take(), "") << channel;
  }
  for (const char* channel : {"__keyspace@3__:own", "news"}) {
    other->command(std::string("PUBLISH ") + channel + " set");
    EXPECT_TRUE(client->take().contains(channel)) << channel;
  }
}

TEST_F(UsersTest, NewPermissionsApplyToConnectedClients) {
  load("user app on >pw ~* &news +@all\nuser gone on >pw &news +@all");
  const auto client = login("app");
  const auto listener = login("app");
  const auto gone = login("gone");
  EXPECT_EQ(client->command("MULTI"), "+OK\r\n");
  EXPECT_EQ(client->command("DEL a"), "+QUEUED\r\n");
  EXPECT_NE(listener->command("SUBSCRIBE news"), kNoChannel);
  load("user app on >pw ~* +@all -del");
  EXPECT_EQ(client->command("EXEC"), no_command("del"));
  EXPECT_EQ(client->command("DEL a"), no_command("del"));
  EXPECT_EQ(client->command("GET a"), "$-1\r\n");
  EXPECT_EQ(gone->command("GET a"), no_command("get"));
  world.run(base::Duration::seconds(2));
  EXPECT_FALSE(client->is_closed());
  EXPECT_TRUE(listener->is_closed());
  EXPECT_TRUE(gone->is_closed());
}

TEST_F(UsersTest, WhatWasRefusedIsLogged) {
  load("user app on >pw ~app:* +@all -del");
  const auto admin = world.connect();
  EXPECT_EQ(admin->command("ACL LOG"), "*0\r\n");
  const auto client = login("app");
  client->command("DEL app:1");
  client->command("DEL app:1");
  client->command("GET other");
  client->command("AUTH app wrong");
  const std::string log = admin->command("ACL LOG");
  EXPECT_TRUE(log.starts_with("*3\r\n")) << log;
  const auto args = testing::strings_of(log);
  EXPECT_EQ(args[2], "auth");
  EXPECT_NE(log.find("count\r\n:2\r\n$6\r\nreason\r\n$7\r\ncommand"), std::string::npos) << log;
  EXPECT_TRUE(admin->command("ACL LOG 1").starts_with("*1\r\n"));
  EXPECT_EQ(admin->command("ACL LOG RESET"), "+OK\r\n");
  EXPECT_EQ(admin->command("ACL LOG"), "*0\r\n");
}

TEST_F(UsersTest, AreShownAsRedisShowsThem) {
  load("user app on >pw ~app:* +@read");
  const auto client = world.connect();
  EXPECT_EQ(testing::strings_of(client->command("ACL USERS")),
            (std::vector<std::string>{"app", "default"}));
  EXPECT_EQ(testing::strings_of(client->command("ACL LIST"))[1],
            "user default on nopass ~* &* +@all");
  EXPECT_EQ(client->command("ACL GETUSER nobody"), "$-1\r\n");
  EXPECT_NE(client->command("ACL GETUSER app").find("-@all +@read"), std::string::npos);
  EXPECT_EQ(client->command("ACL DRYRUN app GET app:1"), "+OK\r\n");
  EXPECT_EQ(testing::strings_of(client->command("ACL DRYRUN app GET b"))[0],
            "This user has no permissions to access the 'b' key");
  EXPECT_EQ(client->command("ACL DRYRUN nobody GET b"), "-ERR User 'nobody' not found\r\n");
  EXPECT_EQ(client->command("ACL CAT nope"), "-ERR Unknown category 'nope'\r\n");
  EXPECT_EQ(testing::strings_of(client->command("ACL CAT")).size(), 21U);
  EXPECT_NE(client->command("ACL CAT string").find("setex"), std::string::npos);
  EXPECT_NE(client->command("ACL SETUSER app on").find("--aclfile"), std::string::npos);
  EXPECT_EQ(client->command("CLIENT KILL USER nobody"), "-ERR No such user 'nobody'\r\n");
  const auto app = login("app");
  EXPECT_EQ(app->command("ACL DRYRUN app GET app:1"), "+OK\r\n");
  EXPECT_TRUE(app->command("ACL DRYRUN default GET b").starts_with("-NOPERM"));
  EXPECT_EQ(client->command("CLIENT KILL USER app"), ":1\r\n");
  EXPECT_TRUE(app->is_closed());
}

TEST(UsersOfScripts, AreShownTheCommandsTheyMayCall) {
  const Options options;
  ASSERT_TRUE(options.users->load("user default on nopass ~a +eval +get"));
  World world(options);
  EXPECT_EQ(world.connect()->command(
                {"EVAL",
                 "local may = redis.acl_check_cmd "
                 "return {may('get', 'a'), may('get', 'b'), may('del', 'a'), may('get')}",
                 "0"}),
            "*4\r\n:1\r\n$-1\r\n$-1\r\n:1\r\n");
}

}  // namespace
}  // namespace ostraka::gateway::resp
