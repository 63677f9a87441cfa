// HyperLogLog commands. tests/redis compares the replies with Redis.
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using testing::Client;
using testing::World;

class HyperLogLogCommands : public ::testing::Test {
 protected:
  std::string add(const std::string& key, int first, int end) {
    std::vector<std::string> args = {"PFADD", key};
    for (int i = first; i < end; ++i) {
      args.push_back("element:" + std::to_string(i));
    }
    return client->command(args);
  }
  World world;
  std::unique_ptr<Client> client = world.connect();
};

TEST_F(HyperLogLogCommands, CountDifferentElements) {
  EXPECT_EQ(client->command("PFCOUNT h"), ":0\r\n");
  EXPECT_EQ(client->command("PFADD h a b a"), ":1\r\n");
  EXPECT_EQ(client->command("PFADD h b"), ":0\r\n");
  EXPECT_EQ(client->command("PFCOUNT h"), ":2\r\n");
  EXPECT_EQ(client->command("PFADD i b c"), ":1\r\n");
  EXPECT_EQ(client->command("PFCOUNT h i none"), ":3\r\n");
  EXPECT_EQ(client->command("PFMERGE h i"), "+OK\r\n");
  EXPECT_EQ(client->command("PFCOUNT h"), ":3\r\n");
}

TEST_F(HyperLogLogCommands, OfManyTheyGiveAnEstimate) {
  for (const int count : {100, 3000, 100000}) {
    for (int first = 0; first < count; first += 1000) {
      add("h", first, std::min(first + 1000, count));
    }
    const int estimate = std::stoi(client->command("PFCOUNT h").substr(1));
    EXPECT_NEAR(estimate, count, count * 0.02);
  }
}

TEST_F(HyperLogLogCommands, OtherValuesAreRefused) {
  client->command("SET s text");
  client->command("SADD m x");
  const std::string none = "-WRONGTYPE Key is not a valid HyperLogLog string value.\r\n";
  const std::string other_type =
      "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n";
  for (const char* command : {"PFADD ", "PFCOUNT ", "PFMERGE d "}) {
    EXPECT_EQ(client->command(std::string(command) + "s"), none);
    EXPECT_EQ(client->command(std::string(command) + "m"), other_type);
  }
  const std::string damaged = "HYLL\x01" + std::string(11, '\0') + "\x7f\xfe";
  EXPECT_EQ(client->command(std::vector<std::string>{"SET", "s", damaged}), "+OK\r\n");
  EXPECT_EQ(client->command("PFCOUNT s"), "-INVALIDOBJ Corrupted HLL object detected\r\n");
}

TEST_F(HyperLogLogCommands, KeysOfOneCommandLieTogether) {
  client->command("SELECT 18");
  const std::string apart = "-CROSSSLOT Keys in request don't hash to the same slot\r\n";
  EXPECT_EQ(client->command("PFCOUNT {t}a b"), apart);
  EXPECT_EQ(client->command("PFMERGE {t}a b"), apart);
  EXPECT_EQ(client->command("PFCOUNT {t}a {t}b"), ":0\r\n");
}

}  // namespace
}  // namespace ostraka::gateway::resp
