// DUMP and RESTORE, with payloads in Redis' format.
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using testing::Client;
using testing::strings_of;
using testing::World;

class Dumps : public ::testing::Test {
 protected:
  std::string restore(const std::string& key, const std::string& payload,
                      const std::vector<std::string>& options = {}) {
    std::vector<std::string> args = {"RESTORE", key, "0", payload};
    args.insert(args.end(), options.begin(), options.end());
    return client->command(args);
  }
  // The integer 10, as Redis 7.0 writes it.
  const std::string ten{"\x00\xc0\x0a\x0a\x00\x6e\x9f\x57\x45\x0e\xae\x63\xbb", 13};
  World world;
  std::unique_ptr<Client> client = world.connect();
};

TEST_F(Dumps, AValueComesBackUnderAnotherKey) {
  client->command("SET string text");
  client->command("RPUSH list b a b");
  client->command("HSET hash f 1 g 2");
  client->command("SADD set x 1");
  client->command("ZADD zset 0.1 a -inf b");
  const std::string large(300, 'x');
  client->command("HSET hash h " + large);
  for (const std::string key : {"string", "list", "hash", "set", "zset"}) {
    const std::vector<std::string> payload = strings_of(client->command("DUMP " + key));
    ASSERT_EQ(payload.size(), 1U) << key;
    EXPECT_EQ(restore("copy:" + key, payload[0]), "+OK\r\n");
    EXPECT_EQ(client->command("TYPE copy:" + key), client->command("TYPE " + key));
  }
  EXPECT_EQ(client->command("GET copy:string"), "$4\r\ntext\r\n");
  EXPECT_EQ(client->command("LRANGE copy:list 0 -1"), client->command("LRANGE list 0 -1"));
  EXPECT_EQ(client->command("HGETALL copy:hash"), client->command("HGETALL hash"));
  EXPECT_EQ(client->command("SMEMBERS copy:set"), client->command("SMEMBERS set"));
  EXPECT_EQ(client->command("ZRANGE copy:zset 0 -1 WITHSCORES"),
            client->command("ZRANGE zset 0 -1 WITHSCORES"));
  EXPECT_EQ(client->command("DUMP none"), "$-1\r\n");
}

TEST_F(Dumps, AKeyThatIsThereStaysUnlessItIsReplaced) {
  EXPECT_EQ(restore("a", ten), "+OK\r\n");
  EXPECT_EQ(client->command("INCR a"), ":11\r\n");
  const std::string busy = "-BUSYKEY Target key name already exists.\r\n";
  EXPECT_EQ(restore("a", ten), busy);
  EXPECT_EQ(restore("a", "damaged"), busy);
  EXPECT_EQ(client->command("GET a"), "$2\r\n11\r\n");
  EXPECT_EQ(restore("a", ten, {"REPLACE"}), "+OK\r\n");
  EXPECT_EQ(client->command("GET a"), "$2\r\n10\r\n");
  EXPECT_EQ(client->command(std::vector<std::string>{"RESTORE", "b", "5000", ten}), "+OK\r\n");
  EXPECT_EQ(client->command("PTTL b"), ":5000\r\n");
}

TEST_F(Dumps, InATransactionOnlyTheCommandFails) {
  client->command("SET a 1");
  client->command("MULTI");
  client->command("INCR n");
  restore("a", ten);
  restore("b", ten);
  EXPECT_EQ(client->command("EXEC"),
            "*3\r\n:1\r\n-BUSYKEY Target key name already exists.\r\n+OK\r\n");
}

TEST_F(Dumps, ThoseOfRedis8AreTaken) {
  const std::string same{"\x00\xc0\x0a\x0c\x00\xa5\xe9\x63\x85\xf4\x84\xfd\xf2", 13};
  EXPECT_EQ(restore("a", same), "+OK\r\n");
  EXPECT_EQ(client->command("GET a"), "$2\r\n10\r\n");
}

TEST_F(Dumps, DamagedOnesAreRefused) {
  std::string damaged = ten;
  damaged[2] = 11;
  EXPECT_EQ(restore("a", damaged), "-ERR DUMP payload version or checksum are wrong\r\n");
  EXPECT_EQ(restore("a", ten, {"nope"}), "-ERR syntax error\r\n");
  EXPECT_EQ(restore("a", ten, {"FREQ", "256"}),
            "-ERR Invalid FREQ value, must be >= 0 and <= 255\r\n");
  EXPECT_EQ(client->command(std::vector<std::string>{"RESTORE", "a", "-1", ten}),
            "-ERR Invalid TTL value, must be >= 0\r\n");
  EXPECT_EQ(client->command("EXISTS a"), ":0\r\n");
}

}  // namespace
}  // namespace ostraka::gateway::resp
