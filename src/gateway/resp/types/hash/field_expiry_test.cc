// Hash field expiry. tests/redis/field_differential.py compares the replies with Redis.
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

class ExpiringFields : public ::testing::Test {
 protected:
  using Words = std::vector<std::string>;

  ExpiringFields() { ask("HSET h a 1 b 2 c 3"); }
  std::string ask(const std::string& command) { return client->command(command); }
  Words strings(const std::string& command) { return testing::strings_of(ask(command)); }
  static std::string integers(std::initializer_list<std::int64_t> numbers) {
    std::string reply = "*" + std::to_string(numbers.size()) + "\r\n";
    for (const std::int64_t number : numbers) {
      reply += ":" + std::to_string(number) + "\r\n";
    }
    return reply;
  }

  testing::World world;
  std::unique_ptr<testing::Client> client = world.connect();
};

TEST_F(ExpiringFields, TimesAreSetAndReturnedInFourWays) {
  EXPECT_EQ(ask("HEXPIRE h 10 FIELDS 2 a x"), integers({1, -2}));
  EXPECT_EQ(ask("HPEXPIRE h 1001 NX FIELDS 2 a b"), integers({0, 1}));
  EXPECT_EQ(ask("HTTL h FIELDS 4 a b c x"), integers({10, 2, -1, -2}));
  EXPECT_EQ(ask("HPTTL h FIELDS 2 a b"), integers({10'000, 1001}));
  EXPECT_EQ(ask("HEXPIREAT h 1700000005 GT FIELDS 3 a b c"), integers({0, 1, 0}));
  EXPECT_EQ(ask("HPEXPIREAT h 1700000007001 LT FIELDS 3 a b c"), integers({1, 0, 1}));
  EXPECT_EQ(ask("HEXPIRETIME h FIELDS 2 a b"), integers({1'700'000'008, 1'700'000'005}));
  EXPECT_EQ(ask("HPEXPIRETIME h FIELDS 1 c"), integers({1'700'000'007'001}));
  EXPECT_EQ(ask("HPERSIST h FIELDS 3 a a x"), integers({1, -1, -2}));
  EXPECT_EQ(ask("HEXPIRE h 0 XX FIELDS 3 a b b"), integers({0, 2, -2}));
  EXPECT_EQ(ask("HTTL none FIELDS 1 a"), integers({-2}));
}

TEST_F(ExpiringFields, AFieldGoesAtItsMillisecondAndTheKeyWithTheLast) {
  ask("HPEXPIRE h 10 FIELDS 2 a b");
  ask("HPEXPIRE h 20 FIELDS 1 c");
  world.router.advance(9);
  EXPECT_EQ(ask("HLEN h"), ":3\r\n");
  world.router.advance(1);
  EXPECT_EQ(ask("HLEN h"), ":1\r\n");
  EXPECT_EQ(strings("HGETALL h"), (Words{"c", "3"}));
  EXPECT_EQ(strings("HSCAN h 0 NOVALUES COUNT 5"), (Words{"0", "c"}));
  EXPECT_EQ(strings("HRANDFIELD h -3"), (Words{"c", "c", "c"}));
  EXPECT_EQ(ask("TTL h"), ":-1\r\n");
  world.router.advance(10);
  EXPECT_EQ(ask("EXISTS h") + ask("TYPE h") + ask("DBSIZE"), ":0\r\n+none\r\n:0\r\n");
  EXPECT_EQ(strings("SCAN 0"), Words{"0"});
  EXPECT_EQ(ask("RPUSH h x"), ":1\r\n");
}

TEST_F(ExpiringFields, SumsKeepAnExpiryAndANewValueDoesNot) {
  ask("HEXPIRE h 10 FIELDS 3 a b c");
  ask("HSET h a 5");
  ask("HINCRBY h b 1");
  ask("HINCRBYFLOAT h c 0.5");
  EXPECT_EQ(ask("HTTL h FIELDS 3 a b c"), integers({-1, 10, 10}));
  world.router.advance(10'000);
  EXPECT_EQ(strings("HINCRBYFLOAT h c 0.5"), Words{"0.5"});
  EXPECT_EQ(ask("HTTL h FIELDS 1 c"), integers({-1}));
}

TEST_F(ExpiringFields, ATransactionDoesNotAddToAFieldThatExpiresBetweenItsSteps) {
  ask("HPEXPIRE h 10 FIELDS 1 c");
  ask("MULTI");
  ask("HINCRBYFLOAT h c 0.5");
  world.router.before_call = [this](const router::Call&) {
    world.router.advance(5);
    return std::optional<base::Error>();
  };
  EXPECT_EQ(strings("EXEC"), Words{"0.5"});
}

TEST_F(ExpiringFields, AWatchedHashChangesWhenAFieldExpires) {
  ask("HPEXPIRE h 10 FIELDS 1 a");
  for (const bool expires : {false, true, false}) {
    ask("WATCH h");
    world.router.advance(5);
    ask("MULTI");
    ask("SET k 1");
    EXPECT_EQ(ask("EXEC"), expires ? "*-1\r\n" : "*1\r\n+OK\r\n");
  }
}

TEST_F(ExpiringFields, ValuesAndExpiriesInOneCommand) {
  EXPECT_EQ(ask("HSETEX h FNX EX 5 FIELDS 2 d 4 a 0"), ":0\r\n");
  EXPECT_EQ(ask("HSETEX h EX 5 FXX FIELDS 2 a 7 b 8"), ":1\r\n");
  EXPECT_EQ(ask("HSETEX h KEEPTTL FIELDS 1 a 9"), ":1\r\n");
  EXPECT_EQ(strings("HGETEX h FIELDS 1 a"), Words{"9"});
  EXPECT_EQ(strings("HGETEX h PERSIST FIELDS 1 b"), Words{"8"});
  EXPECT_EQ(strings("HGETEX h PX 2000 FIELDS 1 c"), Words{"3"});
  EXPECT_EQ(ask("HTTL h FIELDS 4 a b c d"), integers({5, -1, 2, -2}));
  EXPECT_EQ(ask("HGETDEL h FIELDS 2 a a"), "*2\r\n$1\r\n9\r\n$-1\r\n");
}

TEST_F(ExpiringFields, ExpiriesGoWithTheValue) {
  ask("HEXPIRE h 10 FIELDS 1 a");
  ask("HEXPIRE h 20 FIELDS 1 b");
  const std::string payload = strings("DUMP h").at(0);
  world.router.advance(10'000);
  EXPECT_EQ(client->command(Words{"RESTORE", "restored", "0", payload}), "+OK\r\n");
  ask("COPY restored copied");
  ask("RENAME copied renamed");
  ask("MOVE renamed 1");
  ask("SELECT 1");
  EXPECT_EQ(ask("HTTL renamed FIELDS 3 a b c"), integers({-2, 10, -1}));
}

TEST_F(ExpiringFields, EventsSayWhatBecameOfThem) {
  const auto listener = world.connect();
  listener->command("SUBSCRIBE __keyspace@0__:h");
  ask("CONFIG SET notify-keyspace-events KA");
  const auto events = [&](const std::string& command) {
    ask(command);
    Words told = testing::strings_of(listener->take());
    std::erase(told, "message");
    std::erase(told, "__keyspace@0__:h");
    return told;
  };
  EXPECT_EQ(events("HEXPIRE h 10 XX FIELDS 2 a x"), Words());
  EXPECT_EQ(events("HEXPIRE h 10 FIELDS 2 a b"), Words{"hexpire"});
  EXPECT_EQ(events("HPERSIST h FIELDS 1 a"), Words{"hpersist"});
  EXPECT_EQ(events("HPERSIST h FIELDS 1 a"), Words());
  EXPECT_EQ(events("HEXPIRE h 0 FIELDS 1 a"), Words{"hdel"});
  EXPECT_EQ(events("HGETDEL h FIELDS 2 b c"), (Words{"hdel", "del"}));
}

TEST_F(ExpiringFields, MistakesChangeNothing) {
  for (const char* const command :
       {"HEXPIRE h -1 FIELDS 1 a", "HEXPIRE h x FIELDS 1 a", "HEXPIRE h 1 NX XX FIELDS 1 a",
        "HEXPIRE h 1 FIELDS 2 a", "HEXPIRE h 1 NX FIELDS 0", "HGETEX h EX 1 FIELDS",
        "HPEXPIREAT h 70368744177664 FIELDS 1 a", "HEXPIRE h 9223372036854775807 FIELDS 1 a",
        "HGETDEL h FIELDS 1 a b", "HSETEX h EX 1 FXX FIELDS", "HSETEX h FXX EX 1 FIELDS 1 a",
        "HSETEX h EX 1 KEEPTTL FIELDS 1 a 1", "HSETEX h FNX FXX FIELDS 1 a 1"}) {
    EXPECT_TRUE(ask(command).starts_with("-ERR ")) << command;
  }
  EXPECT_EQ(ask("HTTL h FIELDS 1 a"), integers({-1}));
  ask("SET s 1");
  EXPECT_TRUE(ask("HEXPIRE s x FIELDS 1 a").starts_with("-WRONGTYPE"));
}

}  // namespace
}  // namespace ostraka::gateway::resp
