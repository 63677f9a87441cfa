// Sharded databases: a rejection depends only on the keys, and scans see every key regardless of
// shard boundaries and of concurrent splits and merges.
#include "base/prng.h"
#include "codec/cluster/position.h"
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

namespace ostraka::gateway::resp {
namespace {

using testing::Client;
using testing::kRangeDatabase;
using testing::kSlotsDatabase;
using testing::strings_of;
using testing::World;

constexpr const char* kOk = "+OK\r\n";
constexpr const char* kCrossSlot = "-CROSSSLOT Keys in request don't hash to the same slot\r\n";
constexpr const char* kCrossRange =
    "-CROSSSLOT Keys that are written together must begin with the same {tag} in a database that "
    "is cut by ranges\r\n";

struct Step {
  const char* command;
  std::string reply;
};

class Shards : public ::testing::Test {
 protected:
  void play(std::initializer_list<Step> steps) {
    for (const Step& step : steps) {
      EXPECT_EQ(client->command(step.command), step.reply) << step.command;
    }
  }
  // Runs a transaction and returns the reply of EXEC.
  std::string exec(std::initializer_list<const char*> commands) {
    client->command("MULTI");
    for (const char* command : commands) {
      EXPECT_EQ(client->command(command), "+QUEUED\r\n") << command;
    }
    return client->command("EXEC");
  }
  World world;
  std::unique_ptr<Client> client = world.connect();
};

TEST_F(Shards, SelectReachesTheDatabasesThatThereAre) {
  play({{"SET a whole", kOk},
        {"SELECT 17", kOk},
        {"GET a", "$-1\r\n"},
        {"SET a range", kOk},
        {"SELECT 18", kOk},
        {"SET a slots", kOk},
        {"SELECT 19", "-ERR DB index is out of range\r\n"},
        {"SELECT 4294967313", "-ERR DB index is out of range\r\n"},
        {"SELECT -1", "-ERR DB index is out of range\r\n"},
        {"GET a", "$5\r\nslots\r\n"},
        {"CONFIG GET databases", "*2\r\n$9\r\ndatabases\r\n$2\r\n16\r\n"}});
  EXPECT_NE(client->command("CLIENT INFO").find(" db=18 "), std::string::npos);
  EXPECT_NE(client->command("CLIENT LIST").find(" db=18 "), std::string::npos);
  play({{"SELECT 17", kOk}, {"GET a", "$5\r\nrange\r\n"}, {"RESET", "+RESET\r\n"}});
  play({{"GET a", "$5\r\nwhole\r\n"}});
}

TEST_F(Shards, ADroppedKeyspaceIsNamedAlsoWhenItsNumberHasAnother) {
  const std::string gone = "-ERR the keyspace of database 18 was dropped: SELECT another one\r\n";
  play({{"SELECT 18", kOk}, {"SET a 1", kOk}, {"WATCH a", kOk}});
  world.router.sharded.drop(kSlotsDatabase);
  play({{"GET a", gone}, {"SET a 2", gone}, {"DBSIZE", gone}, {"PING", "+PONG\r\n"}});
  world.router.sharded.create(kSlotsDatabase, model::Partition::slots);
  play({{"SET a 2", gone}, {"MULTI", kOk}, {"SELECT 0", "+QUEUED\r\n"}});
  EXPECT_TRUE(client->command("EXEC").starts_with("-EXECABORT "));
  play({{"SELECT 18", kOk}, {"GET a", "$-1\r\n"}, {"SET a 2", kOk}});
}

TEST_F(Shards, WritesOfKeysThatMayPartAreRefused) {
  play({{"SELECT 18", kOk},
        {"MSET a 1 b 2", kCrossSlot},
        {"MSETNX a 1 b 2", kCrossSlot},
        {"DEL a b", kCrossSlot},
        {"UNLINK a b", kCrossSlot},
        {"RENAME a b", kCrossSlot},
        {"RENAMENX a b", kCrossSlot},
        {"COPY a b", kCrossSlot},
        {"DBSIZE", ":0\r\n"},
        {"MSET {t}a 1 b{t} 2 t 3", kOk},
        {"RENAME {t}a {t}c", kOk},
        {"COPY {t}c t REPLACE", ":1\r\n"},
        {"DEL {t}c b{t} t t", ":3\r\n"},
        {"SELECT 17", kOk},
        {"MSET a 1 b 2", kCrossRange},
        {"MSET {t}a 1 b{t} 2", kCrossRange},
        {"MSET a 1 a 2", kOk},
        {"RENAME a a", kOk},
        {"MSET {t}a 1 {t}b 2", kOk},
        {"DEL {t}a {t}b a", kCrossRange},
        {"MGET {t}a {t}b a nope", "*4\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n2\r\n$-1\r\n"},
        {"EXISTS {t}a {t}b a nope", ":3\r\n"}});
}

TEST_F(Shards, CopiesStayInTheirKeyspace) {
  const std::string apart =
      "-CROSSSLOT COPY to another database works among databases 0 to 15 only\r\n";
  play({{"SET a 1", kOk},
        {"COPY a a DB 18", apart},
        {"COPY a a DB 19", "-ERR DB index is out of range\r\n"},
        {"COPY a a DB 15", ":1\r\n"},
        {"SELECT 18", kOk},
        {"SET a 1", kOk},
        {"COPY a a DB 0", apart},
        {"COPY a a DB 17", apart},
        {"COPY a {a} DB 18", ":1\r\n"}});
}

TEST_F(Shards, TransactionsThatWriteKeepTheirKeysTogether) {
  client->command("SELECT 18");
  EXPECT_EQ(exec({"SET a 1", "SET b 1"}), kCrossSlot);
  EXPECT_EQ(exec({"SET a 1", "GET b"}), kCrossSlot);
  EXPECT_EQ(client->command("DBSIZE"), ":0\r\n");
  EXPECT_EQ(exec({"SET a 1", "INCRBYFLOAT {a}2 1", "GET a"}),
            "*3\r\n+OK\r\n$1\r\n1\r\n$1\r\n1\r\n");
  EXPECT_EQ(exec({"GET a", "GET b"}), "*2\r\n$1\r\n1\r\n$-1\r\n");
  EXPECT_EQ(exec({"INCRBYFLOAT a 1", "INCRBYFLOAT b 1"}), kCrossSlot);
  const std::string by_name = " works inside MULTI in databases 0 to 15 only\r\n";
  EXPECT_EQ(exec({"GET a", "DBSIZE"}), "-ERR 'dbsize'" + by_name);
  EXPECT_EQ(exec({"KEYS *"}), "-ERR 'keys'" + by_name);
  EXPECT_EQ(exec({"FLUSHDB"}), "-ERR 'flushdb'" + by_name);
  EXPECT_EQ(client->command("GET a"), "$1\r\n1\r\n");
}

TEST_F(Shards, WatchedKeysAreOfTheTransaction) {
  play({{"SELECT 18", kOk}, {"WATCH b", kOk}});
  EXPECT_EQ(exec({"SET a 1"}), kCrossSlot);
  EXPECT_EQ(exec({"SET a 1"}), "*1\r\n+OK\r\n");  // nothing is watched any more
  play({{"WATCH {a}2 a", kOk}});
  const auto other = world.connect();
  other->command("SELECT 18");
  other->command("SET a 3");
  EXPECT_EQ(exec({"SET a 2"}), "*-1\r\n");
}

TEST_F(Shards, TransactionsOverDatabasesAreThoseOfZeroToFifteen) {
  const std::string apart =
      "-CROSSSLOT Only databases 0 to 15 can be combined in a transaction\r\n";
  EXPECT_EQ(exec({"SET a 1", "SELECT 18", "SET a 1"}), apart);
  EXPECT_EQ(exec({"SELECT 18", "SET a 1", "FLUSHALL"}), apart);
  EXPECT_EQ(exec({"SELECT 18", "SET a 1", "SELECT 17", "GET a"}), apart);
  EXPECT_EQ(exec({"GET a", "SELECT 18", "GET a"}), apart);
  EXPECT_EQ(exec({"SELECT 18", "GET a", "GET b", "SELECT 17", "GET a"}), apart);
  EXPECT_NE(client->command("CLIENT INFO").find(" db=0 "), std::string::npos);
  EXPECT_EQ(exec({"SET a 1", "SELECT 3", "SET a 1"}), "*3\r\n+OK\r\n+OK\r\n+OK\r\n");
  EXPECT_EQ(exec({"SELECT 18", "SET a 18", "SELECT 99", "GET a"}),
            "*4\r\n+OK\r\n+OK\r\n-ERR DB index is out of range\r\n$2\r\n18\r\n");
  EXPECT_NE(client->command("CLIENT INFO").find(" db=18 "), std::string::npos);
}

TEST_F(Shards, WholeDatabasesOverAllShards) {
  for (const std::uint32_t database : {kRangeDatabase, kSlotsDatabase}) {
    client->command("SELECT " + std::to_string(database));
    play({{"RANDOMKEY", "$-1\r\n"}, {"DBSIZE", ":0\r\n"}, {"KEYS *", "*0\r\n"}, {"SET z 1", kOk}});
    for (int i = 0; i < 20; ++i) {
      EXPECT_EQ(client->command("RANDOMKEY"), "$1\r\nz\r\n");
    }
    play({{"KEYS ''", "*0\r\n"}, {"SET '' 1", kOk}, {"KEYS ''", "*1\r\n$0\r\n\r\n"}});
    std::string filling;
    for (int i = 0; i < 3000; ++i) {
      filling += testing::encode({"SET", "some:long:prefix:" + std::to_string(i), "v"});
    }
    client->ask(filling);
    play({{"DBSIZE", ":3002\r\n"}});
    EXPECT_EQ(strings_of(client->command("KEYS *")).size(), 3002U);
    EXPECT_EQ(strings_of(client->command("KEYS *:1?")).size(), 10U);
    play({{"FLUSHALL", kOk}, {"DBSIZE", ":3002\r\n"}, {"FLUSHDB", kOk}, {"DBSIZE", ":0\r\n"}});
  }
}

// Splits and merges shards between the pages of a scan.
void reshard_randomly(World& world, base::Prng& prng, std::uint32_t database) {
  std::set<std::string> ends;
  for (std::uint64_t n = prng.below(8); n > 0; --n) {
    ends.insert(database == kSlotsDatabase
                    ? codec::slot_begin(static_cast<std::uint32_t>(1 + prng.below(16'383)))
                    : "some:long:prefix:" + std::to_string(prng.below(500)));
  }
  world.router.sharded.ends(database) = {ends.begin(), ends.end()};
}

TEST_F(Shards, ScanGivesEveryKeyWhileShardsChange) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    base::Prng prng(seed);
    const std::uint32_t database = seed % 2 == 0 ? kRangeDatabase : kSlotsDatabase;
    // Also many keys in one slot.
    const std::string prefix = seed % 4 < 2 ? "some:long:prefix:" : "some:{long}:prefix:";
    client->command("SELECT " + std::to_string(database));
    client->command("FLUSHDB");
    std::string filling;
    for (int i = 0; i < 400; ++i) {
      filling += testing::encode({"SET", prefix + std::to_string(i), "v"});
    }
    client->ask(filling);
    std::multiset<std::string> seen;
    std::string cursor = "0";
    int pages = 0;
    do {
      reshard_randomly(world, prng, database);
      const auto page = strings_of(client->command("SCAN " + cursor + " COUNT 7"));
      ASSERT_FALSE(page.empty());
      cursor = page.front();
      seen.insert(page.begin() + 1, page.end());
      ASSERT_LT(++pages, 200);
    } while (cursor != "0");
    for (int i = 0; i < 400; ++i) {
      EXPECT_EQ(seen.count(prefix + std::to_string(i)), 1U) << i << " seed " << seed;
    }
  }
}

// A page of a slots keyspace ends where a slot ends, so that no anchor is stored for each slot.
TEST_F(Shards, ScanOfSlotsStoresNoAnchors) {
  client->command("SELECT 18");
  std::string filling;
  for (int i = 0; i < 2000; ++i) {
    const std::string key = "{" + std::to_string(i % 50) + "}:some:long:prefix:";
    filling += testing::encode({"SET", key + std::to_string(i), "v"});
  }
  client->ask(filling);
  const std::uint64_t before = world.router.writes;
  std::string cursor = "0";
  std::size_t seen = 0;
  do {
    const auto page = strings_of(client->command("SCAN " + cursor));
    ASSERT_FALSE(page.empty());
    cursor = page.front();
    seen += page.size() - 1;
  } while (cursor != "0");
  EXPECT_EQ(seen, 2000U);
  EXPECT_EQ(world.router.writes, before);
}

std::string random_command(base::Prng& prng) {
  static const std::vector<std::string> kKeys = {"a",    "b", "{a}1", "{a}2",
                                                 "x{a}", "c", "''",   "some"};
  const auto key = [&] { return kKeys[prng.below(kKeys.size())]; };
  switch (prng.below(16)) {
    case 0:
      return "MSET " + key() + " 1 " + key() + " 2";
    case 1:
      return "DEL " + key() + " " + key();
    case 2:
      return "RENAME " + key() + " " + key();
    case 3:
      return "COPY " + key() + " " + key() + " DB " + std::to_string(15 + prng.below(5));
    case 4:
      return "MULTI";
    case 5:
    case 6:
      return "EXEC";
    case 7:
      return "WATCH " + key();
    case 8:
      return "SELECT " + std::to_string(15 + prng.below(5));
    case 9:
      return "INCRBYFLOAT " + key() + " 1.5";
    case 10:
      return "MGET " + key() + " " + key();
    case 11:
      return prng.chance(1, 4) ? "FLUSHDB" : "DBSIZE";
    case 12:
      return "MSETNX " + key() + " 1 " + key() + " 2";
    default:
      return "SET " + key() + " " + std::to_string(prng.below(9));
  }
}

// The test router aborts if a write spans two shards.
TEST_F(Shards, AnswersDoNotDependOnWhereShardsEnd) {
  World other_world;
  const auto other = other_world.connect();
  base::Prng prng(7);
  for (int i = 0; i < 4000; ++i) {
    if (i % 50 == 0) {
      for (const std::uint32_t database : {kRangeDatabase, kSlotsDatabase}) {
        reshard_randomly(world, prng, database);
      }
    }
    const std::string command = random_command(prng);
    ASSERT_EQ(client->command(command), other->command(command)) << i << ": " << command;
  }
}

}  // namespace
}  // namespace ostraka::gateway::resp
