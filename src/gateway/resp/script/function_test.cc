// FUNCTION and FCALL.
#include "gateway/resp/script/function_dump.h"
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using testing::Client;
using testing::encode;
using testing::World;
using Words = std::vector<std::string>;

constexpr const char* kLibrary =
    "#!lua name=mine\n"
    "redis.register_function('put', function(keys, args) return redis.call('SET', keys[1], "
    "args[1]) "
    "end)\n"
    "redis.register_function{function_name='look', callback=function(keys) return "
    "redis.call('GET', "
    "keys[1]) end, flags={'no-writes'}, description='reads'}";

class Functions : public ::testing::Test {
 protected:
  World world;
  std::unique_ptr<Client> client = world.connect();

  std::string load(const std::string& code) { return client->command({"FUNCTION", "LOAD", code}); }
  std::string replace(const std::string& code) {
    return client->command({"FUNCTION", "LOAD", "REPLACE", code});
  }
};

TEST_F(Functions, AreCalledOnEveryNode) {
  EXPECT_EQ(load(kLibrary), "$4\r\nmine\r\n");
  EXPECT_EQ(client->command("FCALL put 1 k v"), "+OK\r\n");
  world.add_server({});
  world.connect_to = 1;
  const auto elsewhere = world.connect();
  EXPECT_EQ(elsewhere->command("FCALL look 1 k"), "$1\r\nv\r\n");
  EXPECT_EQ(elsewhere->command("FCALL_RO look 1 k"), "$1\r\nv\r\n");
  EXPECT_EQ(elsewhere->command("FCALL_RO put 1 k v"),
            "-ERR Can not execute a script with write flag using *_ro command.\r\n");
  EXPECT_EQ(elsewhere->command("FCALL none 0"), "-ERR Function not found\r\n");
  EXPECT_EQ(elsewhere->command("FCALL put x"), "-ERR Bad number of keys provided\r\n");
  EXPECT_EQ(elsewhere->ask(encode({"MULTI"}) + encode({"FCALL", "put", "1", "k", "w"}) +
                           encode({"GET", "k"}) + encode({"EXEC"})),
            "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n$1\r\nw\r\n");
}

TEST_F(Functions, LibrariesAreReplacedAsAWhole) {
  load(kLibrary);
  EXPECT_EQ(load(kLibrary), "-ERR Library 'mine' already exists\r\n");
  EXPECT_EQ(load("#!lua name=other\nredis.register_function('put', function() end)"),
            "-ERR Function put already exists\r\n");
  EXPECT_EQ(replace("#!lua name=mine\nredis.register_function('get', function() return 1 end)"),
            "$4\r\nmine\r\n");
  EXPECT_EQ(client->command("FCALL put 1 k v"), "-ERR Function not found\r\n");
  EXPECT_EQ(client->command("FCALL get 0"), ":1\r\n");
  EXPECT_EQ(client->command("FUNCTION DELETE mine"), "+OK\r\n");
  EXPECT_EQ(client->command("FUNCTION DELETE mine"), "-ERR Library not found\r\n");
  EXPECT_EQ(client->command("FCALL get 0"), "-ERR Function not found\r\n");
}

TEST_F(Functions, AreListed) {
  EXPECT_EQ(client->command("FUNCTION LIST"), "*0\r\n");
  load(kLibrary);
  load("#!lua name=other\nredis.register_function('more', function() end)");
  EXPECT_EQ(client->command("FUNCTION LIST LIBRARYNAME m*"),
            "*1\r\n*6\r\n$12\r\nlibrary_name\r\n$4\r\nmine\r\n$6\r\nengine\r\n$3\r\nLUA\r\n"
            "$9\r\nfunctions\r\n*2\r\n"
            "*6\r\n$4\r\nname\r\n$3\r\nput\r\n$11\r\ndescription\r\n$-1\r\n$5\r\nflags\r\n*0\r\n"
            "*6\r\n$4\r\nname\r\n$4\r\nlook\r\n$11\r\ndescription\r\n$5\r\nreads\r\n$5\r\nflags\r\n"
            "*1\r\n+no-writes\r\n");
  EXPECT_NE(client->command("FUNCTION LIST WITHCODE").find(kLibrary), std::string::npos);
  EXPECT_EQ(client->command("FUNCTION STATS"),
            "*4\r\n$14\r\nrunning_script\r\n$-1\r\n$7\r\nengines\r\n*2\r\n$3\r\nLUA\r\n*4\r\n"
            "$15\r\nlibraries_count\r\n:2\r\n$15\r\nfunctions_count\r\n:3\r\n");
  EXPECT_EQ(client->command("DBSIZE"), ":0\r\n");
  EXPECT_EQ(client->command("FUNCTION FLUSH"), "+OK\r\n");
  EXPECT_EQ(client->command("FUNCTION LIST"), "*0\r\n");
}

TEST_F(Functions, ManyLibrariesAreFound) {
  for (int i = 0; i < 40; ++i) {
    const std::string number = std::to_string(i);
    EXPECT_EQ(load("#!lua name=l" + number + "\nredis.register_function('f" + number +
                   "', function() return " + number + " end)")
                  .substr(0, 1),
              "$");
  }
  EXPECT_EQ(client->command("FUNCTION LIST").substr(0, 5), "*40\r\n");
  EXPECT_EQ(client->command("FCALL f39 0"), ":39\r\n");
}

TEST_F(Functions, MetadataIsChecked) {
  const std::string function = "\nredis.register_function('f', function() end)";
  EXPECT_EQ(load("return 1"), "-ERR Missing library metadata\r\n");
  EXPECT_EQ(load("#!lua" + function), "-ERR Library name was not given\r\n");
  EXPECT_EQ(load("#!js name=a" + function), "-ERR Engine 'js' not found\r\n");
  EXPECT_EQ(load("#!lua name=a flags=x" + function),
            "-ERR Invalid metadata value given: flags=x\r\n");
  EXPECT_TRUE(load("#!lua name=a-b" + function).starts_with("-ERR Library names can only"));
  EXPECT_EQ(load("#!lua name=a\nreturn 1"), "-ERR No functions registered\r\n");
}

TEST_F(Functions, DumpsAreRestored) {
  load(kLibrary);
  const std::string dump = testing::strings_of(client->command("FUNCTION DUMP")).front();
  const std::string again = client->command({"FUNCTION", "RESTORE", dump});
  EXPECT_EQ(again, "-ERR Library mine already exists\r\n");
  client->command("FUNCTION FLUSH");
  EXPECT_EQ(client->command({"FUNCTION", "RESTORE", dump}), "+OK\r\n");
  EXPECT_EQ(client->command("FCALL put 1 k v"), "+OK\r\n");
  EXPECT_EQ(client->command({"FUNCTION", "RESTORE", dump, "REPLACE"}), "+OK\r\n");
  EXPECT_EQ(client->command({"FUNCTION", "RESTORE", dump, "FLUSH"}), "+OK\r\n");
  std::string damaged = dump;
  damaged[10] ^= 1;
  EXPECT_EQ(client->command({"FUNCTION", "RESTORE", damaged}),
            "-ERR DUMP payload version or checksum are wrong\r\n");
}

// A compressed dump of one library, produced by redis-server 7.0.15.
TEST(FunctionDump, OfRedisIsRead) {
  static constexpr unsigned char kDump[] = {
      0xf5, 0xc3, 0x40, 0x54, 0x40, 0x7e, 0x1f, 0x23, 0x21, 0x6c, 0x75, 0x61, 0x20, 0x6e, 0x61,
      0x6d, 0x65, 0x3d, 0x6c, 0x69, 0x62, 0x0a, 0x72, 0x65, 0x64, 0x69, 0x73, 0x2e, 0x72, 0x65,
      0x67, 0x69, 0x73, 0x74, 0x65, 0x72, 0x5f, 0x66, 0x75, 0x0d, 0x6e, 0x63, 0x74, 0x69, 0x6f,
      0x6e, 0x28, 0x27, 0x6f, 0x6e, 0x65, 0x27, 0x2c, 0x20, 0xe0, 0x00, 0x0f, 0x0e, 0x29, 0x20,
      0x72, 0x65, 0x74, 0x75, 0x72, 0x6e, 0x20, 0x31, 0x20, 0x65, 0x6e, 0x64, 0x29, 0xe0, 0x11,
      0x37, 0x02, 0x74, 0x77, 0x6f, 0xe0, 0x0c, 0x37, 0x00, 0x32, 0x20, 0x37, 0x01, 0x64, 0x29,
      0x0a, 0x00, 0x22, 0x86, 0xdf, 0xff, 0x86, 0x02, 0x20, 0x99};
  const auto codes = read_function_dump({reinterpret_cast<const char*>(kDump), sizeof(kDump)});
  ASSERT_TRUE(codes.has_value());
  EXPECT_EQ(*codes,
            std::vector<std::string>{"#!lua name=lib\n"
                                     "redis.register_function('one', function() return 1 end)\n"
                                     "redis.register_function('two', function() return 2 end)"});
}

}  // namespace
}  // namespace ostraka::gateway::resp
