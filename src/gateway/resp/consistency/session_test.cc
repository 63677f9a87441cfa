// The gateway's part of OSTRAKA.SESSION and OSTRAKA.LAST. Tests with lagging replicas are in
// node/tests/redis/client_sessions_test.cc.
#include "gateway/resp/consistency/session_token.h"
#include "gateway/resp/testing/test_world.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>
#include <string>
#include <vector>

namespace ostraka::gateway::resp::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::StartsWith;

SessionToken token_in_reply(const std::string& reply) {
  const std::vector<std::string> strings = strings_of(reply);
  const auto token = decode_token(strings.empty() ? "" : strings.back());
  EXPECT_TRUE(token.has_value()) << reply;
  return token.value_or(SessionToken());
}

router::ReplicaProgress some_replica_progress() {
  return {.shard = model::ShardId(7), .term = model::Term(2), .index = model::LogIndex(300)};
}

TEST(SessionToken, FitsIntoACookieAndNoticesDamage) {
  constexpr std::uint64_t kMost = std::numeric_limits<std::uint64_t>::max();
  const SessionToken token{.cluster = 1,
                           .process = kMost,
                           .seen_by = base::Instant::from_nanoseconds(-3),
                           .last_read = {.shard = model::ShardId(kMost),
                                         .term = model::Term(kMost),
                                         .index = model::LogIndex(kMost)},
                           .wrote_at = base::WallTime::from_milliseconds(4)};
  const std::string text = encode_token(token);
  EXPECT_THAT(text, ::testing::MatchesRegex("[A-Za-z0-9_-]{90}"));
  EXPECT_TRUE(decode_token(text).value_or(SessionToken()) == token);
  for (std::size_t at = 0; at < text.size(); ++at) {
    std::string changed = text;
    changed[at] = changed[at] == 'A' ? 'B' : 'A';
    EXPECT_FALSE(decode_token(changed).has_value()) << at;
    EXPECT_FALSE(decode_token(text.substr(0, at)).has_value()) << at;
  }
}

TEST(SessionCommand, OfATokenOnlyThatCountsWhichIsOfThisClusterAndThisProcess) {
  World world;
  const auto client = world.connect();
  SessionToken given = token_in_reply(client->command("OSTRAKA.SESSION GET"));
  given.last_read = some_replica_progress();
  const auto taken = [&client](const SessionToken& token) {
    EXPECT_EQ(client->command("OSTRAKA.SESSION SET " + encode_token(token)), "+OK\r\n");
    return token_in_reply(client->command("OSTRAKA.SESSION GET"));
  };
  EXPECT_TRUE(taken(given) == given);

  SessionToken other = given;
  ++other.process;
  EXPECT_TRUE(taken(other).last_read == given.last_read);
  EXPECT_TRUE(taken(other).seen_by > given.seen_by);
  other = given;
  ++other.cluster;
  EXPECT_TRUE(taken(other).last_read.shard.is_none());
  EXPECT_TRUE(taken(other).seen_by > given.seen_by);
  other = given;
  other.seen_by = base::Instant::never();
  const base::Instant clamped = taken(other).seen_by;
  EXPECT_TRUE(clamped <= world.executor.now());

  static_cast<void>(taken(given));
  EXPECT_THAT(client->command("OSTRAKA.SESSION SET cookie"), StartsWith("-ERR this is no token"));
  EXPECT_TRUE(token_in_reply(client->command("OSTRAKA.SESSION GET")).last_read.shard.is_none());
  EXPECT_EQ(client->command("OSTRAKA.SESSION SET ''"), "+OK\r\n");
}

TEST(SessionCommand, WhatIsDoneTakesTheSessionFurther) {
  World world;
  const auto client = world.connect();
  SessionToken given = token_in_reply(client->command("OSTRAKA.SESSION GET"));
  given.last_read = some_replica_progress();
  const auto is_kept_by = [&](const std::string& command) {
    client->command("OSTRAKA.SESSION SET " + encode_token(given));
    client->command(command);
    return token_in_reply(client->command("OSTRAKA.SESSION GET")) == given;
  };
  EXPECT_TRUE(is_kept_by("PING"));
  for (const char* command :
       {"RPUSH l a b", "GET k", "BLPOP l 1", "BLPOP none 0.01", "INCRBYFLOAT f 1", "DBSIZE"}) {
    EXPECT_FALSE(is_kept_by(command)) << command;
  }
  base::ErrorCode failure = base::ErrorCode::no_leader;
  world.router.before_call = [&failure](const router::Call&) { return base::Error{failure, {}}; };
  EXPECT_TRUE(is_kept_by("SET k v"));
  failure = base::ErrorCode::unknown_outcome;
  EXPECT_FALSE(is_kept_by("SET k v"));
}

TEST(SessionCommand, NothingPassesItInAPipeline) {
  World world;
  const auto client = world.connect();
  world.router.hold = true;
  EXPECT_EQ(client->ask("SET a 1\r\nOSTRAKA.SESSION GET\r\nSET b 2\r\n"), "");
  EXPECT_EQ(world.router.writes, 1U);
  const base::Instant released = world.executor.now();
  world.router.release();
  world.settle();
  EXPECT_EQ(world.router.writes, 2U);
  EXPECT_TRUE(token_in_reply(client->take()).seen_by >= released);
}

TEST(SessionCommand, ItOutlastsReadonlyAndEndsWithEndOrReset) {
  World world;
  const auto client = world.connect();
  const auto reads_in_session = [&](const std::string& command) {
    client->command(command);
    client->command("GET k");
    return world.router.read_consistency.back().mark != nullptr;
  };
  EXPECT_FALSE(reads_in_session("OSTRAKA.SESSION BY WINDOW 0"));
  EXPECT_TRUE(reads_in_session("OSTRAKA.SESSION BY WINDOW 100"));
  for (const char* command : {"READONLY", "READONLY ANY", "READWRITE"}) {
    EXPECT_TRUE(reads_in_session(command)) << command;
  }
  EXPECT_FALSE(reads_in_session("OSTRAKA.SESSION END"));
  EXPECT_TRUE(reads_in_session("OSTRAKA.SESSION GET"));
  EXPECT_FALSE(reads_in_session("RESET"));
  for (const char* args : {"SET", "GET x", "BY", "BY LUCK", "BY WINDOW", "BY LEADER 1", "NEW"}) {
    EXPECT_THAT(client->command(std::string("OSTRAKA.SESSION ") + args), StartsWith("-ERR"));
  }
  client->command("MULTI");
  EXPECT_THAT(client->command("OSTRAKA.SESSION GET"), StartsWith("-ERR Command not allowed"));
}

TEST(LastCommand, SaysWhatTheLastOneThatWentToTheDataPromises) {
  World world;
  const auto client = world.connect();
  EXPECT_EQ(client->command("OSTRAKA.LAST"), "$-1\r\n");
  world.router.answer_later = true;
  const std::string written = client->ask("GET k\r\nSET k v\r\nPING\r\nOSTRAKA.LAST\r\nDEL k\r\n");
  EXPECT_THAT(strings_of(written.substr(written.find('*'))),
              ElementsAre("command", "set", "outcome", "done", "engine", "raft", "quorum",
                          "majority", "consistency", "linearizable", "staleness-ms"));
  client->command("XADD s 1-1 f v");
  client->command("XREAD BLOCK 1 STREAMS s 0");
  EXPECT_THAT(strings_of(client->command("OSTRAKA.LAST")), ::testing::Contains("leader"));
  client->ask("READONLY 250\r\nGET k\r\nREADWRITE\r\n");
  EXPECT_THAT(client->command("OSTRAKA.LAST"),
              ::testing::EndsWith("bounded\r\n$12\r\nstaleness-ms\r\n:250\r\n"));
  world.router.before_call = [](const router::Call&) {
    return base::Error{base::ErrorCode::unknown_outcome, {}};
  };
  client->command("INCR n");
  EXPECT_THAT(strings_of(client->command("OSTRAKA.LAST")),
              ElementsAre("command", "incr", "outcome", "unknown"));
  world.router.is_overloaded = true;
  client->command("DEL n");
  EXPECT_THAT(strings_of(client->command("OSTRAKA.LAST")),
              ElementsAre("command", "del", "outcome", "not-done"));
}

}  // namespace
}  // namespace ostraka::gateway::resp::testing
