// Sorted sets: RESP2 and RESP3, ranges, errors and sharded databases. tests/redis compares the
// replies with Redis.
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using testing::Client;
using testing::strings_of;
using testing::World;

class SortedSetCommands : public ::testing::Test {
 protected:
  struct Step {
    const char* command;
    std::string reply;
  };
  void play(std::initializer_list<Step> steps) {
    for (const Step& step : steps) {
      EXPECT_EQ(client->command(step.command), step.reply) << step.command;
    }
  }
  void expect(const std::string& command, const std::vector<std::string>& items) {
    EXPECT_EQ(strings_of(client->command(command)), items) << command;
  }
  World world;
  std::unique_ptr<Client> client = world.connect();
};

TEST_F(SortedSetCommands, ScoresAreNumbersInTheNewerProtocol) {
  play({{"ZADD z 0.1 a 2 b inf c", ":3\r\n"},
        {"ZSCORE z a", "$19\r\n0.10000000000000001\r\n"},
        {"ZMSCORE z b x", "*2\r\n$1\r\n2\r\n$-1\r\n"},
        {"ZADD z XX INCR 1 x", "$-1\r\n"},
        {"ZRANGE z 1 1 WITHSCORES", "*2\r\n$1\r\nb\r\n$1\r\n2\r\n"},
        {"ZMPOP 1 none MIN", "*-1\r\n"}});
  client->command("HELLO 3");
  play({{"ZSCORE z c", ",inf\r\n"},
        {"ZSCORE z x", "_\r\n"},
        {"ZRANGE z 1 1 WITHSCORES", "*1\r\n*2\r\n$1\r\nb\r\n,2\r\n"},
        {"ZSCAN z 0 MATCH b", "*2\r\n$1\r\n0\r\n*2\r\n$1\r\nb\r\n$1\r\n2\r\n"},
        {"ZPOPMAX z", "*2\r\n$1\r\nc\r\n,inf\r\n"},
        {"ZPOPMAX z 1", "*1\r\n*2\r\n$1\r\nb\r\n,2\r\n"},
        {"ZINCRBY z 1 a", ",1.1000000000000001\r\n"},
        {"ZMPOP 2 none z MIN", "*2\r\n$1\r\nz\r\n*1\r\n*2\r\n$1\r\na\r\n,1.1000000000000001\r\n"},
        {"EXISTS z", ":0\r\n"}});
}

TEST_F(SortedSetCommands, RangesAreByIndexScoreOrName) {
  client->command("ZADD z 1 a 2 b 3 c 4 d 5 e");
  expect("ZRANGE z 1 -2", {"b", "c", "d"});
  expect("ZREVRANGE z 0 1", {"e", "d"});
  expect("ZRANGEBYSCORE z (1 4 LIMIT 1 5", {"c", "d"});
  expect("ZREVRANGEBYSCORE z +inf (3", {"e", "d"});
  expect("ZRANGE z 4 2 BYSCORE REV LIMIT 1 1", {"c"});
  client->command("ZADD n 0 a 0 b 0 ba 0 c");
  expect("ZRANGEBYLEX n [b (c", {"b", "ba"});
  expect("ZREVRANGEBYLEX n + (b", {"c", "ba"});
  expect("ZRANGEBYLEX n + -", {});
  play({{"ZCOUNT z (1 3", ":2\r\n"},
        {"ZLEXCOUNT n - +", ":4\r\n"},
        {"ZRANK z c", ":2\r\n"},
        {"ZREVRANK z e", ":0\r\n"},
        {"ZREMRANGEBYLEX n - (b", ":1\r\n"},
        {"ZREMRANGEBYSCORE z -inf 2", ":2\r\n"},
        {"ZREMRANGEBYRANK z -1 -1", ":1\r\n"},
        {"ZRANGESTORE t z 0 0", ":1\r\n"},
        {"ZSCORE t c", "$1\r\n3\r\n"},
        {"TYPE t", "+zset\r\n"},
        {"ZRANGE z 0 1 LIMIT 0 1",
         "-ERR syntax error, LIMIT is only supported in combination with either BYSCORE or "
         "BYLEX\r\n"}});
}

TEST_F(SortedSetCommands, NoNameOutsideTheRangeIsGivenOrRemovedWhateverTheScores) {
  client->command("ZADD z 1 a 2 z 3 b 4 c 5 d");
  expect("ZRANGEBYLEX z [a [c", {"a", "b", "c"});
  client->command("ZREMRANGEBYLEX z [a [c");
  expect("ZRANGE z 0 -1", {"z", "d"});
}

TEST_F(SortedSetCommands, OfALargeOneEveryIndexIsFound) {
  std::vector<std::string> args = {"ZADD", "z"};
  for (int i = 0; i < 2000; ++i) {
    args.push_back(std::to_string(i));
    args.push_back("m" + std::to_string(i));
  }
  EXPECT_EQ(client->command(args), ":2000\r\n");
  expect("ZRANGE z 1500 1501", {"m1500", "m1501"});
  expect("ZREVRANGEBYSCORE z 999 0 LIMIT 500 1", {"m499"});
  play({{"ZRANK z m1234", ":1234\r\n"}, {"ZCOUNT z 100 (1900", ":1800\r\n"}});
  std::set<std::string> seen;
  std::string cursor = "0";
  do {
    const auto page = strings_of(client->command("ZSCAN z " + cursor + " COUNT 100"));
    cursor = page.front();
    for (std::size_t i = 1; i + 1 < page.size(); i += 2) {
      EXPECT_EQ(page[i], "m" + page[i + 1]);
      seen.insert(page[i]);
    }
  } while (cursor != "0");
  EXPECT_EQ(seen.size(), 2000U);
}

TEST_F(SortedSetCommands, KeysOfOneCommandLieTogether) {
  const std::string apart = "-CROSSSLOT Keys in request don't hash to the same slot\r\n";
  play({{"SELECT 18", "+OK\r\n"},
        {"ZADD {t}a 1 x 2 y", ":2\r\n"},
        {"ZADD {t}b 5 y", ":1\r\n"},
        {"ZUNIONSTORE {t}c 2 {t}a {t}b WEIGHTS 1 2", ":2\r\n"},
        {"ZSCORE {t}c y", "$2\r\n12\r\n"},
        {"ZINTER 2 {t}a b", apart},
        {"ZUNIONSTORE b 1 {t}a", apart},
        {"ZUNIONSTORE {t}c 2 {t}a b", apart},
        {"ZRANGESTORE b {t}a 0 -1", apart},
        {"ZMPOP 2 b {t}a MIN", apart},
        {"COMMAND GETKEYS ZUNIONSTORE d 2 a b", "*3\r\n$1\r\nd\r\n$1\r\na\r\n$1\r\nb\r\n"},
        {"COMMAND GETKEYS ZUNIONSTORE d 3 a b",
         "-ERR Invalid arguments specified for command\r\n"}});
}

TEST(RangesByName, ReachOverScoresThatRiseWithTheNames) {
  testing::World world;
  const auto client = world.connect();
  for (const std::string last : {"109", "999"}) {
    client->command(
        {"EVAL", "for i = 100, ARGV[1] do redis.call('ZADD', 'z', i - i % 2, i) end", "0", last});
    EXPECT_EQ(testing::strings_of(client->command("ZRANGEBYLEX z (102 [105")),
              testing::split("103 104 105"));
    EXPECT_EQ(testing::strings_of(client->command("ZREVRANGEBYLEX z (105 - LIMIT 1 2")),
              testing::split("103 102"));
    EXPECT_EQ(client->command("ZLEXCOUNT z - +"), client->command("ZCARD z"));
    for (const std::string none : {"[a +", "- (100", "+ -", "[105 [103", "(103 (104"}) {
      EXPECT_EQ(client->command("ZLEXCOUNT z " + none), ":0\r\n") << none;
    }
    EXPECT_EQ(client->command("ZREMRANGEBYLEX z [101 (104"), ":3\r\n");
  }
}

}  // namespace
}  // namespace ostraka::gateway::resp
