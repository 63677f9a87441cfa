// List commands. tests/redis compares the replies with Redis.
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <memory>
#include <string>

namespace ostraka::gateway::resp {
namespace {

using testing::Client;
using testing::World;

struct Step {
  const char* command;
  const char* reply;
};

class ListCommands : public ::testing::Test {
 protected:
  void play(std::initializer_list<Step> steps) {
    for (const Step& step : steps) {
      EXPECT_EQ(client->command(step.command), step.reply) << step.command;
    }
  }
  World world;
  std::unique_ptr<Client> client = world.connect();
};

TEST_F(ListCommands, AQueue) {
  play({{"RPUSH q a b c", ":3\r\n"},
        {"TYPE q", "+list\r\n"},
        {"LLEN q", ":3\r\n"},
        {"LPOP q", "$1\r\na\r\n"},
        {"LMOVE q done LEFT RIGHT", "$1\r\nb\r\n"},
        {"RPOPLPUSH q done", "$1\r\nc\r\n"},
        {"LRANGE done 0 -1", "*2\r\n$1\r\nc\r\n$1\r\nb\r\n"},
        {"EXISTS q", ":0\r\n"},
        {"LMPOP 2 q done RIGHT COUNT 5", "*2\r\n$4\r\ndone\r\n*2\r\n$1\r\nb\r\n$1\r\nc\r\n"}});
}

TEST_F(ListCommands, NothingHasTwoForms) {
  play({{"LPOP none", "$-1\r\n"},
        {"LPOP none 2", "*-1\r\n"},
        {"LMPOP 1 none LEFT", "*-1\r\n"},
        {"LINDEX none 0", "$-1\r\n"},
        {"LPOS none a", "$-1\r\n"},
        {"LPOS none a COUNT 0", "*0\r\n"}});
  client->command("HELLO 3");
  play({{"LPOP none", "_\r\n"}, {"LPOP none 2", "_\r\n"}, {"LMPOP 1 none LEFT", "_\r\n"}});
}

TEST_F(ListCommands, ABadIndexMattersWhereThereIsAList) {
  play({{"LSET l x 1", "-ERR no such key\r\n"},
        {"LINDEX l x", "$-1\r\n"},
        {"RPUSH l a", ":1\r\n"},
        {"LSET l x 1", "-ERR value is not an integer or out of range\r\n"},
        {"LINDEX l x", "-ERR value is not an integer or out of range\r\n"},
        {"LSET l 1 b", "-ERR index out of range\r\n"},
        {"LSET l -1 b", "+OK\r\n"},
        {"LINDEX l 0", "$1\r\nb\r\n"}});
}

TEST_F(ListCommands, InATransaction) {
  play({{"MULTI", "+OK\r\n"},
        {"RPUSH l a b", "+QUEUED\r\n"},
        {"LPOP l 1", "+QUEUED\r\n"},
        {"LMPOP 2 none l LEFT", "+QUEUED\r\n"},
        {"LPOP l 1", "+QUEUED\r\n"},
        {"EXEC", "*4\r\n:2\r\n*1\r\n$1\r\na\r\n*2\r\n$1\r\nl\r\n*1\r\n$1\r\nb\r\n*-1\r\n"}});
}

TEST_F(ListCommands, InShardsItemsMoveWhereListsStayTogether) {
  const char* const apart = "-CROSSSLOT Keys in request don't hash to the same slot\r\n";
  play({{"SELECT 18", "+OK\r\n"},
        {"RPUSH {t}a 1 2 3", ":3\r\n"},
        {"LMOVE {t}a {t}b LEFT LEFT", "$1\r\n1\r\n"},
        {"LMPOP 2 {t}none {t}b LEFT", "*2\r\n$4\r\n{t}b\r\n*1\r\n$1\r\n1\r\n"},
        {"LMOVE {t}a b LEFT LEFT", apart},
        {"RPOPLPUSH {t}a b", apart},
        {"LMPOP 2 b {t}a LEFT", apart},
        {"LRANGE {t}a 0 -1", "*2\r\n$1\r\n2\r\n$1\r\n3\r\n"}});
}

}  // namespace
}  // namespace ostraka::gateway::resp
