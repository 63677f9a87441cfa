// Commands of Redis 8 and Valkey 9. tests/redis/newer_differential.py compares them with those
// servers; the replies here were taken from them.
#include "gateway/auth/users.h"
#include "gateway/resp/acl/command_catalog.h"
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

class NewerCommands : public ::testing::Test {
 protected:
  using Words = std::vector<std::string>;

  std::string ask(const std::string& command) { return client->command(command); }
  Words strings(const std::string& command) { return testing::strings_of(ask(command)); }
  // Each reply is given without its last CRLF.
  void play(std::initializer_list<std::pair<std::string, std::string>> steps) {
    for (const auto& [command, reply] : steps) {
      EXPECT_EQ(ask(command), reply + "\r\n") << command;
    }
  }
  static std::string integers(std::initializer_list<std::int64_t> numbers) {
    std::string reply = "*" + std::to_string(numbers.size());
    for (const std::int64_t number : numbers) {
      reply += "\r\n:" + std::to_string(number);
    }
    return reply;
  }
  // Entries 1 to `count`, of which group g has received `delivered`.
  void fill_stream(int count, int delivered) {
    ask("XGROUP CREATE s g 0 MKSTREAM");
    for (int id = 1; id <= count; ++id) {
      ask("XADD s " + std::to_string(id) + " f v");
    }
    ask("XREADGROUP GROUP g anna COUNT " + std::to_string(delivered) + " STREAMS s >");
  }
  Words ids(const std::string& command) {
    Words found = strings(command);
    std::erase_if(found, [](const std::string& word) { return !word.ends_with("-0"); });
    return found;
  }
  static Options options_with(const std::shared_ptr<auth::Users>& users) {
    Options options;
    options.users = users;
    return options;
  }

  std::shared_ptr<auth::Users> users = std::make_shared<auth::Users>(command_catalog());
  testing::World world{options_with(users)};
  std::unique_ptr<testing::Client> client = world.connect();
};

TEST_F(NewerCommands, SetAndDeleteCompareTheValueOrItsDigest) {
  play({{"SET k v IFEQ v", "$-1"},
        {"SET k v IFNE v", "+OK"},
        {"DIGEST k", "$16\r\nf7042be43fb80714"},
        {"SET k w IFDNE F7042BE43FB80714 GET", "$1\r\nv"},
        {"SET k w IFDEQ F7042BE43FB80714 PX 500", "+OK"},
        {"SET k x IFEQ w KEEPTTL GET", "$1\r\nw"},
        {"PTTL k", ":500"},
        {"SET k y IFDEQ 00", "-ERR must be exactly 16 hexadecimal characters"},
        {"SET k y IFEQ x NX", "-ERR syntax error"},
        {"SET k y IFEQ x IFNE z", "-ERR syntax error"},
        {"DELEX k IFNE x", ":0"},
        {"DELIFEQ k y", ":0"},
        {"DELIFEQ k x", ":1"},
        {"DELEX k IFNE x", ":0"},
        {"RPUSH l x", ":1"},
        {"DELEX l IFNE x", "-ERR Key should be of string type if conditions are specified"},
        {"DELEX l", ":1"},
        {"SET k v PX 5", "+OK"}});
  world.router.advance(5);
  play({{"SET k w IFEQ v", "$-1"}, {"DIGEST k", "$-1"}});
}

TEST_F(NewerCommands, ChunkedStringsAreComparedAndCombined) {
  world.router.raise_version(model::kClusterVersionChunkedStrings);
  const std::string whole = std::string(50'000, '\0') + "x";
  ask("SETRANGE sparse 50000 x");
  client->command(Words{"SET", "plain", whole});
  EXPECT_EQ(ask("DIGEST sparse"), ask("DIGEST plain"));
  play({{"SETBIT far 900000 1", ":0"},
        {"SETBIT far 400001 1", ":0"},  // also set in "x"
        {"BITOP DIFF d far sparse", ":112501"},
        {"BITPOS d 1", ":900000"},
        {"BITOP DIFF1 d far none sparse", ":112501"},
        {"BITCOUNT d", ":3"},
        {"BITOP ANDOR d far none plain", ":112501"},
        {"BITCOUNT d", ":1"},
        {"BITOP ONE d far sparse plain", ":112501"},
        {"BITCOUNT d", ":1"},
        {"SETRANGE huge 100000000 x", ":100000001"},
        {"DELIFEQ huge x", ":0"}});
  EXPECT_TRUE(ask("DIGEST huge").starts_with("-ERR"));
  EXPECT_EQ(client->command(Words{"DELIFEQ", "sparse", whole}), ":1\r\n");
}

TEST_F(NewerCommands, MsetexAndHsetexWriteAllOrNothing) {
  play({{"MSETEX 2 a 1 b 2 XX", ":0"},
        {"MSETEX 2 a 1 nx 2 NX PX 70", ":1"},
        {"PTTL nx", ":70"},
        {"MSETEX 2 c 3 a 3 NX", ":0"},
        {"EXISTS c", ":0"},
        {"MSETEX 1 a 4 NX XX", "-ERR syntax error"},
        {"MSETEX 2 a 4 b", "-ERR wrong number of key-value pairs"},
        {"HSETEX h XX FIELDS 1 f v", ":0"},
        {"MULTI", "+OK"},
        {"HSETEX h NX FIELDS 1 nx v", "+QUEUED"},
        {"HSETEX h NX FIELDS 1 g v", "+QUEUED"},
        {"MSETEX 1 h 1 NX", "+QUEUED"},
        {"MSETEX 1 a 5 XX KEEPTTL", "+QUEUED"},
        {"EXEC", integers({1, 0, 0, 1})},
        {"PTTL a", ":70"},
        {"HLEN h", ":1"}});
}

TEST_F(NewerCommands, IncrexStaysWithinItsBounds) {
  play({{"INCREX n UBOUND 0", integers({0, 0})},
        {"EXISTS n", ":0"},
        {"INCREX n BYINT 5 PX 90 ENX", integers({5, 5})},
        {"INCREX n BYINT 5 UBOUND 8 PX 10", integers({5, 0})},
        {"INCREX n BYINT 5 UBOUND 8 SATURATE PX 10 ENX", integers({8, 3})},
        {"PTTL n", ":90"},
        {"INCREX n BYINT 9223372036854775807", integers({8, 0})},
        {"INCREX n BYFLOAT -9 LBOUND 0.5 SATURATE PERSIST", "*2\r\n$3\r\n0.5\r\n$4\r\n-7.5"},
        {"PTTL n", ":-1"},
        {"INCREX n", "-ERR value is not an integer or out of range"},
        {"INCREX n BYINT x PERSIST ENX", "-ERR Increment is not an integer or out of range"},
        {"INCREX n PERSIST ENX BYINT x", "-ERR syntax error"},
        {"INCREX n ENX", "-ERR ENX flag requires an expiration"}});
}

TEST_F(NewerCommands, SortedSetsHaveTheirNewerOptions) {
  ask("ZADD z 1.5 a 2 b");
  ask("SADD s a");
  play({{"ZREVRANK z a WITHSCORE", "*2\r\n:1\r\n$3\r\n1.5"}, {"ZRANK z x WITHSCORE", "*-1"}});
  EXPECT_EQ(strings("ZUNION 2 z s WEIGHTS 2 5 AGGREGATE COUNT WITHSCORES"),
            (Words{"b", "2", "a", "7"}));
  EXPECT_EQ(strings("ZSCAN z 0 NOSCORES MATCH b"), (Words{"0", "b"}));
}

TEST_F(NewerCommands, APolygonFindsWhatItEncloses) {
  ask("GEOADD g 13 38 a 15 37 b 14 40 c");
  EXPECT_EQ(strings("GEOSEARCH g BYPOLYGON 4 12 36 16 36 16 39 12 39 WITHDIST ASC"),
            (Words{"a", "103054.2826", "b", "105554.0534"}));
  // The centre of these vertices is on the other side of the earth.
  EXPECT_EQ(strings("GEOSEARCH g BYPOLYGON 4 -180 39 180 39 180 41 -180 41"), (Words{"c"}));
  std::string vertices;
  for (int i = 0; i < 1001; ++i) {
    vertices += " 1 1";
  }
  play({{"GEOSEARCHSTORE d g BYPOLYGON 3 12 36 16 36 16 39", ":1"},
        {"GEOSEARCH g BYPOLYGON 1001" + vertices, "-ERR a polygon has at most 1000 vertices"}});
}

TEST_F(NewerCommands, AnEntryIsDeletedOnceEveryGroupHasAcknowledgedIt) {
  fill_stream(5, 4);
  ask("XGROUP CREATE s h 0");
  ask("XREADGROUP GROUP h ben COUNT 3 STREAMS s >");
  play({{"XACKDEL s g ACKED IDS 3 1 4 5", integers({2, 2, -1})},
        {"XACKDEL s h ACKED IDS 2 1 1", integers({1, -1})},
        {"XDELEX s ACKED IDS 2 2 5", integers({2, 2})},
        {"XDELEX s DELREF IDS 2 2 9", integers({1, -1})},
        {"XDELEX s IDS 1 3", integers({1})},
        {"XACKDEL s none IDS 1 4", integers({-1})},
        {"XDELEX none IDS 1 4", integers({-1})}});
  EXPECT_EQ(ids("XRANGE s - +"), (Words{"4-0", "5-0"}));
  EXPECT_EQ(ids("XPENDING s h - + 9"), (Words{"3-0"}));
  EXPECT_EQ(ids("XREAD STREAMS s +"), (Words{"5-0"}));
  EXPECT_EQ(ids("XREAD BLOCK 0 STREAMS s +"), (Words{"5-0"}));
}

TEST_F(NewerCommands, TrimmingKeepsOrDropsPendingEntries) {
  fill_stream(40, 39);
  play({{"XACK s g 1 30 31 39", ":4"},
        {"XTRIM s MAXLEN 37 ACKED", ":3"},
        {"XTRIM s ACKED MINID 39", ":0"},
        {"XADD s ACKED MAXLEN 0 41 f v", "$4\r\n41-0"},
        {"XLEN s", ":37"},
        {"XTRIM s MAXLEN ~ 0 LIMIT 2 DELREF", ":2"},
        {"XTRIM s MINID 38 DELREF", ":32"}});
  EXPECT_EQ(ids("XRANGE s - +"), (Words{"38-0", "40-0", "41-0"}));
  EXPECT_EQ(ids("XPENDING s g - + 99"), (Words{"38-0"}));
}

TEST_F(NewerCommands, ClaimTakesTheLongestIdleEntriesFirst) {
  fill_stream(5, 4);
  ask("XCLAIM s g anna 0 3 IDLE 500 JUSTID");
  ask("XCLAIM s g anna 0 1 2 IDLE 100 JUSTID");
  ask("XDEL s 1");
  EXPECT_EQ(
      ask("XREADGROUP GROUP g ben COUNT 1 CLAIM 100 STREAMS s >"),
      "*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*4\r\n$3\r\n3-0\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n:500\r\n:1\r\n");
  EXPECT_EQ(ids("XREADGROUP GROUP g ben CLAIM 100 STREAMS s >"), (Words{"2-0", "5-0"}));
  EXPECT_EQ(ids("XPENDING s g - + 9 ben"), (Words{"2-0", "3-0", "5-0"}));
}

TEST_F(NewerCommands, ABlockedClaimIsServedWhenAnEntryBecomesIdle) {
  fill_stream(1, 1);
  EXPECT_EQ(ask("XREADGROUP GROUP g ben BLOCK 0 CLAIM 2000 STREAMS s >"), "");
  world.run(base::Duration::seconds(3));
  EXPECT_EQ(client->take(), "");
  world.router.advance(2000);
  world.run(base::Duration::seconds(1));
  EXPECT_EQ(testing::strings_of(client->take()), (Words{"s", "1-0", "f", "v"}));

  EXPECT_EQ(ask("XREADGROUP GROUP g ben BLOCK 0 CLAIM 2000 STREAMS s >"), "");
  world.run(base::Duration::seconds(3));
  world.connect()->command("XADD s 2 f v");
  EXPECT_EQ(testing::strings_of(client->take()), (Words{"s", "2-0", "f", "v"}));

  EXPECT_EQ(ask("XREADGROUP GROUP g ben BLOCK 1500 CLAIM 2000 STREAMS s >"), "");
  world.run(base::Duration::seconds(2));
  EXPECT_EQ(client->take(), "*-1\r\n");
  EXPECT_EQ(world.router.waiters(), 0U);
}

TEST_F(NewerCommands, OnlyWhatChangedIsNotified) {
  fill_stream(2, 2);
  ask("XGROUP CREATE s h 1");
  ask("CONFIG SET notify-keyspace-events KA");
  const std::unique_ptr<testing::Client> listener = world.connect();
  listener->command("PSUBSCRIBE __key*");
  for (const char* line :
       {"SET k v IFEQ v", "SET k 1 IFNE v EX 9", "DELIFEQ k 2", "INCREX k PERSIST", "DELIFEQ k 2",
        "XACKDEL s g ACKED IDS 1 2", "XACKDEL s g ACKED IDS 1 1"}) {
    ask(line);
  }
  Words events = testing::strings_of(listener->take());
  std::erase_if(events,
                [](const std::string& word) { return word == "pmessage" || word[0] == '_'; });
  EXPECT_EQ(events, (Words{"set", "expire", "incrby", "persist", "del", "xdel"}));
}

TEST_F(NewerCommands, PermissionsCoverEveryKey) {
  ASSERT_TRUE(users->load("user bob on >pw ~own:* %R~shown %W~hidden +@all").has_value());
  play({{"AUTH bob pw", "+OK"}, {"MSETEX 2 own:a x own:b x NX", ":1"}, {"DIGEST shown", "$-1"}});
  for (const char* line :
       {"MSETEX 2 own:a 1 other 2", "MSETEX 2 own:a 1 shown 2 XX", "DELEX shown", "DELIFEQ shown v",
        "SET shown v IFNE w", "DIGEST hidden", "INCREX hidden", "XDELEX shown IDS 1 1",
        "XACKDEL shown g IDS 1 1", "XREADGROUP GROUP g c CLAIM 1 STREAMS other >"}) {
    EXPECT_TRUE(ask(line).starts_with("-NOPERM")) << line;
  }
}

// An older replica would stop at a new op code, or ignore a new flag and diverge.
TEST_F(NewerCommands, NewOperationsWaitForTheirClusterVersion) {
  world.info.version = model::ClusterVersion{4};
  for (const char* line :
       {"SET k v IFNE w", "DELEX k IFEQ v", "DELIFEQ k v", "DIGEST k", "BITOP ONE d k",
        "ZUNION 1 z AGGREGATE COUNT", "XDELEX s IDS 1 1", "XACKDEL s g IDS 1 1",
        "XADD s ACKED MAXLEN 1 * f v", "XTRIM s MAXLEN 1 DELREF", "XREAD STREAMS s +",
        "XREADGROUP GROUP g c CLAIM 1 BLOCK 0 STREAMS s >"}) {
    EXPECT_TRUE(ask(line).ends_with("needs cluster version 5: upgrade every node\r\n")) << line;
  }
  EXPECT_EQ(world.router.writes, 0U);
}

}  // namespace
}  // namespace ostraka::gateway::resp
