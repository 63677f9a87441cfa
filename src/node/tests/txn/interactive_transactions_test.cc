// Tests interactive transactions (OSTRAKA.BEGIN) through Redis clients.
#include "node/tests/fixtures/redis_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr const char* kBegin = "OSTRAKA.BEGIN CONNECTION";
constexpr const char* kCommit = "OSTRAKA.COMMIT";
constexpr const char* kRollback = "OSTRAKA.ROLLBACK";
constexpr const char* kConflict = "-TRYAGAIN another transaction was in the way, try again";

auto has_failed(const std::string& kind) {
  return StartsWith("-" + kind + " the transaction has failed, and nothing of it is done: ");
}

using InteractiveTransactions = RedisWorldTest;

TEST_F(InteractiveTransactions, OwnWritesAreSeenAndOthersSeeThemAtTheCommit) {
  EXPECT_THAT(pipeline(0, {"SET a 1", "OSTRAKA.BEGIN CONNECTION serializable", "INCRBY a 2",
                           "RPUSH b x y", "LPOP b", "INCRBYFLOAT c 1.5", "INCRBYFLOAT c 1",
                           "INCR b", "SELECT 3", "SET home 7", "GET home", "BLPOP none 0"}),
              ElementsAre("OK", "OK", "3", "2", "x", "1.5", "2.5", StartsWith("-WRONGTYPE"), "OK",
                          "OK", "7", ""));
  const Lines look = {"SELECT 17", "MGET a c", "LRANGE b 0 -1", "SELECT 3", "GET home"};
  EXPECT_THAT(pipeline(1, look), ElementsAre("OK", "1", "", "OK", ""));
  EXPECT_THAT(pipeline(0, {kCommit, "GET home"}), ElementsAre("OK", "7"));
  EXPECT_THAT(pipeline(1, look), ElementsAre("OK", "3 2.5", "y", "OK", "7"));
  EXPECT_EQ(router_status().counters.transactions, 1U);
}

TEST_F(InteractiveTransactions, LostUpdateAndWriteSkewAreRefused) {
  for (const char* database : {"SELECT 0", "SELECT 17"}) {
    pipeline(0, {database, "MSET a 1 b 1"});
    say(1, database);
    for (const char* second_write : {"SET b 0", "SET a 5"}) {
      for (const std::size_t client : {0U, 1U}) {
        EXPECT_THAT(pipeline(client, {kBegin, "EXISTS a b"}), ElementsAre("OK", "2"));
      }
      EXPECT_EQ(say(0, second_write), "OK");
      EXPECT_THAT(pipeline(1, {"SET a 0", kCommit}), ElementsAre("OK", "OK"));
      EXPECT_THAT(say(0, kCommit), StartsWith(kConflict)) << database << second_write;
      EXPECT_EQ(say(0, "MGET a b"), "0 1");
    }
  }
  EXPECT_EQ(router_status().counters.conflicts, 4U);
}

TEST_F(InteractiveTransactions, ReadsCountOnlyAtTheCommit) {
  say(1, "MSET a 1 b 1");
  EXPECT_THAT(pipeline(0, {"OSTRAKA.BEGIN CONNECTION READONLY", "GET a"}), ElementsAre("OK", "1"));
  say(1, "MSET a 2 b 2");
  EXPECT_THAT(pipeline(0, {"GET b", kCommit}), ElementsAre("2", StartsWith(kConflict)));
  EXPECT_THAT(pipeline(0, {"OSTRAKA.BEGIN CONNECTION READONLY", "GET a", "GET b", kCommit}),
              ElementsAre("OK", "2", "2", "OK"));
}

TEST_F(InteractiveTransactions, NothingAfterAConflictIsExecuted) {
  pipeline(0, {kBegin, "GET a"});
  say(1, "SET a 1");
  EXPECT_THAT(pipeline(0, {"SELECT 0", "SELECT 17", "GET a", "SET b 1", "PING", kCommit, "GET b"}),
              ElementsAre("OK", "OK", StartsWith(kConflict), has_failed("TRYAGAIN"),
                          has_failed("TRYAGAIN"), has_failed("TRYAGAIN"), ""));
}

TEST_F(InteractiveTransactions, RollbackResetAndAClosedConnectionLeaveNothing) {
  EXPECT_THAT(pipeline(0, {"SET a 1", kBegin, "SET a 2", "SELECT 0", kRollback, "GET a"}),
              ElementsAre("OK", "OK", "OK", "OK", "OK", "1"));
  EXPECT_THAT(pipeline(0, {kBegin, "SET a 3", "RESET", kCommit, kRollback, "SELECT 17"}),
              ElementsAre("OK", "OK", "RESET", "-ERR OSTRAKA.COMMIT without OSTRAKA.BEGIN",
                          "-ERR OSTRAKA.ROLLBACK without OSTRAKA.BEGIN", "OK"));
  pipeline(0, {kBegin, "SET a 4"});
  EXPECT_GT(router_status().bytes_in_flight, 0U);
  clients_[0].close();
  EXPECT_TRUE(run_until([this] { return router_status().bytes_in_flight == 0; }));
  EXPECT_EQ(say(1, "GET a"), "1");
}

TEST_F(InteractiveTransactions, ItFailsAfterAMinuteAndGivesItsMemoryBack) {
  pipeline(0, {kBegin, "SET a " + std::string(10'000, 'x')});
  const auto is_given_back = [this] { return router_status().bytes_in_flight < 10'000; };
  EXPECT_FALSE(run_until(is_given_back, Duration::seconds(59)));
  EXPECT_TRUE(run_until(is_given_back, Duration::seconds(3)));
  EXPECT_THAT(
      pipeline(0, {"SET b 1", kCommit, "EXISTS a b"}),
      ElementsAre(AllOf(has_failed("ERR"), HasSubstr("open for 60 s")), has_failed("ERR"), "0"));
}

TEST_F(InteractiveTransactions, AnAbandonedHandleFailsAfterAMinuteAndIsForgottenAfterAnother) {
  const std::string id = say(0, "OSTRAKA.BEGIN HANDLE");
  ASSERT_EQ(say(1, "OSTRAKA.STEP " + id + " 1 SET a " + std::string(10'000, 'x')), "OK");
  const auto is_given_back = [this] { return router_status().bytes_in_flight < 10'000; };
  EXPECT_FALSE(run_until(is_given_back, Duration::seconds(59)));
  EXPECT_TRUE(run_until(is_given_back, Duration::seconds(3)));
  const std::string commit = "OSTRAKA.COMMIT " + id + " 2";
  EXPECT_THAT(say(1, commit), AllOf(has_failed("ERR"), HasSubstr("open for 60 s")));
  scheduler_.run_until(scheduler_.now() + Duration::seconds(62));
  EXPECT_THAT(pipeline(1, {commit, "EXISTS a"}), ElementsAre(StartsWith("-UNKNOWN"), "0"));
}

TEST_F(InteractiveTransactions, WhatIsRefusedFailsIt) {
  const auto expect_failed = [this](const char* begin, const std::string& line, const char* why) {
    EXPECT_THAT(pipeline(0, {begin, line, "SET a 1", kCommit, "EXISTS a"}),
                ElementsAre("OK", HasSubstr(why), has_failed("ERR"), has_failed("ERR"), "0"))
        << line;
  };
  for (const char* line :
       {kBegin, "MULTI", "EXEC", "WATCH a", "SCAN 0", "KEYS *", "DBSIZE", "RANDOMKEY", "FLUSHDB",
        "FLUSHALL", "SWAPDB 0 1", "SUBSCRIBE c", "SSUBSCRIBE c", "MONITOR", "CLIENT TRACKING ON",
        "CLIENT REPLY OFF", "FUNCTION FLUSH", "SCRIPT FLUSH", "SYNC"}) {
    expect_failed(kBegin, line, "is not allowed after OSTRAKA.BEGIN");
  }
  expect_failed(kBegin, "NONSENSE", "unknown command");
  expect_failed(kBegin, "GET", "wrong number of arguments");
  for (const char* line : {"SET b 1", "PUBLISH c m", "EVAL 'return 1' 0"}) {
    expect_failed("OSTRAKA.BEGIN CONNECTION READONLY", line, "the transaction is READONLY");
  }
  EXPECT_THAT(pipeline(0, {"MULTI", kBegin, "EXEC", "PING"}),
              ElementsAre("OK", HasSubstr("not allowed"), StartsWith("-EXECABORT"), "PONG"));
}

TEST_F(InteractiveTransactions, NothingAfterARefusedBeginIsExecuted) {
  const auto expect_refused = [this](std::size_t client, const std::string& line, const char* why) {
    EXPECT_THAT(pipeline(client, {line, "SET a 1", kRollback, "PING"}),
                ElementsAre(HasSubstr(why), has_failed("ERR"), "OK", "PONG"));
  };
  expect_refused(0, "OSTRAKA.BEGIN CONNECTION SNAPSHOT SERIALIZABLE", "goes with neither");
  expect_refused(0, "OSTRAKA.BEGIN CONNECTION SERIALIZABLE AT -5", "goes with neither");
  expect_refused(0, "OSTRAKA.BEGIN CONNECTION AT noon", "AT takes milliseconds since 1970");
  expect_refused(0, "OSTRAKA.BEGIN CONNECTION AT 2100-01-01T00:00Z", "has not come yet");
  expect_refused(0, "OSTRAKA.BEGIN CONNECTION AT", "syntax error");
  expect_refused(0, "OSTRAKA.BEGIN CONNECTION AT -5 AT -5", "syntax error");
  expect_refused(0, "OSTRAKA.BEGIN CONNECTION QUICKLY", "syntax error");

  Options options = member();
  options.redis_cluster = {{"sessions", "n3:9"}};
  clients_[2].close();
  machines_[2]->crash();
  start(2, std::move(options));
  ASSERT_TRUE(run_until([this] { return machines_[2]->ready; }));
  expect_refused(connect(2, ":9"), kBegin, "Redis Cluster");

  Options old;
  old.version_known = model::ClusterVersion(2);
  start(3, std::move(old));
  ASSERT_TRUE(run_until([this] { return machines_[3]->ready && replica(3)->leads(); }));
  const std::size_t client = connect(3);
  EXPECT_EQ(say(client, "SET b 1"), "OK");
  expect_refused(client, kBegin, "the cluster version is 3");
}

TEST_F(InteractiveTransactions, MessagesGoOutWithTheCommit) {
  say(1, "SUBSCRIBE c");
  const std::string script = "EVAL \"redis.call('PUBLISH', 'c', ARGV[1]) return 5\" 0 ";
  EXPECT_THAT(pipeline(0, {kBegin, "PUBLISH c never", script + "never", kRollback, kBegin,
                           "PUBLISH c second", script + "third"})
                  .back(),
              "5");
  say(connect(0), "PUBLISH c first");
  EXPECT_EQ(say(0, kCommit), "OK");
  EXPECT_THAT(answers(1, 4), ElementsAre("subscribe c 1", "message c first", "message c second",
                                         "message c third"));
}

TEST_F(InteractiveTransactions, ItsMessagesAreBounded) {
  Options options;
  options.redis.connection.transaction_bytes_max = 100;
  start(3, std::move(options));
  ASSERT_TRUE(run_until(
      [this] { return machines_[3]->ready && machines_[3]->node->router()->has_transactions(); }));
  const std::size_t client = connect(3);
  const std::string message(60, 'm');
  for (const char* publish : {"PUBLISH c ", "EVAL \"redis.pcall('PUBLISH', 'c', ARGV[1])\" 0 "}) {
    EXPECT_THAT(pipeline(client, {kBegin, "PUBLISH c " + message, publish + message, kCommit}),
                ElementsAre("OK", "0", StartsWith("-ERR"), HasSubstr("too many messages")));
  }
}

TEST_F(InteractiveTransactions, TheCommitWaitsForAPauseOfWrites) {
  pipeline(0, {kBegin, "SET a 1"});
  const std::size_t admin = connect(0);
  say(admin, "CLIENT PAUSE 10000 WRITE");
  send(0, {kCommit});
  EXPECT_FALSE(run_until([this] { return !clients_[0].answers().empty(); }, Duration::seconds(1)));
  say(admin, "CLIENT UNPAUSE");
  EXPECT_THAT(answers(0, 1), ElementsAre("OK"));
}

TEST_F(InteractiveTransactions, TheHeldCommitOfAHandleIsNoWriteInFlight) {
  const std::string id = say(0, "OSTRAKA.BEGIN HANDLE");
  ASSERT_EQ(say(0, "OSTRAKA.STEP " + id + " 1 SET a 1"), "OK");
  const std::size_t admin = connect(0);
  ASSERT_EQ(say(admin, "CLIENT PAUSE 10000 WRITE"), "OK");
  send(0, {"OSTRAKA.COMMIT " + id + " 2"});
  EXPECT_FALSE(
      run_until([this] { return !clients_[0].answers().empty(); }, Duration::milliseconds(300)));
  EXPECT_EQ(say(admin, "CLIENT PAUSE 20000 WRITE"), "OK");
  say(admin, "CLIENT UNPAUSE");
  EXPECT_THAT(answers(0, 1), ElementsAre("OK"));
}

TEST_F(InteractiveTransactions, ScriptsArePartOfIt) {
  const std::string load =
      "SCRIPT LOAD \"return redis.call('INCR', 'b' .. redis.call('GET', 'a'))\"";
  const std::string digest = pipeline(0, {kBegin, "SET a 7", load}).back();
  EXPECT_THAT(pipeline(0, {"EVALSHA " + digest + " 0", "GET b7", kRollback, "EXISTS a b7"}),
              ElementsAre("1", "1", "OK", "0"));
  EXPECT_THAT(pipeline(1, {kBegin, "SET a 8", "EVALSHA " + digest + " 0", kCommit, "GET b8"}),
              ElementsAre("OK", "OK", "1", "OK", "1"));
}

TEST_F(InteractiveTransactions, AClientCachesNothingThatItReadsInside) {
  clients_[0].send(
      "HELLO 3\r\nCLIENT TRACKING ON\r\nSELECT 0\r\nOSTRAKA.BEGIN CONNECTION\r\nSET a 1\r\nGET a");
  EXPECT_TRUE(run_until([this] {
    return clients_[0].received().ends_with(
        "$1\r\n1\r\n>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\na\r\n");
  })) << clients_[0].received();
}

}  // namespace
}  // namespace ostraka::node::testing
