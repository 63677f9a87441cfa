// Tests OSTRAKA.ONCE. Keys that start with a, b, c and d are in different shards.
#include "node/tests/fixtures/redis_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

using IdempotencyKeys = RedisWorldTest;

TEST_F(IdempotencyKeys, ARetryAtAnyNodeGetsTheFirstReply) {
  for (const std::string database : {"17", "0"}) {
    for (const auto& [command, reply] :
         {std::pair{"a1 60 INCR a", "1"},
          {"b1 60 INCRBY a 5", "6"},
          {"c1 60 RPUSH d x y", "2"},
          {"c2 60 LMOVE d b LEFT LEFT", "x"},
          {"c3 60 LPOP absent", ""},
          {R"!(c4 60 EVAL "return redis.call('incr', KEYS[1])" 1 a)!", "7"}}) {
      for (std::size_t client = 0; client < 3; ++client) {
        ASSERT_EQ(say(client, "SELECT " + database), "OK");
        EXPECT_EQ(say(client, std::string("OSTRAKA.ONCE ") + command), reply) << command;
      }
    }
    EXPECT_EQ(pipeline(0, {"GET a", "LRANGE d 0 -1", "LRANGE b 0 -1"}), (Lines{"7", "y", "x"}));
  }
}

TEST_F(IdempotencyKeys, ConcurrentAndPipelinedRetriesApplyOnce) {
  const Lines lines{"OSTRAKA.ONCE a1 60 INCR d", "OSTRAKA.ONCE a1 60 INCR d",
                    "OSTRAKA.ONCE d1 60 INCR d"};
  for (std::size_t client = 0; client < 3; ++client) {
    send(client, lines);
  }
  for (std::size_t client = 0; client < 3; ++client) {
    EXPECT_EQ(answers(client, 3), (Lines{"1", "1", "2"}));
  }
  EXPECT_EQ(say(0, "GET d"), "2");
}

TEST_F(IdempotencyKeys, ARetryAfterALostReplyAppliesOnceWheneverTheNodeDies) {
  std::size_t client = 2;
  for (std::int64_t i = 1; i <= 8; ++i) {
    const std::string line = "OSTRAKA.ONCE a" + std::to_string(i) + " 600 INCR d1";
    send(client, {line});
    scheduler_.run_until(scheduler_.now() + Duration::microseconds(i * i * 300));
    clients_[client].close();
    client = restart_third(member());
    ASSERT_TRUE(run_until([&] { return say(0, line) == std::to_string(i); })) << say(0, "GET d1");
  }
  EXPECT_EQ(say(1, "GET d1"), "8");
}

TEST_F(IdempotencyKeys, TheKeyExpiresAndALongReplyIsNotKept) {
  EXPECT_EQ(say(0, "OSTRAKA.ONCE a1 1 INCR a"), "1");
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(1100));
  EXPECT_EQ(say(0, "OSTRAKA.ONCE a1 1 INCR a"), "2");

  ASSERT_EQ(say(0, "SETRANGE b 70000 x"), "70001");
  EXPECT_EQ(say(0, "OSTRAKA.ONCE a2 60 GETDEL b").size(), 70'001U);
  EXPECT_THAT(say(0, "OSTRAKA.ONCE a2 60 GETDEL b"), StartsWith("-APPLIED"));
}

TEST_F(IdempotencyKeys, MisuseIsRefusedAndChangesNothing) {
  ASSERT_EQ(pipeline(0, {"OSTRAKA.ONCE a1 60 INCR d", "SET text v", "RPUSH list v"}),
            (Lines{"1", "OK", "1"}));
  for (const auto& [command, error] : {std::pair{"a1 60 DECR d", "another command"},
                                       {"text 60 INCR d", "other data"},
                                       {"list 60 INCR d", "other data"},
                                       {"d 60 INCR d", "must not be a key of the command"},
                                       {"a2 0 INCR d", "1 to 2592000 seconds"},
                                       {"a2 60 GET d", "not 'get'"},
                                       {"a2 60 BLPOP list 0", "not 'blpop'"},
                                       {"a2 60 FLUSHDB", "not 'flushdb'"},
                                       {"a2 60 INCR", "wrong number"},
                                       {"a2 60 OSTRAKA.ONCE a3 60 INCR d", "not 'ostraka.once'"}}) {
    EXPECT_THAT(say(0, std::string("OSTRAKA.ONCE ") + command), HasSubstr(error));
  }
  EXPECT_THAT(pipeline(0, {"MULTI", "OSTRAKA.ONCE a2 60 INCR d", "EXEC"})[1],
              HasSubstr("not allowed"));
  EXPECT_EQ(say(0, "MGET d text a2"), "1 v");
}

TEST_F(IdempotencyKeys, TheUserNeedsThePermissionsOfTheCommandThatRuns) {
  ASSERT_TRUE(
      machines_[0]
          ->node
          ->load_users("user default on nopass ~* &* +@all\nuser app on nopass ~a* +@all -del\n")
          .has_value());
  ASSERT_EQ(say(0, "AUTH app x"), "OK");
  EXPECT_THAT(say(0, "OSTRAKA.ONCE a1 60 DEL a"), StartsWith("-NOPERM"));
  EXPECT_THAT(say(0, "OSTRAKA.ONCE a1 60 INCR d"), StartsWith("-NOPERM"));
  EXPECT_THAT(say(0, "OSTRAKA.ONCE d1 60 INCR a"), StartsWith("-NOPERM"));
  EXPECT_THAT(say(0, R"!(OSTRAKA.ONCE a2 60 EVAL "return redis.call('del', 'a')" 0)!"),
              HasSubstr("can't run this command"));
  EXPECT_EQ(say(0, "OSTRAKA.ONCE a1 60 INCR a"), "1");
}

}  // namespace
}  // namespace ostraka::node::testing
