// Pipelines, transactions and scripts in which one command fails for a transient reason.
#include "gateway/resp/testing/test_world.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class TransientSelect : public ::testing::Test {
 protected:
  TransientSelect() { world.router.is_new = true; }
  std::string keys_in_database_zero() { return world.connect()->command("DBSIZE"); }

  testing::World world;
  std::unique_ptr<testing::Client> client = world.connect();
};

TEST_F(TransientSelect, APipelineWritesNothingUntilASelectSucceeds) {
  EXPECT_THAT(client->ask("SELECT 99\r\nSET k v\r\n"),
              HasSubstr("\r\n-TRYAGAIN no database is selected"));
  world.router.is_new = false;
  EXPECT_THAT(client->command("SELECT 9999"), StartsWith("-ERR"));
  EXPECT_THAT(client->command("GET k"), StartsWith("-TRYAGAIN no database"));
  EXPECT_THAT(client->ask("MULTI\r\nSET k v\r\nEXEC\r\n"), HasSubstr("-TRYAGAIN no database"));
  EXPECT_EQ(client->command("PING"), "+PONG\r\n");
  EXPECT_EQ(keys_in_database_zero(), ":0\r\n");
  EXPECT_THAT(client->ask("MULTI\r\nSELECT 1\r\nSET k v\r\nEXEC\r\nGET k\r\n"),
              EndsWith("*2\r\n+OK\r\n+OK\r\n$1\r\nv\r\n"));
  EXPECT_THAT(client->ask("RESET\r\nGET k\r\n"), EndsWith("$-1\r\n"));
}

TEST_F(TransientSelect, ATransactionDoesNothing) {
  for (const std::string write : {"SET k v", "EVAL \"redis.call('SET', 'k', 'v')\" 0"}) {
    EXPECT_THAT(client->ask("RESET\r\nMULTI\r\nSET j v\r\nSELECT 99\r\n" + write + "\r\nEXEC\r\n"),
                HasSubstr("+QUEUED\r\n-TRYAGAIN this node has just started"));
    EXPECT_THAT(client->command("SET behind v"), StartsWith("-TRYAGAIN no database"));
  }
  EXPECT_EQ(keys_in_database_zero(), ":0\r\n");
}

TEST_F(TransientSelect, ATransactionThatReturnsLeavesTheDatabaseSelected) {
  EXPECT_THAT(client->ask("MULTI\r\nSELECT 99\r\nSET k v\r\nSELECT 0\r\nEXEC\r\n"),
              HasSubstr("-TRYAGAIN"));
  EXPECT_EQ(client->command("GET k"), "$-1\r\n");
}

TEST_F(TransientSelect, AScriptThatIgnoresTheErrorWritesNothing) {
  const std::vector<std::string> script{
      "EVAL", "redis.pcall('SELECT', 99) return redis.pcall('SET', 'k', 'v')", "0"};
  EXPECT_THAT(client->command(script), StartsWith("-TRYAGAIN no database"));
  EXPECT_EQ(client->command("DBSIZE"), ":0\r\n");
}

TEST_F(TransientSelect, ANodeThatStillReplaysItsLogDoesNotDenyTheDatabase) {
  world.router.is_new = false;
  world.info.catching_up = true;
  EXPECT_THAT(client->ask("SELECT 99\r\nSET k v\r\n"), StartsWith("-TRYAGAIN"));
  EXPECT_EQ(keys_in_database_zero(), ":0\r\n");
}

// The shards of a migrating database stop serving one by one, so a later read may still succeed.
TEST(MigratingDatabase, ReadsThatOvertookARetriedCommandAreRepeatedAfterIt) {
  testing::World world;
  const std::unique_ptr<testing::Client> client = world.connect();
  ASSERT_EQ(client->command("SET k 1"), "+OK\r\n");
  world.router.answer_later = true;
  bool refuses = false;
  world.router.before_call = [&refuses](const router::Call&) -> std::optional<base::Error> {
    return std::exchange(refuses, false)
               ? std::optional(base::Error{base::ErrorCode::database_moves, {}})
               : std::nullopt;
  };
  const auto with_first_refused = [&](const std::string& commands) {
    refuses = true;
    client->send(commands);
    world.run(base::Duration::milliseconds(200));
    return client->take();
  };
  EXPECT_EQ(with_first_refused("GET k\r\nGET k\r\n"), "$1\r\n1\r\n$1\r\n1\r\n");
  EXPECT_EQ(with_first_refused("INCR k\r\nGET k\r\n"), ":2\r\n$1\r\n2\r\n");
  EXPECT_THAT(with_first_refused("GET k\r\nINCR k\r\n"), StartsWith("-TRYAGAIN"));
}

}  // namespace
}  // namespace ostraka::gateway::resp
