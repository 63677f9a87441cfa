// No command makes a string larger than 512 MB or, while all strings are plain, than the largest
// argument.
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace ostraka::gateway::resp {
namespace {

class StringLimit : public ::testing::Test {
 protected:
  static Options with_small_strings() {
    Options options;
    options.connection.requests.bulk_bytes_max = 100;
    return options;
  }

  const std::string too_long = "-ERR string exceeds maximum allowed size (proto-max-bulk-len)\r\n";
  testing::World world{with_small_strings()};
  std::unique_ptr<testing::Client> client = world.connect();
};

TEST_F(StringLimit, HoldsForEveryCommandThatGrowsAString) {
  world.info.version = model::kClusterVersionAppendLimit;
  EXPECT_EQ(client->command("APPEND k " + std::string(60, 'a')), ":60\r\n");
  EXPECT_EQ(client->command("APPEND k " + std::string(41, 'b')), too_long);
  EXPECT_EQ(client->command("APPEND k " + std::string(40, 'b')), ":100\r\n");
  EXPECT_EQ(client->command("APPEND k c"), too_long);
  EXPECT_EQ(client->command("SETRANGE k 100 c"), too_long);
  EXPECT_TRUE(client->command("SETBIT k 800 1").starts_with("-ERR bit offset"));
  EXPECT_TRUE(client->command("BITFIELD k SET u8 800 1").starts_with("-ERR bit offset"));
  client->command("MULTI");
  client->command("APPEND k c");
  EXPECT_EQ(client->command("EXEC"), "*1\r\n" + too_long);
  EXPECT_EQ(client->command("STRLEN k"), ":100\r\n");
}

TEST_F(StringLimit, IsThatOfRedisOnceStringsAreChunked) {
  world.router.raise_version(model::kClusterVersionChunkedStrings);
  EXPECT_EQ(client->command("SETRANGE k 536870910 a"), ":536870911\r\n");
  EXPECT_EQ(client->command("APPEND k bc"), too_long);
  EXPECT_EQ(client->command("APPEND k b"), ":536870912\r\n");
  EXPECT_EQ(client->command("SETRANGE k 536870912 c"), too_long);
  EXPECT_EQ(client->command("SETBIT k 4294967295 1"), ":0\r\n");
  EXPECT_TRUE(client->command("SETBIT k 4294967296 1").starts_with("-ERR bit offset"));
  EXPECT_EQ(client->command("BITFIELD k SET u8 4294967295 1"), too_long);
  EXPECT_EQ(client->command("GETRANGE k -2 -1"), "$2\r\nac\r\n");
}

// A replica of an older release would ignore the limit and diverge from the others.
TEST_F(StringLimit, AppendHasNoneWhileOlderNodesMayApplyIt) {
  world.info.version = model::ClusterVersion{3};
  client->command("SET k " + std::string(100, 'a'));
  EXPECT_EQ(client->command("APPEND k b"), ":101\r\n");
}

}  // namespace
}  // namespace ostraka::gateway::resp
