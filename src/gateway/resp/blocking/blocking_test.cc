// Blocking commands: replies, wakeup order, unblocking, and no lost elements on a disconnect.
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::resp::testing {
namespace {

using base::Duration;

constexpr const char* kNothing = "*-1\r\n";

class Blocking : public ::testing::Test {
 protected:
  // Sends a command and expects no reply yet.
  void block(Client& client, const std::string& args) {
    EXPECT_EQ(client.command(args), "") << args;
  }
  std::string later(Client& client) {
    world_.settle();
    return client.take();
  }

  World world_;
  std::unique_ptr<Client> client_ = world_.connect();
  std::unique_ptr<Client> other_ = world_.connect();
  std::unique_ptr<Client> third_ = world_.connect();
};

TEST_F(Blocking, WhatIsThereIsTakenAtOnce) {
  client_->command("RPUSH l 1 2 3 4 5 6");
  EXPECT_EQ(client_->command("BLPOP none l 0"), "*2\r\n$1\r\nl\r\n$1\r\n1\r\n");
  EXPECT_EQ(client_->command("BRPOP l 0"), "*2\r\n$1\r\nl\r\n$1\r\n6\r\n");
  EXPECT_EQ(client_->command("BLMOVE l m RIGHT LEFT 0"), "$1\r\n5\r\n");
  EXPECT_EQ(client_->command("BRPOPLPUSH l m 0"), "$1\r\n4\r\n");
  EXPECT_EQ(client_->command("BLMPOP 0 2 none l LEFT COUNT 5"),
            "*2\r\n$1\r\nl\r\n*2\r\n$1\r\n2\r\n$1\r\n3\r\n");
  client_->command("ZADD z 1.5 a 2 b 3 c");
  EXPECT_EQ(client_->command("BZPOPMIN none z 0"), "*3\r\n$1\r\nz\r\n$1\r\na\r\n$3\r\n1.5\r\n");
  EXPECT_EQ(client_->command("BZPOPMAX z 0"), "*3\r\n$1\r\nz\r\n$1\r\nc\r\n$1\r\n3\r\n");
  EXPECT_EQ(client_->command("BZMPOP 0 1 z MIN"),
            "*2\r\n$1\r\nz\r\n*1\r\n*2\r\n$1\r\nb\r\n$1\r\n2\r\n");
}

TEST_F(Blocking, APushServesWhoWaitsLongest) {
  block(*client_, "BLPOP l m 0");
  block(*other_, "BRPOP l 0");
  EXPECT_EQ(third_->command("RPUSH l a"), ":1\r\n");
  EXPECT_EQ(later(*client_), "*2\r\n$1\r\nl\r\n$1\r\na\r\n");
  EXPECT_EQ(later(*other_), "");
  third_->command("RPUSH l b c");
  EXPECT_EQ(later(*other_), "*2\r\n$1\r\nl\r\n$1\r\nc\r\n");
  EXPECT_EQ(third_->command("LRANGE l 0 -1"), "*1\r\n$1\r\nb\r\n");
  EXPECT_EQ(world_.router.waiters(), 0U);
}

TEST_F(Blocking, EveryWriteThatBringsElementsWakes) {
  const std::vector<std::vector<std::string>> ways = {
      {"RPUSH from x", "RENAME from l"},
      {"RPUSH from x", "COPY from l", "DEL from"},
      {"RPUSH from x", "LMOVE from l LEFT LEFT"},
      {"MULTI", "SET l string", "DEL l", "RPUSH l x", "EXEC"},
  };
  for (const std::vector<std::string>& way : ways) {
    block(*client_, "BLPOP l 0");
    for (const std::string& command : way) {
      third_->command(command);
    }
    EXPECT_EQ(later(*client_), "*2\r\n$1\r\nl\r\n$1\r\nx\r\n") << way.back();
  }
  block(*client_, "BZPOPMIN z 0");
  third_->command("RPUSH z x");
  EXPECT_EQ(later(*client_), "");
  third_->command("DEL z");
  third_->command("ZADD s 1 m");
  third_->command("ZUNIONSTORE z 1 s");
  EXPECT_EQ(later(*client_), "*3\r\n$1\r\nz\r\n$1\r\nm\r\n$1\r\n1\r\n");
}

TEST_F(Blocking, WhatOneMovesWakesTheNext) {
  block(*client_, "BLMOVE a b LEFT RIGHT 0");
  block(*other_, "BLMOVE b c LEFT RIGHT 0");
  block(*third_, "BLPOP c 0");
  world_.connect()->command("RPUSH a x");
  EXPECT_EQ(later(*client_), "$1\r\nx\r\n");
  EXPECT_EQ(later(*other_), "$1\r\nx\r\n");
  EXPECT_EQ(later(*third_), "*2\r\n$1\r\nc\r\n$1\r\nx\r\n");
}

TEST_F(Blocking, ATimeoutAnswersNothingAtItsTime) {
  for (const char* command :
       {"BLPOP l 0.2", "BLMOVE l m LEFT LEFT 0.2", "BLMPOP 0.2 1 l LEFT", "BZPOPMIN z 0.2"}) {
    block(*client_, command);
    world_.run(Duration::milliseconds(120));
    EXPECT_EQ(client_->take(), "") << command;
    world_.run(Duration::milliseconds(60));
    EXPECT_EQ(client_->take(), kNothing) << command;
  }
  EXPECT_EQ(world_.router.waiters(), 0U);
  third_->command("RPUSH l x");
  EXPECT_EQ(third_->command("LLEN l"), ":1\r\n");
}

TEST_F(Blocking, MistakesAreNamedAsRedisNamesThem) {
  EXPECT_EQ(client_->command("BLPOP l x"), "-ERR timeout is not a float or out of range\r\n");
  EXPECT_EQ(client_->command("BLPOP l -1"), "-ERR timeout is negative\r\n");
  EXPECT_EQ(client_->command("BLPOP l 1e400"), "-ERR timeout is negative\r\n");
  EXPECT_EQ(client_->command("BLMOVE a b X LEFT x"), "-ERR syntax error\r\n");
  EXPECT_EQ(client_->command("BLMPOP x 0 a LEFT"), "-ERR numkeys should be greater than 0\r\n");
  client_->command("SET s v");
  const std::string wrong =
      "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n";
  EXPECT_EQ(client_->command("BLPOP none s 0"), wrong);
  EXPECT_EQ(client_->command("BZPOPMAX s 0"), wrong);
  client_->command("RPUSH l x");
  EXPECT_EQ(client_->command("BLMOVE l s LEFT LEFT 0"), wrong);
  world_.router.hold = true;  // until the timeout has passed
  EXPECT_EQ(client_->command("BLMOVE l s LEFT LEFT 0.001"), "");
  world_.router.release();
  EXPECT_EQ(later(*client_), wrong);
  EXPECT_EQ(client_->command("LLEN l"), ":1\r\n");
}

TEST_F(Blocking, AKeyThatBecomesAnotherTypeIsWaitedForOn) {
  block(*client_, "BLPOP s l 0");
  third_->command("SET s v");
  EXPECT_EQ(later(*client_), "");
  third_->command("RPUSH l x");
  EXPECT_EQ(later(*client_), "*2\r\n$1\r\nl\r\n$1\r\nx\r\n");
}

TEST_F(Blocking, InsideMultiNobodyWaits) {
  client_->command("MULTI");
  for (const char* command :
       {"BLPOP l 0", "BLMOVE l m LEFT LEFT 0", "BLMPOP 0 1 l LEFT", "BZPOPMIN z 0", "BLPOP l x"}) {
    EXPECT_EQ(client_->command(command), "+QUEUED\r\n");
  }
  EXPECT_EQ(client_->command("EXEC"),
            "*5\r\n*-1\r\n$-1\r\n*-1\r\n*-1\r\n-ERR timeout is not a float or out of range\r\n");
}

TEST_F(Blocking, LaterPipelinedCommandsWait) {
  client_->send(encode({"RPUSH", "a", "1"}) + encode({"BLPOP", "l", "0"}) + encode({"LLEN", "a"}));
  world_.settle();
  EXPECT_EQ(client_->take(), ":1\r\n");
  client_->send(encode({"PING"}));
  third_->command("RPUSH a 2");
  third_->command("RPUSH l x");
  EXPECT_EQ(later(*client_), "*2\r\n$1\r\nl\r\n$1\r\nx\r\n:2\r\n+PONG\r\n");
}

TEST_F(Blocking, TheConnectionContinuesAfterARequestInTwoPartsThatIsAnsweredAtOnce) {
  third_->command("XADD s 1-1 f v");
  EXPECT_EQ(client_->ask("XREAD BLOCK 0 STR"), "");
  EXPECT_TRUE(client_->ask("EAMS s 0\r\n").contains("1-1"));
  EXPECT_EQ(client_->command("PING"), "+PONG\r\n");
}

TEST_F(Blocking, AClientThatGoesTakesNothingAlong) {
  block(*client_, "BLPOP l 0");
  block(*other_, "BLPOP l 0");
  client_->close();
  world_.settle();
  EXPECT_EQ(world_.router.waiters(), 1U);
  third_->command("RPUSH l x");
  EXPECT_EQ(later(*other_), "*2\r\n$1\r\nl\r\n$1\r\nx\r\n");
}

// The client disconnects while the pop is in flight.
TEST_F(Blocking, WhatWasTakenForAClientThatHasGoneIsPutBackAtItsPlace) {
  struct Case {
    const char* fill;
    const char* command;
    const char* look;
  };
  for (const Case& each :
       {Case{"RPUSH k a b c", "BLPOP k 0", "LRANGE k 0 -1"},
        Case{"RPUSH k a b c", "BLMPOP 0 1 k RIGHT COUNT 2", "LRANGE k 0 -1"},
        Case{"ZADD k 1 a 2 b 3 c", "BZMPOP 0 1 k MAX COUNT 2", "ZRANGE k 0 -1 WITHSCORES"}}) {
    auto gone = world_.connect();
    third_->command(each.fill);
    const std::string before = third_->command(each.look);
    world_.router.hold = true;
    gone->command(each.command);
    gone->close();
    world_.settle();
    world_.router.release();
    EXPECT_EQ(third_->command(each.look), before) << each.command;
    third_->command("DEL k");
  }
}

TEST_F(Blocking, ATimeoutThatFindsAnElementOnItsWayGivesIt) {
  third_->command("RPUSH l x");
  world_.router.hold = true;
  block(*client_, "BLPOP l 0.01");
  world_.run(Duration::seconds(1));
  EXPECT_EQ(client_->take(), "");
  world_.router.release();
  EXPECT_EQ(later(*client_), "*2\r\n$1\r\nl\r\n$1\r\nx\r\n");
}

TEST_F(Blocking, ATimeoutShorterThanTheRoundTripToTheLeaderHidesNoElementAndNoError) {
  third_->command("RPUSH l a b c");
  third_->command("ZADD z 1 m");
  third_->command("SET s v");
  world_.router.loses_wakeups = true;
  const auto reply_to = [this](const char* command) {
    std::string reply = client_->command(command);
    world_.run(Duration::milliseconds(10));
    return reply + client_->take();
  };
  EXPECT_EQ(reply_to("BLPOP none l s 0.001"), "*2\r\n$1\r\nl\r\n$1\r\na\r\n");
  EXPECT_EQ(reply_to("BLMOVE l m LEFT LEFT 0.001"), "$1\r\nb\r\n");
  EXPECT_EQ(reply_to("BZPOPMIN z 0.001"), "*3\r\n$1\r\nz\r\n$1\r\nm\r\n$1\r\n1\r\n");
  EXPECT_TRUE(reply_to("BLPOP none s l 0.001").starts_with("-WRONGTYPE"));
  EXPECT_TRUE(reply_to("BLMOVE s m LEFT LEFT 0.001").starts_with("-WRONGTYPE"));
  const std::uint64_t writes = world_.router.writes;
  EXPECT_EQ(reply_to("BLPOP none 0.001"), kNothing);
  EXPECT_EQ(world_.router.writes, writes) << "polling an empty list writes nothing to the log";
}

TEST_F(Blocking, ATimeoutThatNoLeaderConfirmsIsADefiniteError) {
  for (const auto code : {base::ErrorCode::no_leader, base::ErrorCode::deadline_exceeded}) {
    world_.router.before_call = [code](const router::Call&) {
      return std::optional(base::Error{code, {}});
    };
    for (const char* command : {"BLPOP l 0.5", "BZMPOP 2 1 z MIN", "BLMOVE l m LEFT LEFT 1"}) {
      block(*client_, command);
      world_.run(Duration::seconds(8));
      const std::string reply = client_->take();
      EXPECT_TRUE(reply.starts_with("-") && !reply.starts_with("-UNKNOWN")) << command << reply;
    }
  }
}

TEST_F(Blocking, ALongPauseLeavesAPeekAllOfItsTime) {
  world_.router.loses_wakeups = true;
  block(*client_, "BLPOP l 1");
  third_->command("RPUSH l a");
  ASSERT_EQ(third_->command("CLIENT PAUSE 9000 WRITE"), "+OK\r\n");
  world_.run(Duration::seconds(8));
  world_.router.before_call = [](const router::Call& call) {
    const bool has_time = call.deadline > call.began + Duration::seconds(1);
    return has_time ? std::nullopt
                    : std::optional(base::Error{base::ErrorCode::deadline_exceeded, {}});
  };
  world_.run(Duration::seconds(2));
  EXPECT_EQ(client_->take(), "*2\r\n$1\r\nl\r\n$1\r\na\r\n");
}

TEST_F(Blocking, ALostWakeupHidesNoElement) {
  world_.router.loses_wakeups = true;
  block(*client_, "BLPOP s l 2");
  block(*other_, "XREAD BLOCK 2000 STREAMS x $");
  for (const char* write : {"SET s v", "RPUSH l a", "XADD x 1-1 f v"}) {
    third_->command(write);
  }
  world_.run(Duration::seconds(3));
  EXPECT_EQ(client_->take(), "*2\r\n$1\r\nl\r\n$1\r\na\r\n");
  EXPECT_TRUE(other_->take().contains("1-1"));
}

TEST_F(Blocking, ATimeoutLongOverWithoutAnOutcomeSaysSoAndLosesNothing) {
  third_->command("RPUSH l x");
  world_.router.hold = true;
  block(*client_, "BLPOP l 0.01");
  world_.run(Duration::seconds(6));
  EXPECT_TRUE(client_->take().starts_with("-UNKNOWN"));
  world_.router.release();
  world_.settle();
  EXPECT_EQ(third_->command("LRANGE l 0 -1"), "*1\r\n$1\r\nx\r\n");
}

TEST_F(Blocking, TransientErrorsAreRetried) {
  third_->command("RPUSH l x");
  int refusals = 0;
  world_.router.before_call = [&refusals](const router::Call&) {
    return refusals++ < 3 ? std::optional(base::Error{base::ErrorCode::no_leader, {}})
                          : std::nullopt;
  };
  client_->command("BLPOP l 0");
  world_.run(Duration::milliseconds(300));
  EXPECT_EQ(client_->take(), "*2\r\n$1\r\nl\r\n$1\r\nx\r\n");
  EXPECT_EQ(refusals, 4);
}

TEST_F(Blocking, AnotherClientEndsTheWaiting) {
  const std::string id = client_->command("CLIENT ID").substr(1);
  const std::string number = id.substr(0, id.find('\r'));
  EXPECT_EQ(third_->command("CLIENT UNBLOCK " + number), ":0\r\n");
  block(*client_, "BLPOP l 0");
  EXPECT_NE(third_->command("INFO clients").find("blocked_clients:1"), std::string::npos);
  EXPECT_NE(third_->command("CLIENT LIST ID " + number).find("flags=b "), std::string::npos);
  EXPECT_EQ(third_->command("CLIENT UNBLOCK " + number), ":1\r\n");
  EXPECT_EQ(later(*client_), kNothing);
  block(*client_, "BLPOP l 0");
  EXPECT_EQ(third_->command("CLIENT UNBLOCK " + number + " ERROR"), ":1\r\n");
  EXPECT_EQ(later(*client_), "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n");
  EXPECT_EQ(third_->command("CLIENT UNBLOCK " + number + " x"),
            "-ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR\r\n");
  EXPECT_NE(third_->command("INFO clients").find("blocked_clients:0"), std::string::npos);
}

TEST_F(Blocking, AKeyspaceInShardsHasWaitersToo) {
  client_->command("SELECT 18");
  third_->command("SELECT 18");
  block(*client_, "BLPOP {q}1 {q}2 0");
  third_->command("RPUSH {q}2 x");
  EXPECT_EQ(later(*client_), "*2\r\n$4\r\n{q}2\r\n$1\r\nx\r\n");
  EXPECT_TRUE(client_->command("BLPOP a b 0").starts_with("-CROSSSLOT"));
}

TEST_F(Blocking, ANodeThatStopsLetsItsWaitersGo) {
  block(*client_, "BLPOP l 0");
  bool drained = false;
  world_.server().drain(world_.executor.now() + Duration::seconds(5),
                        [&drained] { drained = true; });
  world_.run(Duration::milliseconds(300));
  EXPECT_TRUE(client_->is_closed());
  EXPECT_EQ(client_->take(), "");
  EXPECT_TRUE(drained);
}

}  // namespace
}  // namespace ostraka::gateway::resp::testing
