// Tests the cluster's users on whole nodes: replication, restarts and permissions per database.
#include "node/tests/fixtures/redis_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::AnyOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class ClusterUsers : public RedisWorldTest {
 protected:
  void pass(Duration span) { scheduler_.run_until(scheduler_.now() + span); }
  void set(const std::string& words) {
    ASSERT_EQ(say(0, "ACL SETUSER " + words), "OK");
    pass(Duration::seconds(1));
  }
  std::size_t log_in(std::size_t machine, const std::string& credentials) {
    const std::size_t client = connect(machine);
    EXPECT_EQ(say(client, "AUTH " + credentials), "OK");
    return client;
  }
  void crash_third() {
    clients_[2].close();
    machines_[2]->crash();
  }
  void cut_off_third() {
    fabric_.partition("n3", "n1");
    fabric_.partition("n3", "n2");
  }
};

TEST_F(ClusterUsers, ConcurrentChangesAtDifferentNodesAllTakeEffect) {
  for (std::size_t node = 0; node < 3; ++node) {
    const std::string n = std::to_string(node);
    send(node, {"ACL SETUSER app on ~a" + n, "ACL SETUSER app ~b" + n, "ACL GETUSER app"});
  }
  for (std::size_t node = 0; node < 3; ++node) {
    EXPECT_THAT(answers(node, 3).back(), HasSubstr("~b" + std::to_string(node)));
  }
  pass(Duration::seconds(1));
  for (const char* pattern : {"~a0", "~a1", "~a2", "~b0", "~b1", "~b2"}) {
    for (std::size_t node = 0; node < 3; ++node) {
      EXPECT_THAT(say(node, "ACL GETUSER app"), HasSubstr(pattern));
    }
  }
}

TEST_F(ClusterUsers, DisablingKeepsConnectionsAndDeletingClosesThem) {
  set("app on >pw ~* +@all");
  const std::size_t other = log_in(2, "app pw");
  const std::size_t own = log_in(1, "app pw");
  set("app off");
  EXPECT_EQ(say(other, "SET k v"), "OK");
  EXPECT_THAT(say(connect(2), "AUTH app pw"), StartsWith("-WRONGPASS"));
  EXPECT_EQ(say(own, "ACL DELUSER app nobody"), "1");
  EXPECT_TRUE(run_until([&] { return clients_[other].is_closed() && clients_[own].is_closed(); }));
  EXPECT_EQ(say(0, "ACL DELUSER default"), "-ERR The 'default' user cannot be removed");
}

TEST_F(ClusterUsers, ANodeThatMissedTheFirstPasswordRunsNoCommandWithoutIt) {
  crash_third();
  ASSERT_TRUE(run_until([&] { return say(0, "ACL SETUSER default >pw") == "OK"; }));
  cut_off_third();
  start(2, member());
  const std::size_t early = connect(2);
  send(early, {"SET stolen 1"});
  const std::size_t honest = connect(2);
  send(honest, {"AUTH pw", "EXISTS stolen"});
  pass(Duration::milliseconds(500));
  fabric_.heal_all();
  EXPECT_THAT(answers(early, 1).front(), AnyOf(StartsWith("-NOAUTH"), StartsWith("-NOPERM")));
  EXPECT_EQ(answers(honest, 2), (Lines{"OK", "0"}));
  EXPECT_THAT(ask(2, "GET", "users"), HasSubstr(" 401 "));
}

TEST_F(ClusterUsers, ANodeThatRestartsWithoutALeaderUsesItsStoredUsers) {
  set("default >pw");
  crash_third();
  cut_off_third();
  start(2, member());
  const std::size_t client = connect(2);
  EXPECT_THAT(say(client, "PING"), StartsWith("-NOAUTH"));
  EXPECT_THAT(ask(2, "GET", "whoami"), HasSubstr(" 401 "));
  EXPECT_EQ(say(client, "AUTH pw"), "OK");
}

TEST_F(ClusterUsers, ANodeWithADamagedFileWaitsForALeader) {
  set("default >pw");
  ASSERT_TRUE(port::replace_file(*machines_[2]->files, "access", "damaged").has_value());
  crash_third();
  cut_off_third();
  start(2, member());
  EXPECT_THAT(say(connect(2), "ACL LIST"), HasSubstr("has not loaded the cluster's users"));
  EXPECT_THAT(ask(2, "GET", "whoami"), HasSubstr(" 503 "));
  fabric_.heal_all();
  EXPECT_TRUE(run_until([&] { return say(connect(2), "AUTH pw") == "OK"; }));
}

TEST_F(ClusterUsers, AJoiningNodeRequiresThePasswordFromItsFirstCommand) {
  set("default >pw");
  start(3, joining("n1:7"));
  ASSERT_TRUE(run_until([&] { return machines_[3]->ready; }));
  EXPECT_THAT(say(connect(3), "SET stolen 1"), AnyOf(StartsWith("-NOAUTH"), StartsWith("-NOPERM")));
  EXPECT_EQ(say(log_in(3, "pw"), "EXISTS stolen"), "0");
}

TEST_F(ClusterUsers, ANodeWithAnAclFileIgnoresThem) {
  ASSERT_TRUE(machines_[2]->node->load_users("user local on nopass\n").has_value());
  set("app on nopass");
  EXPECT_EQ(say(2, "ACL USERS"), "default local");
  EXPECT_THAT(say(2, "ACL SETUSER app off"), HasSubstr("--aclfile"));
}

TEST_F(ClusterUsers, NoCommandReachesAnotherDatabase) {
  set("app on >pw ~* &* +@all keyspace=o db=1,2");
  const std::size_t app = log_in(1, "app pw");
  const auto expect_denied = [&](const Lines& commands) {
    for (const std::string& command : commands) {
      EXPECT_THAT(say(app, command), HasSubstr("one of the databases")) << command;
    }
  };
  expect_denied({"GET k", "DBSIZE", "FLUSHDB", "WATCH k", "EVAL return 0", "OSTRAKA.SCAN PLAN 2"});
  EXPECT_EQ(pipeline(app, {"SELECT 17", "SET a 1", "SELECT 1", "SET k v", "COPY k k DB 2"}),
            (Lines{"OK", "OK", "OK", "OK", "1"}));
  expect_denied({"SELECT 0", "MOVE k 0", "COPY k k REPLACE DB 3", "SWAPDB 1 0", "SWAPDB 0 1",
                 "FLUSHALL", "MONITOR", "SYNC", "CLIENT TRACKING ON BCAST", "OSTRAKA.BACKUP x",
                 "OSTRAKA.ONCE id 1000 MOVE k 0", "EVAL \"redis.call('select',0)\" 0",
                 "EVAL \"redis.call('move','k',3)\" 0", "EVAL \"redis.call('flushall')\" 0"});
  EXPECT_EQ(say(app, "EVAL \"redis.call('select',2) return redis.call('get','k')\" 0"), "v");
}

TEST_F(ClusterUsers, AScanOrChangeStreamOfAnotherKeyspaceIsDenied) {
  ASSERT_THAT(post(1, "keyspace/alter", R"({"name":"o","changes_ms":60000})"), HasSubstr(" 200 "));
  set("app on >pw ~* +@all db=0");
  const std::size_t app = log_in(1, "app pw");
  EXPECT_THAT(say(app, "OSTRAKA.SCAN DATABASE o"), HasSubstr("one of the databases"));
  EXPECT_THAT(say(app, "XRANGE ostraka:changes:o - +"), HasSubstr("one of the databases"));
}

TEST_F(ClusterUsers, ATransactionIsCheckedAgainstTheDatabasesThatItSelects) {
  set("app on >pw ~* +@all db=1");
  const std::size_t app = log_in(1, "app pw");
  EXPECT_THAT(pipeline(app, {"MULTI", "SET k v", "SELECT 1", "EXEC"}).back(),
              StartsWith("-NOPERM"));
  EXPECT_EQ(pipeline(app, {"MULTI", "SELECT 1", "SET k v", "EXEC"}).back(), "OK OK");
  EXPECT_THAT(pipeline(app, {"MULTI", "SELECT 0", "GET k", "EXEC"}).back(),
              StartsWith("-EXECABORT"));
  set("app resetdbs");
  EXPECT_THAT(say(app, "GET k"), StartsWith("-NOPERM"));
}

}  // namespace
}  // namespace ostraka::node::testing
