// MONITOR: what is shown, what is hidden, and which monitors are disconnected.
#include "gateway/resp/server/monitors.h"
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

class Monitor : public ::testing::Test {
 protected:
  // What has been shown since the last call, without times and addresses.
  std::string seen() {
    std::string lines = watcher->take();
    std::string text;
    for (std::size_t at = 0; at < lines.size();) {
      const std::size_t end = lines.find("\r\n", at);
      const std::string line = lines.substr(at, end - at);
      text += line.substr(line.find('[') + 1, 1) + line.substr(line.find(']') + 1) + "\n";
      at = end + 2;
    }
    return text;
  }

  World world;
  std::unique_ptr<Client> client = world.connect();
  std::unique_ptr<Client> watcher = world.connect();
};

TEST_F(Monitor, ShowsWhatIsCarriedOut) {
  EXPECT_EQ(watcher->command("MONITOR"), "+OK\r\n");
  client->command("set k v");
  const std::string line = watcher->take();
  EXPECT_TRUE(line.starts_with("+")) << line;
  EXPECT_TRUE(line.ends_with("] \"set\" \"k\" \"v\"\r\n")) << line;
  const std::size_t address = line.find("[0 ") + 3;
  EXPECT_NE(client->command("CLIENT LIST ID 1")
                .find(" addr=" + line.substr(address, line.find(']') - address) + " "),
            std::string::npos);
  EXPECT_EQ(seen(), "");  // an admin command
  client->command("SELECT 3");
  client->command("GET k");
  client->command("GET");
  client->command("NOPE");
  EXPECT_EQ(seen(), "0 \"SELECT\" \"3\"\n3 \"GET\" \"k\"\n");
  client->command(std::vector<std::string>{"ECHO", "a\"\\\n\xff"});
  EXPECT_EQ(seen(), "3 \"ECHO\" \"a\\\"\\\\\\n\\xff\"\n");
}

TEST_F(Monitor, TransactionsAreShownWhenTheyRun) {
  watcher->command("MONITOR");
  for (const char* args : {"MULTI", "SET k v", "SELECT 2", "GET k"}) {
    client->command(args);
  }
  EXPECT_EQ(seen(), "0 \"MULTI\"\n");
  client->command("EXEC");
  EXPECT_EQ(seen(), "0 \"SET\" \"k\" \"v\"\n0 \"SELECT\" \"2\"\n2 \"GET\" \"k\"\n2 \"EXEC\"\n");
}

TEST_F(Monitor, PasswordsAreNeverShown) {
  watcher->command("MONITOR");
  for (const char* args : {"AUTH secret", "AUTH default secret", "HELLO 2 AUTH default secret",
                           "CONFIG SET requirepass secret"}) {
    client->command(args);
  }
  EXPECT_EQ(seen(),
            "0 \"AUTH\" \"(redacted)\"\n0 \"AUTH\" \"(redacted)\" \"(redacted)\"\n"
            "0 \"HELLO\" \"2\" \"AUTH\" \"(redacted)\" \"(redacted)\"\n");
}

TEST_F(Monitor, AWatcherOnlyWatches) {
  watcher->command("MONITOR");
  EXPECT_EQ(watcher->command("MONITOR"), "");
  EXPECT_EQ(watcher->command("GET k"), "-ERR Replica can't interact with the keyspace\r\n");
  EXPECT_EQ(watcher->command("SET k v"), "-ERR Replica can't interact with the keyspace\r\n");
  EXPECT_TRUE(watcher->command("PING").ends_with("+PONG\r\n"));
  EXPECT_NE(client->command("CLIENT LIST ID 2").find(" flags=O "), std::string::npos);
  EXPECT_EQ(watcher->command("RESET"), "+RESET\r\n");
  client->command("PING");
  EXPECT_EQ(watcher->take(), "");
  EXPECT_EQ(watcher->command("GET k"), "$-1\r\n");
}

TEST_F(Monitor, LongCommandsAreShortened) {
  const std::string word(5000, 'x');
  const std::string line = monitor_line(base::WallTime::from_milliseconds(1'002), 7, "a:1",
                                        std::vector<base::ByteView>{"SET", "k", word});
  EXPECT_EQ(line, "+1.002000 [7 a:1] \"SET\" \"k\" \"" + word.substr(0, 4096) +
                      "\"... (904 more bytes)\r\n");
  const std::vector<base::ByteView> many(1000, word);
  const std::string long_line = monitor_line({}, 0, "a:1", many);
  EXPECT_LT(long_line.size(), 75'000U);
  EXPECT_TRUE(long_line.ends_with(" more arguments)\r\n"));
}

TEST(MonitorBounds, AMonitorThatDoesNotReadIsDisconnected) {
  Options options;
  options.connection.monitor_bytes_max = 100'000;
  World world(options);
  const auto client = world.connect();
  const auto watcher = world.connect();
  const auto good = world.connect();
  watcher->command("MONITOR");
  good->command("MONITOR");
  watcher->stop_reading();
  std::string pings;
  for (int i = 0; i < 20; ++i) {
    pings += encode({"PING", std::string(1000, 'x')});
  }
  std::size_t shown = 0;
  for (int i = 0; i < 200 && world.server().statistics().connections_dropped == 0; ++i) {
    client->ask(pings);
    shown += good->take().size();
  }
  EXPECT_EQ(world.server().statistics().connections_dropped, 1U);
  EXPECT_EQ(world.server().statistics().connections_open, 2U);
  EXPECT_GE(shown, 100'000U);
  client->command("PING");
  EXPECT_TRUE(good->take().ends_with("] \"PING\"\r\n"));
}

}  // namespace
}  // namespace ostraka::gateway::resp
