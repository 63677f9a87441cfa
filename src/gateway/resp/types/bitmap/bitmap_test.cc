// Bitmap commands: arguments, errors and sharded databases. tests/redis compares the replies with
// Redis.
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <memory>
#include <string>

namespace ostraka::gateway::resp {
namespace {

using testing::Client;
using testing::World;

constexpr const char* kOk = "+OK\r\n";
constexpr const char* kSyntax = "-ERR syntax error\r\n";
constexpr const char* kNotInteger = "-ERR value is not an integer or out of range\r\n";
constexpr const char* kOffset = "-ERR bit offset is not an integer or out of range\r\n";
constexpr const char* kWrongType =
    "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n";

class BitCommands : public ::testing::Test {
 protected:
  struct Step {
    const char* command;
    const char* reply;
  };
  void play(std::initializer_list<Step> steps) {
    for (const Step& step : steps) {
      EXPECT_EQ(client->command(step.command), step.reply) << step.command;
    }
  }
  World world;
  std::unique_ptr<Client> client = world.connect();
};

TEST_F(BitCommands, OneBit) {
  play({{"SETBIT a 7 1", ":0\r\n"},
        {"SETBIT a 7 0", ":1\r\n"},
        {"SETBIT a 6 1", ":0\r\n"},
        {"GETBIT a 6", ":1\r\n"},
        {"GETBIT a 4294967295", ":0\r\n"},
        {"GET a", "$1\r\n\x02\r\n"},
        {"GETBIT a 4294967296", kOffset},
        {"SETBIT a 4294967296 1", kOffset},
        {"SETBIT a -1 1", kOffset},
        {"SETBIT a x 1", kOffset},
        {"SETBIT a 1 2", "-ERR bit is not an integer or out of range\r\n"},
        {"SADD s x", ":1\r\n"},
        {"SETBIT s 1 1", kWrongType},
        {"GETBIT s 1", kWrongType}});
}

TEST_F(BitCommands, CountsAndPositions) {
  play({{"BITCOUNT a x", ":0\r\n"},  // no key, so the arguments are not checked
        {"BITPOS a 1 x", ":-1\r\n"},
        {"BITPOS a 0 1 2 x", ":0\r\n"},
        {"SET a foobar", kOk},
        {"BITCOUNT a", ":26\r\n"},
        {"BITCOUNT a 1 1", ":6\r\n"},
        {"BITCOUNT a 5 30 BIT", ":17\r\n"},
        {"BITCOUNT a 0 0 byte", ":4\r\n"},
        {"BITCOUNT a -1 -2 x", ":0\r\n"},
        {"BITCOUNT a 1", ":22\r\n"},
        {"BITCOUNT a 0 1 x", kSyntax},
        {"BITCOUNT a 0 1 BIT x", kSyntax},
        {"BITCOUNT a 0 x", kNotInteger},
        {"BITPOS a 1", ":1\r\n"},
        {"BITPOS a 0 1", ":8\r\n"},
        {"BITPOS a 1 5 7 BIT", ":5\r\n"},
        {"BITPOS a 1 9", ":-1\r\n"},
        {"BITPOS a 2", "-ERR The bit argument must be 1 or 0.\r\n"},
        {"BITPOS a x", kNotInteger},
        {"BITPOS a 1 0 1 x", kSyntax},
        {"BITPOS a 1 0 x", kNotInteger},
        {"BITPOS a 1 0 1 BIT x", kSyntax},
        {"SADD s x", ":1\r\n"},
        {"BITCOUNT s 0", kWrongType},
        {"BITPOS s 1 x", kWrongType}});
  client->command(std::string("SET ones \xff\xff"));
  play({{"BITPOS ones 0", ":16\r\n"},
        {"BITPOS ones 0 1", ":16\r\n"},
        {"BITPOS ones 0 0 -1", ":-1\r\n"}});
}

TEST_F(BitCommands, Combinations) {
  play({{"SET a abc", kOk},
        {"SET b ABCD", kOk},
        {"BITOP and d a b", ":4\r\n"},
        {"GETRANGE d 0 2", "$3\r\nABC\r\n"},
        {"BITOP XOR d a b", ":4\r\n"},
        {"GET d", "$4\r\n   D\r\n"},
        {"BITOP OR d a none", ":3\r\n"},
        {"BITOP NOT d none", ":0\r\n"},
        {"EXISTS d", ":0\r\n"},
        {"BITOP NOT d a b", "-ERR BITOP NOT must be called with a single source key.\r\n"},
        {"BITOP NO d a", kSyntax},
        {"SELECT 18", kOk},
        {"BITOP AND {t}d {t}a {t}b", ":0\r\n"},
        {"BITOP AND {t}d {t}a b", "-CROSSSLOT Keys in request don't hash to the same slot\r\n"}});
}

TEST_F(BitCommands, Fields) {
  play(
      {{"BITFIELD f", "*0\r\n"},
       {"BITFIELD f GET u8 0", "*1\r\n:0\r\n"},
       {"EXISTS f", ":0\r\n"},
       {"BITFIELD f SET u8 #1 255 GET u4 #2 OVERFLOW FAIL INCRBY u8 #1 1 overflow sat INCRBY i8 0 "
        "200",
        "*4\r\n:0\r\n:15\r\n$-1\r\n:127\r\n"},
       {"BITFIELD_RO f GET i8 0 GET u16 0", "*2\r\n:127\r\n:32767\r\n"},
       {"BITFIELD_RO f SET u8 0 1", "-ERR BITFIELD_RO only supports the GET subcommand\r\n"},
       {"BITFIELD f GET u64 0",
        "-ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but "
        "i64 is.\r\n"},
       {"BITFIELD f GET u8", kSyntax},
       {"BITFIELD f NOPE u8 0", kSyntax},
       {"BITFIELD f OVERFLOW x", "-ERR Invalid OVERFLOW type specified\r\n"},
       {"BITFIELD f GET u8 -1", kOffset},
       {"BITFIELD f SET u8 0 x", kNotInteger},
       {"SADD s x", ":1\r\n"},
       {"BITFIELD s GET u8 0", kWrongType},
       {"BITFIELD s SET u8 0 1", kWrongType}});
}

TEST_F(BitCommands, AClusterOfAnEarlierVersionHasNone) {
  world.info.version = model::ClusterVersion(2);
  EXPECT_TRUE(client->command("SETBIT a 1 1").starts_with("-ERR only strings until"));
}

}  // namespace
}  // namespace ostraka::gateway::resp
