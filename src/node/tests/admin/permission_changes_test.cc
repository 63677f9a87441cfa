// Tests that permissions follow a command's effect, and apply to commands that are already running.
#include "node/tests/fixtures/redis_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class PermissionChanges : public RedisWorldTest {
 protected:
  void pass(int seconds) { scheduler_.run_until(scheduler_.now() + Duration::seconds(seconds)); }
  // The first node applies the change before it answers.
  void change(const std::string& rules) { ASSERT_EQ(say(0, "ACL SETUSER app " + rules), "OK"); }
  std::size_t log_in(const std::string& rules, std::size_t machine = 0) {
    change("reset on >pw &* +@all " + rules);
    pass(1);
    const std::size_t client = connect(machine);
    EXPECT_EQ(say(client, "AUTH app pw"), "OK");
    return client;
  }
  // Returns the connection that receives the client's invalidations.
  std::size_t track(std::size_t client, std::size_t machine) {
    const std::size_t listener = connect(machine);
    EXPECT_EQ(say(client, "CLIENT TRACKING ON REDIRECT " + say(listener, "CLIENT ID")), "OK");
    say(listener, "SUBSCRIBE __redis__:invalidate");
    return listener;
  }
  Lines heard_by(std::size_t client) {
    pass(1);
    return clients_[client].answers();
  }
};

TEST_F(PermissionChanges, AUserOfOneKeyspaceChangesNothingThatOthersShare) {
  const std::size_t app = log_in("~* keyspace=o");
  EXPECT_THAT(say(app, "CONFIG SET maxmemory 100kb maxmemory-policy allkeys-lru"),
              StartsWith("-NOPERM"));
  EXPECT_EQ(say(connect(0), "CONFIG GET maxmemory"), "maxmemory 0");
  ASSERT_EQ(say(app, "SELECT 17"), "OK");
  EXPECT_EQ(say(app, "CONFIG SET maxmemory 100mb"), "OK");
  EXPECT_EQ(say(app, R"x(FUNCTION LOAD "#!lua name=own\nredis.register_function('f', )x"
                     R"x(function() end)")x"),
            "own");
  for (const char* command :
       {"CONFIG SET maxmemory 90mb timeout 900", "CONFIG SET notify-keyspace-events KA",
        "CONFIG RESETSTAT", "FUNCTION DELETE own", "FUNCTION FLUSH", "FUNCTION LOAD REPLACE x",
        "FUNCTION RESTORE x FLUSH", "FUNCTION KILL", "SCRIPT FLUSH", "SCRIPT KILL", "SLOWLOG GET",
        "CLIENT KILL ID 999", "CLIENT PAUSE 1", "CLIENT UNBLOCK 999", "ACL LOG",
        "ACL SETUSER app alldbs"}) {
    EXPECT_THAT(say(app, command), StartsWith("-NOPERM")) << command;
  }
}

TEST_F(PermissionChanges, ANodeThatMissesADeletionClosesTheConnectionsOfTheRecreatedUser) {
  const std::size_t old = log_in("~*", 2);
  fabric_.partition("n3", "n1");
  fabric_.partition("n3", "n2");
  pass(3);
  ASSERT_EQ(say(0, "ACL DELUSER app"), "1");
  change("on >new ~* +@all");
  fabric_.heal_all();
  ASSERT_TRUE(run_until([&] { return say(2, "AUTH app new") == "OK"; }));
  change("&*");
  pass(3);
  EXPECT_TRUE(clients_[old].is_closed());
  EXPECT_EQ(say(2, "SET k v"), "OK");
}

TEST_F(PermissionChanges, ABlockedCommandTakesNothingAfterItsPermissionIsRevoked) {
  for (const char* revocation : {"resetkeys", "-@blocking", "db=1"}) {
    for (const auto& [wait, write] : {std::pair("BLPOP q 0", "RPUSH q secret"),
                                      {"BLMOVE q a LEFT LEFT 0", "RPUSH q secret"},
                                      {"BZPOPMIN q 0", "ZADD q 1 secret"},
                                      {"XREAD BLOCK 0 STREAMS q $", "XADD q * f secret"}}) {
      const std::size_t app = log_in("~*");
      say(app, "SELECT 17");
      send(app, {wait});
      pass(1);
      change(revocation);
      say(1, write);
      EXPECT_THAT(answers(app, 1).front(), StartsWith("-NOPERM")) << wait << ", " << revocation;
      EXPECT_EQ(say(1, "DEL q"), "1");
    }
  }
}

TEST_F(PermissionChanges, TheNextWaiterGetsTheElementThatARevokedUserLeaves) {
  const std::size_t app = log_in("~*");
  say(app, "SELECT 17");
  send(app, {"BLPOP q 0"});
  pass(1);
  send(2, {"BLPOP q 5"});
  change("resetkeys");
  say(1, "RPUSH q job");
  EXPECT_EQ(answers(2, 1).front(), "q job");
}

TEST_F(PermissionChanges, AStreamingCommandSendsNothingAfterItsPermissionIsRevoked) {
  for (const auto& [command, revocation] : {std::pair("MONITOR", "-monitor"),
                                            {"MONITOR", "db=1"},
                                            {"SUBSCRIBE news", "resetchannels"},
                                            {"PSUBSCRIBE n*", "-psubscribe"},
                                            {"CLIENT TRACKING ON BCAST", "db=1"}}) {
    const std::size_t app = log_in("~*");
    say(app, command);
    change(revocation);
    say(0, "PUBLISH news secret");
    EXPECT_THAT(heard_by(app), Not(Contains(HasSubstr("secret")))) << command;
    pass(1);
    EXPECT_TRUE(clients_[app].is_closed()) << command;
  }
}

TEST_F(PermissionChanges, AChangeStreamChecksTheCommandAgainAndGroupsNeedWriteAccess) {
  ASSERT_THAT(post(1, "keyspace/alter", R"({"name":"o","changes_ms":60000})"), HasSubstr(" 200 "));
  pass(2);
  ASSERT_EQ(say(0, "XGROUP CREATE ostraka:changes:o g $"), "OK");
  const std::size_t app = log_in("%R~*");
  say(0, "SET a first");
  pass(1);
  const std::string read = "XREADGROUP GROUP g c NOACK STREAMS ostraka:changes:o >";
  EXPECT_THAT(say(app, read), StartsWith("-NOPERM"));
  change("~ostraka:changes:o");
  EXPECT_THAT(say(app, read), HasSubstr("first"));

  send(app, {"XREAD BLOCK 0 STREAMS ostraka:changes:o $"});
  pass(1);
  change("-xread");
  say(0, "SET a second");
  EXPECT_THAT(answers(app, 1).front(), StartsWith("-NOPERM"));
}

TEST_F(PermissionChanges, InvalidationsDoNotRevealWritesInAForbiddenDatabase) {
  const std::size_t writer = connect(0);
  // The key's shard is led by one of the nodes, and the other two get its writes in frames.
  for (std::size_t node = 0; node < 3; ++node) {
    const std::size_t unrestricted = track(node, node);
    say(node, "GET a");  // subscribes the node to the writes of sharded keyspaces
    const std::size_t app = log_in("~* db=1", node);
    const std::size_t listener = track(app, node);
    pass(2);
    pipeline(app, {"SELECT 1", "GET session"});
    say(node, "GET session");
    pipeline(writer, {"SELECT 17", "SET session 1", "SELECT 0", "SET session 1"});
    EXPECT_THAT(heard_by(unrestricted), Contains(HasSubstr("session")));
    EXPECT_THAT(heard_by(listener), Not(Contains(HasSubstr("session"))));
    pipeline(writer, {"SELECT 1", "SET session 1"});
    EXPECT_THAT(heard_by(listener), Contains(HasSubstr("session")));
  }
}

TEST_F(PermissionChanges, ACachedKeyIsInvalidatedAlthoughItsDatabaseIsNowForbidden) {
  const std::size_t app = log_in("~*");
  const std::size_t listener = track(app, 0);
  say(app, "GET session");
  change("db=1");
  say(connect(0), "SET session 1");
  EXPECT_THAT(heard_by(listener), Contains(StartsWith("message __redis__:invalidate")));
}

}  // namespace
}  // namespace ostraka::node::testing
