#include "codec/standby/link_reply.h"
#include "gateway/resp/testing/test_world.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using ::testing::StartsWith;

class StandbyCommand : public ::testing::Test {
 protected:
  Options with_handler() {
    Options options;
    options.connection.output_bytes_max = std::size_t{8} << 20;
    options.standby = [this](const std::string& request, OnStandbyReply on_reply) {
      request == "later" ? waiting_.push_back(std::move(on_reply)) : on_reply("re: " + request);
    };
    return options;
  }

  std::vector<OnStandbyReply> waiting_;
  Options options_ = with_handler();
  testing::World world_{options_};
};

TEST_F(StandbyCommand, RepliesInOrderWithBytesOrWithTheCodeOfAnError) {
  const auto client = world_.connect();
  EXPECT_EQ(client->ask("OSTRAKA.STANDBY a\r\nOSTRAKA.STANDBY later\r\nPING\r\n"),
            "$5\r\nre: a\r\n");
  waiting_.at(0)(base::fail(base::ErrorCode::cursor_too_old, "two\r\nlines"));
  world_.settle();
  EXPECT_EQ(client->take(), "-STANDBY 25 two  lines\r\n+PONG\r\n");
  EXPECT_EQ(client->command("SLOWLOG LEN"), ":0\r\n");
}

TEST_F(StandbyCommand, NeedsAllKeysAndTheCommand) {
  ASSERT_TRUE(options_.users->load(
      "user some on nopass ~a* +@all\nuser reader on nopass %R~* +@all\n"
      "user app on nopass ~* +@all -@dangerous\nuser standby on nopass ~* +ostraka.standby"));
  for (const std::string user : {"some", "reader", "app", "standby"}) {
    EXPECT_THAT(world_.connect()->ask("AUTH " + user + " x\r\nOSTRAKA.STANDBY a\r\n"),
                StartsWith(user == "standby" ? "+OK\r\n$5" : "+OK\r\n-NOPERM"));
  }
}

TEST_F(StandbyCommand, NeedsItsClusterVersion) {
  world_.info.version = model::ClusterVersion(4);
  EXPECT_THAT(world_.connect()->command("OSTRAKA.STANDBY a"),
              StartsWith("-STANDBY 5 replication to another cluster requires cluster version 5"));
}

TEST_F(StandbyCommand, IsNoPartOfATransactionOrScript) {
  EXPECT_THAT(world_.connect()->ask("MULTI\r\nOSTRAKA.STANDBY a\r\n"), StartsWith("+OK\r\n-ERR"));
  EXPECT_THAT(world_.connect()->command("EVAL return(redis.call('OSTRAKA.STANDBY','a')) 0"),
              ::testing::HasSubstr("not allowed from script"));
}

TEST_F(StandbyCommand, WorksWhileClientsArePausedOrRefused) {
  world_.router.before_call = [](const router::Call& /*call*/) {
    return base::Error{base::ErrorCode::loading, {}};
  };
  ASSERT_EQ(world_.connect()->command("CLIENT PAUSE 100000 ALL"), "+OK\r\n");
  EXPECT_EQ(world_.connect()->ask("AUTH default x\r\nOSTRAKA.STANDBY a\r\nPING\r\n"),
            "+OK\r\n$5\r\nre: a\r\n");
}

TEST_F(StandbyCommand, TheReplyMayOutliveTheClientAndTheServer) {
  const auto killed = world_.connect();
  const auto gone = world_.connect();
  const auto left = world_.connect();
  const std::string id = killed->command("CLIENT ID");
  for (testing::Client* client : {killed.get(), gone.get(), left.get()}) {
    ASSERT_EQ(client->command("OSTRAKA.STANDBY later"), "");
  }
  ASSERT_EQ(world_.connect()->command("CLIENT KILL ID " + id.substr(1, id.size() - 3)), ":1\r\n");
  gone->close();
  world_.settle();
  waiting_.at(0)("late");
  waiting_.at(1)("late");
  world_.settle();
  EXPECT_EQ(world_.server().statistics().commands_in_flight, 1U);
  world_.servers.clear();
  waiting_.at(2)("late");
  world_.settle();
  EXPECT_TRUE(left->is_closed());
}

TEST_F(StandbyCommand, GivesUpOnASilentHandler) {
  const auto client = world_.connect();
  ASSERT_EQ(client->command("OSTRAKA.STANDBY later"), "");
  world_.run(base::Duration::seconds(601));
  waiting_.at(0)("late");
  EXPECT_EQ(client->command("PING"), "-STANDBY 15 the node did not answer\r\n+PONG\r\n");
}

TEST_F(StandbyCommand, StreamsAReplyAboveTheOutputLimit) {
  const auto client = world_.connect();
  ASSERT_EQ(client->command("OSTRAKA.STANDBY later"), "");
  const std::string reply = std::string(codec::kStreamedLinkReplyAboveBytes, 'v') + "end";
  waiting_.at(0)(reply);
  world_.run(base::Duration::seconds(5));
  EXPECT_TRUE(client->take() == "$" + std::to_string(reply.size()) + "\r\n" + reply + "\r\n");
  EXPECT_TRUE(client->is_closed());
}

}  // namespace
}  // namespace ostraka::gateway::resp
