// SORT. tests/redis compares the replies with Redis.
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using testing::Client;
using testing::strings_of;
using testing::World;

class SortOptions : public ::testing::Test {
 protected:
  struct Step {
    const char* command;
    const char* reply;
  };
  SortOptions() { client->command("RPUSH l 3 10 1 2"); }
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

TEST_F(SortOptions, ElementsOfAKey) {
  expect("SORT l", {"1", "2", "3", "10"});
  expect("SORT_RO l DESC LIMIT 1 2", {"3", "2"});
  expect("SORT l ALPHA", {"1", "10", "2", "3"});
  expect("SORT l LIMIT 3 100", {"10"});
  expect("SORT l LIMIT 4 1", {});
  expect("SORT l BY nosort DESC LIMIT 0 2", {"2", "1"});
  client->command("SADD s b a c");
  expect("SORT s ALPHA DESC", {"c", "b", "a"});
  client->command("ZADD z 3 a 1 b 2 c");
  expect("SORT z BY nosort", {"b", "c", "a"});
  play({{"SORT none", "*0\r\n"},
        {"SORT s", "-ERR One or more scores can't be converted into double\r\n"},
        {"SORT l LIMIT 1", "-ERR syntax error\r\n"},
        {"SORT l LIMIT 1 x", "-ERR value is not an integer or out of range\r\n"},
        {"SORT_RO l STORE d", "-ERR syntax error\r\n"},
        {"SET text x", "+OK\r\n"},
        {"SORT text", "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"}});
}

TEST_F(SortOptions, OtherKeysSayTheOrderAndTheAnswer) {
  client->command("MSET w1 30 w2 20 w3 10 name1 one name2 two");
  client->command("HSET h1 name uno");
  expect("SORT l BY w*", {"10", "3", "2", "1"});
  expect("SORT l BY w* DESC GET # GET name* LIMIT 0 2", {"1", "one", "2", "two"});
  play({{"SORT l GET h*->name", "*4\r\n$3\r\nuno\r\n$-1\r\n$-1\r\n$-1\r\n"},
        {"SORT l GET fixed LIMIT 0 1", "*1\r\n$-1\r\n"},
        {"SELECT 18", "+OK\r\n"},
        {"SORT l BY w*", "-ERR BY option of SORT denied in cluster mode.\r\n"},
        {"SORT l GET #", "-ERR GET option of SORT denied in cluster mode.\r\n"}});
}

TEST_F(SortOptions, TheResultIsStoredAsAList) {
  play({{"SORT l STORE d", ":4\r\n"}, {"TYPE d", "+list\r\n"}});
  expect("LRANGE d 0 -1", {"1", "2", "3", "10"});
  play({{"SORT l GET none* LIMIT 0 1 STORE d", ":1\r\n"},
        {"LRANGE d 0 -1", "*1\r\n$0\r\n\r\n"},
        {"SORT none STORE d", ":0\r\n"},
        {"EXISTS d", ":0\r\n"},
        {"COMMAND GETKEYS SORT a BY store GET x STORE b", "*2\r\n$1\r\na\r\n$1\r\nb\r\n"}});
}

TEST_F(SortOptions, ATransactionSeesWhatItWrote) {
  play({{"MULTI", "+OK\r\n"},
        {"RPUSH l 0", "+QUEUED\r\n"},
        {"SORT l LIMIT 0 1", "+QUEUED\r\n"},
        {"SORT l STORE d", "+QUEUED\r\n"},
        {"LLEN d", "+QUEUED\r\n"},
        {"EXEC", "*4\r\n:5\r\n*1\r\n$1\r\n0\r\n:5\r\n:5\r\n"}});
}

}  // namespace
}  // namespace ostraka::gateway::resp
