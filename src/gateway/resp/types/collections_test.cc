// Hashes and sets: RESP2 and RESP3, errors, paging, sharded databases, and cluster versions without
// collections. tests/redis compares the replies with Redis.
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

constexpr const char* kWrongType =
    "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n";

struct Step {
  const char* command;
  std::string reply;
};

class CollectionCommands : public ::testing::Test {
 protected:
  void play(std::initializer_list<Step> steps) {
    for (const Step& step : steps) {
      EXPECT_EQ(client->command(step.command), step.reply) << step.command;
    }
  }
  // Members m0, m1, …
  void add_members(const std::string& key, int count) {
    std::vector<std::string> args = {"SADD", key};
    for (int i = 0; i < count; ++i) {
      args.push_back("m" + std::to_string(i));
    }
    EXPECT_EQ(client->command(args), ":" + std::to_string(count) + "\r\n");
  }
  World world;
  std::unique_ptr<Client> client = world.connect();
};

TEST_F(CollectionCommands, RepliesOfBothProtocols) {
  client->command("HSET h a 1");
  client->command("SADD s a");
  play({{"HGETALL h", "*2\r\n$1\r\na\r\n$1\r\n1\r\n"},
        {"SMEMBERS s", "*1\r\n$1\r\na\r\n"},
        {"HRANDFIELD h 1 WITHVALUES", "*2\r\n$1\r\na\r\n$1\r\n1\r\n"}});
  client->command("HELLO 3");
  play({{"HGETALL h", "%1\r\n$1\r\na\r\n$1\r\n1\r\n"},
        {"HGETALL none", "%0\r\n"},
        {"HKEYS h", "*1\r\n$1\r\na\r\n"},
        {"SMEMBERS s", "~1\r\n$1\r\na\r\n"},
        {"SINTER s s", "~1\r\n$1\r\na\r\n"},
        {"HRANDFIELD h 1 WITHVALUES", "*1\r\n*2\r\n$1\r\na\r\n$1\r\n1\r\n"},
        {"SPOP s 5", "~1\r\n$1\r\na\r\n"}});
}

TEST_F(CollectionCommands, KeysOfEveryTypeAreKeys) {
  play({{"HSET h a 1", ":1\r\n"},
        {"SADD s a b", ":2\r\n"},
        {"SET t x", "+OK\r\n"},
        {"TYPE h", "+hash\r\n"},
        {"TYPE s", "+set\r\n"},
        {"TYPE t", "+string\r\n"},
        {"TYPE none", "+none\r\n"},
        {"DBSIZE", ":3\r\n"},
        {"SCAN 0 TYPE hash", "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nh\r\n"},
        {"MGET h t s", "*3\r\n$-1\r\n$1\r\nx\r\n$-1\r\n"},
        {"GET h", kWrongType},
        {"HSET s a 1", kWrongType},
        {"GETEX h EX x", kWrongType},
        {"OBJECT ENCODING h", "$8\r\nlistpack\r\n"},
        {"OBJECT REFCOUNT h", ":1\r\n"},
        {"EXPIRE h 100", ":1\r\n"},
        {"HSET h b 1", ":1\r\n"},
        {"TTL h", ":100\r\n"},
        {"RENAME h t", "+OK\r\n"},
        {"HLEN t", ":2\r\n"},
        {"SET s x", "+OK\r\n"},
        {"GET s", "$1\r\nx\r\n"}});
}

TEST_F(CollectionCommands, AWatchedSetHasChangedWithItsMembers) {
  const auto other = world.connect();
  client->command("SADD s a");
  client->command("WATCH s");
  other->command("SADD s a");  // already a member
  client->command("MULTI");
  client->command("SADD s b");
  EXPECT_EQ(client->command("EXEC"), "*1\r\n:1\r\n");
  client->command("WATCH s");
  other->command("SREM s a");
  client->command("MULTI");
  client->command("SADD s c");
  EXPECT_EQ(client->command("EXEC"), "*-1\r\n");
}

TEST_F(CollectionCommands, APageOfALargeSetGoesOnAtAnyNode) {
  add_members("s", 500);
  std::set<std::string> seen;
  std::string cursor = "0";
  do {
    const auto args = strings_of(client->command("SSCAN s " + cursor + " COUNT 50"));
    cursor = args.front();
    EXPECT_LE(args.size(), 52U);
    seen.insert(args.begin() + 1, args.end());
  } while (cursor != "0");
  EXPECT_EQ(seen.size(), 500U);
  play({{"SSCAN s 0 COUNT 0", "-ERR syntax error\r\n"},
        {"SSCAN s x", "-ERR invalid cursor\r\n"},
        {"SSCAN none 0 COUNT 0", "*2\r\n$1\r\n0\r\n*0\r\n"}});
}

TEST_F(CollectionCommands, FractionsAreAddedInAHash) {
  play({{"HINCRBYFLOAT h f 1.5", "$3\r\n1.5\r\n"},
        {"HINCRBYFLOAT h f 0.25", "$4\r\n1.75\r\n"},
        {"HSET h g x", ":1\r\n"},
        {"HINCRBYFLOAT h g 1", "-ERR hash value is not a float\r\n"},
        {"MULTI", "+OK\r\n"},
        {"HINCRBYFLOAT h f 1", "+QUEUED\r\n"},
        {"HINCRBYFLOAT h f 1", "+QUEUED\r\n"},
        {"HINCRBYFLOAT h new 1", "+QUEUED\r\n"},
        {"HGET h f", "+QUEUED\r\n"},
        {"EXEC", "*4\r\n$4\r\n2.75\r\n$4\r\n3.75\r\n$1\r\n1\r\n$4\r\n3.75\r\n"}});
}

TEST_F(CollectionCommands, SetsInShardsAreCombinedWhenTheyStayTogether) {
  const std::string apart = "-CROSSSLOT Keys in request don't hash to the same slot\r\n";
  play({{"SELECT 18", "+OK\r\n"},
        {"SADD {t}a x y", ":2\r\n"},
        {"SADD {t}b y z", ":2\r\n"},
        {"SINTER {t}a {t}b", "*1\r\n$1\r\ny\r\n"},
        {"SINTERCARD 2 {t}a {t}b", ":1\r\n"},
        {"SUNIONSTORE {t}c {t}a {t}b", ":3\r\n"},
        {"SMOVE {t}a {t}b x", ":1\r\n"},
        {"SINTER {t}a b", apart},
        {"SINTERCARD 2 {t}a b", apart},
        {"SDIFFSTORE b {t}a", apart},
        {"SMOVE {t}a b y", apart},
        {"COMMAND GETKEYS SINTERCARD 2 a b LIMIT 1", "*2\r\n$1\r\na\r\n$1\r\nb\r\n"}});
}

TEST_F(CollectionCommands, NamesMayBeLongerThan64Kilobytes) {
  const std::string name(70'000, 'n');
  EXPECT_EQ(client->command(std::vector<std::string>{"SADD", "s", name}), ":1\r\n");
  EXPECT_EQ(client->command(std::vector<std::string>{"SISMEMBER", "s", name}), ":1\r\n");
}

// A replica of an older release would refuse the entry that the others apply.
TEST_F(CollectionCommands, NamesHaveUpTo64KilobytesInAnOlderCluster) {
  world.info.version = model::ClusterVersion(4);
  const std::string name(65'537, 'n');
  const std::string refused = "-ERR a field or member is longer than 65536 bytes\r\n";
  EXPECT_EQ(client->command(std::vector<std::string>{"SADD", "s", "a", name}), refused);
  EXPECT_EQ(client->command(std::vector<std::string>{"HINCRBYFLOAT", "h", name, "1"}), refused);
  EXPECT_EQ(client->command(std::vector<std::string>{"HSET", "h", "a", name}), ":1\r\n");
  play({{"EXISTS s", ":0\r\n"}});
}

// Nodes of the previous release could neither read such an entry nor skip it.
TEST_F(CollectionCommands, NothingIsProposedBeforeTheClusterKnowsThem) {
  world.info.version = model::ClusterVersion(2);
  play({{"SADD s a",
         "-ERR only strings until every node runs this release and the cluster version is 3\r\n"},
        {"SET t x", "+OK\r\n"},
        {"TYPE t", "+string\r\n"},
        {"OBJECT ENCODING t", "$6\r\nembstr\r\n"},
        {"SCAN 0 TYPE string", "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nt\r\n"},
        {"SCAN 0 TYPE set", "*2\r\n$1\r\n0\r\n*0\r\n"}});
  world.info.catching_up = true;
  const std::string later =
      "-TRYAGAIN this node has just started and does not know yet what the cluster understands\r\n";
  play({{"SADD s a", later}, {"EVAL 'return 1' 0", later}, {"SET t y", "+OK\r\n"}});
  world.info.catching_up = false;
  world.info.version = {};
  play({{"SADD s a",
         "-NOLEADER the cluster begins when all its first members have been up together\r\n"}});
}

}  // namespace
}  // namespace ostraka::gateway::resp
