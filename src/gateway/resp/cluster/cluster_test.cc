// Redis Cluster addresses. Replies that are spelled out in full match redis-server 7.0, except for
// names and numbers.
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

namespace ostraka::gateway::resp {
namespace {

using testing::Client;
using testing::kSlotsDatabase;
using testing::ScriptedView;
using testing::World;

constexpr const char* kOk = "+OK\r\n";
constexpr const char* kNil = "$-1\r\n";

// Server 0 has an ordinary address; servers 1 to 3 are the cluster addresses of nodes a, b and c.
class ClusterAddress : public ::testing::Test {
 protected:
  ClusterAddress() {
    for (std::size_t node = 0; node < 3; ++node) {
      views.push_back(std::make_unique<ScriptedView>(world.router, node));
      Options options;
      options.cluster = views.back().get();
      world.add_server(options);
      world.connect_to = node + 1;
      clients.push_back(world.connect());
    }
    world.connect_to = 0;
    ordinary = world.connect();
  }
  void play(Client& client, std::initializer_list<std::pair<const char*, const char*>> steps) {
    for (const auto& [command, reply] : steps) {
      EXPECT_EQ(client.command(command), reply) << command;
    }
  }
  // Each node's reply to a counting command.
  std::vector<int> counts(const std::string& command) {
    std::vector<int> found;
    for (const auto& client : clients) {
      const std::string reply = client->command(command);
      found.push_back(reply.starts_with(':') ? std::stoi(reply.substr(1)) : -1);
    }
    return found;
  }

  std::vector<std::unique_ptr<ScriptedView>> views;  // outlive the servers
  World world;
  std::vector<std::unique_ptr<Client>> clients;
  std::unique_ptr<Client> ordinary;
};

// Slots: foo 12182, bar 5061, hello 866, a 15495, b 3300.
TEST_F(ClusterAddress, SendsClientsToTheLeader) {
  play(*clients[0],
       {{"SET foo 1", kOk},
        {"SET bar 1", "-MOVED 5061 10.0.0.1:7001\r\n"},
        {"GET bar", "-MOVED 5061 10.0.0.1:7001\r\n"},
        {"MSET {bar}1 1 {bar}2 2", "-MOVED 5061 10.0.0.1:7001\r\n"},
        {"MSET foo 1 bar 2", "-CROSSSLOT Keys in request don't hash to the same slot\r\n"},
        {"WATCH bar", "-MOVED 5061 10.0.0.1:7001\r\n"}});
  play(*clients[1], {{"SET bar 2", kOk}, {"GET foo", "-MOVED 12182 10.0.0.1:7000\r\n"}});
  // A read of several slots is not redirected.
  play(*clients[2],
       {{"MGET foo bar", "*2\r\n$1\r\n1\r\n$1\r\n2\r\n"}, {"EXISTS foo bar", ":2\r\n"}});
}

TEST_F(ClusterAddress, ServesWhatNobodyElseIsKnownToLead) {
  views[2]->map.ranges[2].leader = std::nullopt;
  play(*clients[2], {{"SET bar 1", kOk}, {"SET foo 1", "-MOVED 12182 10.0.0.1:7000\r\n"}});
}

TEST_F(ClusterAddress, ReadonlyReadsReplicasAndAskingAppliesOnce) {
  play(*clients[1], {{"SET bar 1", kOk}});
  play(*clients[2], {{"GET bar", "-MOVED 5061 10.0.0.1:7001\r\n"},
                     {"READONLY", kOk},
                     {"GET bar", "$1\r\n1\r\n"},
                     {"SET bar 2", "-MOVED 5061 10.0.0.1:7001\r\n"},
                     {"GET foo", "-MOVED 12182 10.0.0.1:7000\r\n"},  // there is no local replica
                     {"READWRITE", kOk},
                     {"GET bar", "-MOVED 5061 10.0.0.1:7001\r\n"},
                     {"ASKING", kOk},
                     {"SET bar 2", kOk},
                     {"SET bar 3", "-MOVED 5061 10.0.0.1:7001\r\n"}});
}

TEST_F(ClusterAddress, RefusesQueuedCommandsAtOnce) {
  constexpr const char* kAborted =
      "-EXECABORT Transaction discarded because of previous errors.\r\n";
  play(*clients[0], {{"MULTI", kOk},
                     {"SET bar 1", "-MOVED 5061 10.0.0.1:7001\r\n"},
                     {"EXEC", kAborted},
                     {"MULTI", kOk},
                     {"SET foo 1", "+QUEUED\r\n"},
                     {"SET hello 1", "+QUEUED\r\n"},
                     {"EXEC", "-CROSSSLOT Keys in request don't hash to the same slot\r\n"},
                     {"MULTI", kOk},
                     {"SET foo 1", "+QUEUED\r\n"},
                     {"INCR foo", "+QUEUED\r\n"},
                     {"EXEC", "*2\r\n+OK\r\n:2\r\n"}});
}

TEST_F(ClusterAddress, NamesItselfAsTheReasonOfARefusal) {
  play(*clients[0],
       {{"FCALL f 1 foo",
         "-ERR functions do not work on a Redis Cluster address: use EVAL, or the node's ordinary "
         "Redis address\r\n"},
        {"MULTI", kOk},
        {"DBSIZE", "+QUEUED\r\n"},
        {"EXEC", "-ERR 'dbsize' does not work inside MULTI on a Redis Cluster address\r\n"}});
}

TEST_F(ClusterAddress, HasOneDatabase) {
  play(*ordinary,
       {{"SELECT 18", kOk}, {"SET foo slots", kOk}, {"SELECT 0", kOk}, {"SET foo 0", kOk}});
  play(*clients[0],
       {{"GET foo", "$5\r\nslots\r\n"},
        {"SELECT 0", kOk},
        {"GET foo", "$5\r\nslots\r\n"},
        {"SELECT 1", "-ERR SELECT is not allowed in cluster mode\r\n"},
        {"SELECT 99", "-ERR SELECT is not allowed in cluster mode\r\n"},
        {"SELECT x", "-ERR value is not an integer or out of range\r\n"},
        {"COPY foo {foo}2 DB 0", ":1\r\n"},
        {"COPY foo {foo}2 DB 1",
         "-ERR Copying to another database is not allowed in cluster mode\r\n"},
        {"CONFIG GET cluster-enabled", "*2\r\n$15\r\ncluster-enabled\r\n$3\r\nyes\r\n"},
        {"FLUSHALL", kOk},
        {"GET foo", kNil}});
  EXPECT_NE(clients[0]->command("CLIENT INFO").find(" db=0 "), std::string::npos);
  EXPECT_NE(clients[0]->command("HELLO 2").find("$7\r\ncluster\r\n"), std::string::npos);
  const std::string info = clients[0]->command("INFO");
  EXPECT_NE(info.find("redis_mode:cluster\r\n"), std::string::npos);
  EXPECT_NE(info.find("cluster_enabled:1\r\n"), std::string::npos);
  play(*ordinary, {{"GET foo", "$1\r\n0\r\n"}});
}

TEST_F(ClusterAddress, FollowsTheKeyspaceOfItsName) {
  constexpr const char* kGone = "-CLUSTERDOWN The keyspace of this address does not exist\r\n";
  play(*clients[0], {{"SET foo 1", kOk}});
  world.router.sharded.drop(kSlotsDatabase);
  play(*clients[0], {{"GET foo", kGone}, {"DBSIZE", kGone}, {"PING", "+PONG\r\n"}});
  world.router.sharded.create(kSlotsDatabase, model::Partition::slots);
  play(*clients[0], {{"GET foo", kNil}, {"SET foo 2", kOk}});
}

// Each node has one role: c leads nothing, so it is a replica of the first leader that it follows.
TEST_F(ClusterAddress, ReportsWhichNodeHasWhichSlots) {
  const std::string a =
      "*4\r\n$8\r\n10.0.0.1\r\n:7000\r\n$40\r\n" + std::string(40, 'a') + "\r\n*0\r\n";
  const std::string b =
      "*4\r\n$8\r\n10.0.0.1\r\n:7001\r\n$40\r\n" + std::string(40, 'b') + "\r\n*0\r\n";
  const std::string c =
      "*4\r\n$8\r\n10.0.0.1\r\n:7002\r\n$40\r\n" + std::string(40, 'c') + "\r\n*0\r\n";
  for (const auto& client : clients) {
    EXPECT_EQ(client->command("CLUSTER SLOTS"), "*3\r\n*4\r\n:0\r\n:4999\r\n" + a + c +
                                                    "*4\r\n:5000\r\n:7999\r\n" + b + c +
                                                    "*3\r\n:8000\r\n:16383\r\n" + a);
  }
  const std::string nodes =
      std::string(40, 'a') + " 10.0.0.1:7000@0 master - 0 0 0 connected 0-4999 " + "8000-16383\n" +
      std::string(40, 'b') + " 10.0.0.1:7001@0 myself,master - 0 0 0 connected 5000-7999\n" +
      std::string(40, 'c') + " 10.0.0.1:7002@0 slave " + std::string(40, 'a') +
      " 0 0 0 connected\n";
  EXPECT_EQ(clients[1]->command("CLUSTER NODES"),
            "$" + std::to_string(nodes.size()) + "\r\n" + nodes + "\r\n");
  EXPECT_EQ(testing::strings_of(clients[1]->command("CLUSTER REPLICAS " + std::string(40, 'a'))),
            std::vector{std::string(40, 'c') + " 10.0.0.1:7002@0 slave " + std::string(40, 'a') +
                        " 0 0 0 connected"});
  EXPECT_EQ(clients[1]->command("CLUSTER SLAVES " + std::string(40, 'b')), "*0\r\n");
  EXPECT_EQ(clients[1]->command("CLUSTER REPLICAS " + std::string(40, 'c')),
            "-ERR The specified node is not a master\r\n");
  EXPECT_EQ(clients[1]->command("CLUSTER REPLICAS x"), "-ERR Unknown node x\r\n");
  EXPECT_TRUE(clients[1]->command("CLUSTER MEET a 1").contains("ostraka server --join"));
  EXPECT_EQ(clients[1]->command("CLUSTER MYSHARDID"), clients[1]->command("CLUSTER MYID"));
  EXPECT_EQ(clients[1]->command("CLUSTER MYID"), "$40\r\n" + std::string(40, 'b') + "\r\n");
  const std::string info = clients[1]->command("CLUSTER INFO");
  EXPECT_NE(info.find("cluster_state:ok\r\n"), std::string::npos);
  EXPECT_NE(info.find("cluster_known_nodes:3\r\ncluster_size:2\r\n"), std::string::npos);
  const std::string shards = clients[1]->command("CLUSTER SHARDS");
  EXPECT_TRUE(
      shards.starts_with("*2\r\n*4\r\n$5\r\nslots\r\n*4\r\n:0\r\n:4999\r\n:8000\r\n:16383\r\n"
                         "$5\r\nnodes\r\n*2\r\n*14\r\n$2\r\nid\r\n$40\r\naaaa"))
      << shards;
  EXPECT_EQ(clients[0]->command("CLUSTER COUNT-FAILURE-REPORTS " + std::string(40, 'b')), ":0\r\n");
  EXPECT_EQ(clients[0]->command("CLUSTER COUNT-FAILURE-REPORTS x"), "-ERR Unknown node x\r\n");
}

// Clients query every master and combine the replies.
TEST_F(ClusterAddress, ScansCoverTheNodesOwnSlots) {
  ordinary->command("SELECT 18");
  std::string filling;
  for (int i = 0; i < 1000; ++i) {
    filling += testing::encode({"SET", "some:long:prefix:" + std::to_string(i), "v"});
  }
  ordinary->ask(filling);
  for (const bool has_leaders : {true, false}) {
    const std::vector<int> sizes = counts("DBSIZE");
    EXPECT_EQ(sizes[0] + sizes[1] + sizes[2], 1000);
    EXPECT_GT(sizes[0], 500);
    std::multiset<std::string> seen;
    for (std::size_t node = 0; node < 3; ++node) {
      std::string cursor = "0";
      int found = 0;
      do {
        const auto page = testing::strings_of(clients[node]->command("SCAN " + cursor));
        ASSERT_FALSE(page.empty());
        cursor = page.front();
        seen.insert(page.begin() + 1, page.end());
        found += static_cast<int>(page.size()) - 1;
      } while (cursor != "0");
      EXPECT_EQ(found, sizes[node]);
      const auto keys = testing::strings_of(clients[node]->command("KEYS *"));
      EXPECT_EQ(static_cast<int>(keys.size()), sizes[node]);
    }
    EXPECT_EQ(seen.size(), 1000U);
    EXPECT_EQ(std::set<std::string>(seen.begin(), seen.end()).size(), 1000U);
    // Slots without a known leader still have an owner, and all nodes report the same owner.
    for (const auto& view : views) {
      view->map.ranges[has_leaders ? 1 : 0].leader = std::nullopt;
    }
  }
}

TEST_F(ClusterAddress, LooksIntoSlots) {
  play(*clients[0],
       {{"MSET {foo}1 1 {foo}2 2 {foo}3 3 foo 4", kOk},
        {"CLUSTER KEYSLOT foo", ":12182\r\n"},
        {"CLUSTER KEYSLOT x{foo}y", ":12182\r\n"},
        {"CLUSTER COUNTKEYSINSLOT 12182", ":4\r\n"},
        {"CLUSTER COUNTKEYSINSLOT 12183", ":0\r\n"},
        {"CLUSTER COUNTKEYSINSLOT 16383", ":0\r\n"},
        {"CLUSTER COUNTKEYSINSLOT 16384", "-ERR Invalid slot\r\n"},
        {"CLUSTER COUNTKEYSINSLOT x", "-ERR value is not an integer or out of range\r\n"},
        {"CLUSTER GETKEYSINSLOT 12182 2", "*2\r\n$3\r\nfoo\r\n$6\r\n{foo}1\r\n"},
        {"CLUSTER GETKEYSINSLOT 12182 0", "*0\r\n"},
        {"CLUSTER GETKEYSINSLOT 0 5", "*0\r\n"},
        {"CLUSTER GETKEYSINSLOT 12182 -1", "-ERR Invalid slot or number of keys\r\n"},
        {"CLUSTER GETKEYSINSLOT -1 1", "-ERR Invalid slot or number of keys\r\n"}});
}

TEST_F(ClusterAddress, IsNeededForAllButKeyslot) {
  constexpr const char* kDisabled = "-ERR This instance has cluster support disabled\r\n";
  play(*ordinary, {{"CLUSTER KEYSLOT foo", ":12182\r\n"},
                   {"CLUSTER SLOTS", kDisabled},
                   {"CLUSTER SHARDS", kDisabled},
                   {"CLUSTER NODES", kDisabled},
                   {"CLUSTER MYID", kDisabled},
                   {"CLUSTER INFO", kDisabled},
                   {"CLUSTER COUNTKEYSINSLOT x", kDisabled},
                   {"CLUSTER GETKEYSINSLOT 1 1", kDisabled},
                   {"CLUSTER COUNT-FAILURE-REPORTS x", kDisabled},
                   {"ASKING", kDisabled},
                   {"CLUSTER MEET a 1", kDisabled}});
}

}  // namespace
}  // namespace ostraka::gateway::resp
