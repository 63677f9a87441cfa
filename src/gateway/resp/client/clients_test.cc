// CLIENT KILL, PAUSE and REPLY.
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

using base::Duration;
using testing::Client;
using testing::encode;
using testing::World;

class Clients : public ::testing::Test {
 protected:
  // A field of a connection's line in CLIENT LIST.
  std::string field(int id, const std::string& name) {
    const std::string line = client->command("CLIENT LIST ID " + std::to_string(id));
    const std::size_t at = line.find(" " + name + "=") + name.size() + 2;
    return line.substr(at, line.find(' ', at) - at);
  }

  World world;
  std::unique_ptr<Client> client = world.connect();  // number 1
  std::unique_ptr<Client> other = world.connect();   // number 2
};

// All clients on this network have the same address, and the old form also kills the caller.
TEST_F(Clients, AreKilledByTheirAddress) {
  EXPECT_EQ(client->command("CLIENT KILL 1.2.3.4:5"), "-ERR No such client\r\n");
  EXPECT_FALSE(other->is_closed());
  EXPECT_EQ(client->command("CLIENT KILL " + field(2, "addr")), "+OK\r\n");
  EXPECT_TRUE(other->is_closed());
  EXPECT_TRUE(client->is_closed());
  EXPECT_EQ(world.server().statistics().connections_open, 0U);
}

TEST_F(Clients, AreKilledWhenTheyFitEverythingThatIsGiven) {
  const auto listener = world.connect();
  listener->command("SUBSCRIBE news");
  EXPECT_EQ(client->command("CLIENT KILL ID 2 TYPE pubsub"), ":0\r\n");
  EXPECT_EQ(client->command("CLIENT KILL ID 2 LADDR 1.2.3.4:5"), ":0\r\n");
  EXPECT_EQ(client->command("CLIENT KILL TYPE replica"), ":0\r\n");
  EXPECT_FALSE(other->is_closed());
  EXPECT_EQ(client->command("CLIENT KILL TYPE PubSub USER default"), ":1\r\n");
  EXPECT_TRUE(listener->is_closed());
  EXPECT_EQ(client->command("CLIENT KILL ADDR " + field(2, "addr") + " id 2"), ":1\r\n");
  EXPECT_TRUE(other->is_closed());
  EXPECT_EQ(client->command("CLIENT KILL LADDR " + field(1, "laddr")), ":0\r\n");
  EXPECT_EQ(client->command("CLIENT KILL TYPE normal SKIPME yes"), ":0\r\n");
  EXPECT_EQ(client->command("CLIENT KILL TYPE normal SKIPME no"), ":1\r\n");
  EXPECT_TRUE(client->is_closed());
}

TEST_F(Clients, KillNamesWhatIsWrong) {
  const std::pair<const char*, const char*> cases[] = {
      {"ID 0", "-ERR client-id should be greater than 0\r\n"},
      {"ID x", "-ERR client-id should be greater than 0\r\n"},
      {"TYPE x", "-ERR Unknown client type 'x'\r\n"},
      {"USER x", "-ERR No such user 'x'\r\n"},
      {"SKIPME x", "-ERR syntax error\r\n"},
      {"ID 99 TYPE", "-ERR syntax error\r\n"},
      {"TYPE x ID", "-ERR Unknown client type 'x'\r\n"},
      {"MAXAGE 1", "-ERR syntax error\r\n"},
  };
  for (const auto& [options, error] : cases) {
    EXPECT_EQ(client->command(std::string("CLIENT KILL ") + options), error) << options;
  }
}

TEST_F(Clients, AWaitingOneIsKilledAndTakesNothing) {
  EXPECT_EQ(other->command("BLPOP list 0"), "");
  EXPECT_EQ(client->command("CLIENT KILL ID 2"), ":1\r\n");
  EXPECT_TRUE(other->is_closed());
  EXPECT_EQ(client->command("RPUSH list a"), ":1\r\n");
  EXPECT_EQ(client->command("LLEN list"), ":1\r\n");
}

TEST_F(Clients, APauseOfWritesLetsReadsPass) {
  client->command("SET k v");
  for (const char* queued : {"MULTI", "SET k in-exec"}) {
    other->command(queued);
  }
  EXPECT_EQ(client->command("CLIENT PAUSE 10000 WRITE"), "+OK\r\n");
  EXPECT_EQ(client->command("CLIENT PAUSE 1 WRITE"), "+OK\r\n");  // does not shorten it
  const auto third = world.connect();
  EXPECT_EQ(third->command("GET k"), "$1\r\nv\r\n");
  EXPECT_EQ(third->command("SET k"), "-ERR wrong number of arguments for 'set' command\r\n");
  EXPECT_EQ(third->ask(encode({"SET", "k", "w"}) + encode({"GET", "k"})), "");
  EXPECT_EQ(other->command("EXEC"), "");
  EXPECT_EQ(field(2, "flags"), "xb");
  EXPECT_NE(client->command("INFO clients").find("blocked_clients:2\r\n"), std::string::npos);
  EXPECT_EQ(client->command("CLIENT UNBLOCK 2"), ":0\r\n");
  EXPECT_EQ(client->command("GET k"), "$1\r\nv\r\n");
  EXPECT_EQ(client->command("CLIENT UNPAUSE"), "+OK\r\n");
  EXPECT_EQ(third->take(), "+OK\r\n$1\r\nw\r\n");
  EXPECT_EQ(other->take(), "*1\r\n+OK\r\n");
  EXPECT_NE(client->command("INFO clients").find("blocked_clients:0\r\n"), std::string::npos);
}

TEST_F(Clients, APauseIsConfirmedWhenTheEarlierWritesHaveFinished) {
  const auto waiter = world.connect();
  EXPECT_EQ(waiter->command("BLPOP list 0"), "");
  world.router.hold = true;
  EXPECT_EQ(other->command("RPUSH list a"), "");
  EXPECT_EQ(client->command("CLIENT PAUSE 100000 WRITE"), "");
  world.run(Duration::milliseconds(3100));
  EXPECT_TRUE(client->take().starts_with("-UNKNOWN the pause is in effect"));
  EXPECT_EQ(client->command("CLIENT PAUSE 100000 WRITE"), "");
  world.router.hold = false;
  world.router.release();
  world.run(Duration::milliseconds(100));
  EXPECT_EQ(other->take() + client->take(), ":1\r\n+OK\r\n");
}

TEST_F(Clients, APauseOfEverythingEndsAtItsTime) {
  client->command("CONFIG SET timeout 1");
  EXPECT_EQ(client->command("CLIENT PAUSE 3000"), "+OK\r\n");
  EXPECT_EQ(client->command("PING"), "");
  EXPECT_EQ(other->command("GET none"), "");
  world.run(Duration::milliseconds(2500));
  EXPECT_EQ(client->take() + other->take(), "");
  world.run(Duration::milliseconds(500));
  EXPECT_EQ(client->take(), "+PONG\r\n");
  EXPECT_EQ(other->take(), "$-1\r\n");
}

TEST_F(Clients, PauseNamesWhatIsWrong) {
  EXPECT_EQ(client->command("CLIENT PAUSE x"),
            "-ERR timeout is not an integer or out of range\r\n");
  EXPECT_EQ(client->command("CLIENT PAUSE -1"), "-ERR timeout is negative\r\n");
  EXPECT_EQ(client->command("CLIENT PAUSE 1 some"),
            "-ERR CLIENT PAUSE mode must be WRITE or ALL\r\n");
  EXPECT_EQ(client->command("CLIENT PAUSE 0"), "+OK\r\n");
  EXPECT_EQ(client->command("PING"), "+PONG\r\n");
}

TEST_F(Clients, RepliesAreLeftOutWhenAskedFor) {
  for (const bool later : {false, true}) {
    world.router.answer_later = later;
    EXPECT_EQ(client->ask(encode({"CLIENT", "REPLY", "SKIP"}) + encode({"SET", "k", "v"}) +
                          encode({"GET", "k"}) + encode({"CLIENT", "REPLY", "SKIP"}) +
                          encode({"PING"}) + encode({"PING", "x"})),
              "$1\r\nv\r\n$1\r\nx\r\n");
    EXPECT_EQ(client->command("CLIENT REPLY OFF"), "");
    for (const char* args : {"SET k w", "PING", "NOPE", "GET", "KEYS *", "BLPOP l 0.001",
                             "CLIENT REPLY SKIP", "CLIENT REPLY nope", "PUBLISH news x"}) {
      EXPECT_EQ(client->command(args), "") << args;
    }
    EXPECT_EQ(client->ask(encode({"GET", "k"}) + encode({"CLIENT", "REPLY", "ON"}) +
                          encode({"GET", "k"})),
              "+OK\r\n$1\r\nw\r\n");
  }
  EXPECT_EQ(client->command("CLIENT REPLY nope"), "-ERR syntax error\r\n");
  client->command("MULTI");
  EXPECT_EQ(client->command("CLIENT REPLY OFF"),
            "-ERR Command not allowed inside a transaction\r\n");
}

TEST_F(Clients, MessagesComeWithoutReplies) {
  client->command("CLIENT REPLY OFF");
  EXPECT_EQ(client->command("SUBSCRIBE news"), "*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n");
  other->command("PUBLISH news x");
  EXPECT_EQ(client->take(), encode({"message", "news", "x"}));
  EXPECT_EQ(client->command("RESET"), "+RESET\r\n");
  EXPECT_EQ(client->command("PING"), "+PONG\r\n");
}

TEST(PausedWrites, LetScriptsPassThatCannotWrite) {
  testing::World world;
  const auto client = world.connect();
  client->command("CLIENT PAUSE 100000 WRITE");
  const std::string text = "#!lua flags=no-writes\nreturn 1";
  EXPECT_EQ(client->command({"EVAL_RO", "return 1", "0"}), ":1\r\n");
  client->command("MULTI");
  client->command({"EVAL", text, "0"});
  EXPECT_EQ(client->command("EXEC"), "*1\r\n:1\r\n");
  EXPECT_EQ(client->command({"EVAL", "return 1", "0"}), "");
}

}  // namespace
}  // namespace ostraka::gateway::resp
