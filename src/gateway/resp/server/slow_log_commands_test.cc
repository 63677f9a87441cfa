// SLOWLOG and LATENCY: what counts as slow, what is shown of it, and how much is kept.
#include "gateway/resp/server/latency_events.h"
#include "gateway/resp/server/slow_log.h"
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using base::Duration;
using testing::Client;
using testing::encode;
using testing::strings_of;
using testing::World;

using Texts = std::vector<std::string>;

class Slow : public ::testing::Test {
 protected:
  // Runs a command whose reply takes about 50 ms.
  std::string run_slowly(const Texts& args) {
    world.router.hold = true;
    EXPECT_EQ(client->command(args), "");
    world.router.release();
    world.settle();
    return client->take();
  }
  // The arguments of the newest entry.
  Texts newest() {
    Texts strings = strings_of(client->command("SLOWLOG GET 1"));
    strings.resize(strings.size() < 2 ? 0 : strings.size() - 2);  // address and name
    return strings;
  }

  World world;
  std::unique_ptr<Client> client = world.connect();
};

TEST_F(Slow, TheLogHasWhatTookLongWithItsClient) {
  client->command("CLIENT SETNAME me");
  client->command("SET fast 1");
  EXPECT_EQ(client->command("SLOWLOG LEN"), ":0\r\n");
  EXPECT_EQ(client->command("SLOWLOG GET"), "*0\r\n");
  EXPECT_EQ(run_slowly({"SET", "k", "v", "EX", "10"}), "+OK\r\n");
  EXPECT_EQ(run_slowly({"GET", "k"}), "$1\r\nv\r\n");
  EXPECT_EQ(client->command("SLOWLOG LEN"), ":2\r\n");
  const std::string log = client->command("SLOWLOG GET");
  EXPECT_TRUE(log.starts_with("*2\r\n*6\r\n:1\r\n:")) << log;
  const Texts strings = strings_of(log);
  ASSERT_EQ(strings.size(), 11U) << log;
  EXPECT_EQ(Texts(strings.begin(), strings.begin() + 2), (Texts{"GET", "k"}));
  EXPECT_EQ(Texts(strings.begin() + 4, strings.begin() + 9), (Texts{"SET", "k", "v", "EX", "10"}));
  EXPECT_NE(client->command("CLIENT LIST").find(" addr=" + strings[9] + " "), std::string::npos);
  EXPECT_EQ(strings[10], "me");
  EXPECT_EQ(client->command("SLOWLOG RESET"), "+OK\r\n");
  EXPECT_EQ(client->command("SLOWLOG LEN"), ":0\r\n");
  run_slowly({"GET", "k"});
  EXPECT_TRUE(client->command("SLOWLOG GET -1").starts_with("*1\r\n*6\r\n:2\r\n"));
}

TEST_F(Slow, SlowlogNamesWhatIsWrong) {
  for (const char* count : {"-2", "x"}) {
    EXPECT_EQ(client->command(std::string("SLOWLOG GET ") + count),
              "-ERR count should be greater than or equal to -1\r\n");
  }
  EXPECT_EQ(
      client->command("SLOWLOG GET 1 2"),
      "-ERR unknown subcommand or wrong number of arguments for 'GET'. Try SLOWLOG HELP.\r\n");
}

TEST_F(Slow, LongRequestsAreShortened) {
  const std::string shown = std::string(128, 'v') + "... (872 more bytes)";
  run_slowly({"SET", "k", std::string(1000, 'v'), "EX", "10"});
  EXPECT_EQ(newest(), (Texts{"SET", "k", shown, "EX", "10"}));
  run_slowly({"SET", "k", std::string(129, 'v')});
  EXPECT_EQ(newest().back(), std::string(128, 'v') + "... (1 more bytes)");
  Texts many{"MSET"};
  many.resize(41, "x");
  run_slowly(many);
  many.resize(31);
  many.emplace_back("... (10 more arguments)");
  EXPECT_EQ(newest(), many);
}

TEST_F(Slow, ThresholdAndLengthAreSettings) {
  EXPECT_EQ(client->command("CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 3"), "+OK\r\n");
  for (const char* args : {"SET k v", "GET k", "KEYS *", "PING", "GET"}) {
    client->command(args);
  }
  EXPECT_EQ(client->command("SLOWLOG LEN"), ":3\r\n");
  EXPECT_EQ(client->command("CONFIG SET slowlog-log-slower-than -1"), "+OK\r\n");
  client->command("SLOWLOG RESET");
  run_slowly({"GET", "k"});
  EXPECT_EQ(client->command("SLOWLOG LEN"), ":0\r\n");
  EXPECT_EQ(client->command("CONFIG GET slowlog-log-slower-than"),
            "*2\r\n$23\r\nslowlog-log-slower-than\r\n$2\r\n-1\r\n");
  EXPECT_TRUE(client->command("CONFIG SET slowlog-log-slower-than -2").starts_with("-ERR CONFIG"));
}

TEST_F(Slow, PasswordsAreNotInTheLog) {
  client->command("CONFIG SET slowlog-log-slower-than 0");
  for (const char* args :
       {"AUTH secret", "AUTH default secret", "AUTH a b secret", "HELLO 2 AUTH default secret",
        "HELLO 2 SETNAME auth AUTH default secret", "CONFIG SET requirepass secret",
        "ACL SETUSER a on >secret", "MIGRATE host 1 k 0 5 AUTH secret",
        "MIGRATE host 1 k 0 5 AUTH2 user secret"}) {
    client->command(args);
    EXPECT_EQ(newest().back(), "(redacted)") << args;
  }
  EXPECT_EQ(client->command("SLOWLOG GET -1").find("secret"), std::string::npos);
}

TEST_F(Slow, WaitingDoesNotCount) {
  const auto other = world.connect();
  EXPECT_EQ(other->command("BLPOP list 0"), "");
  client->command("RPUSH list a");
  EXPECT_EQ(other->take(), "*2\r\n$4\r\nlist\r\n$1\r\na\r\n");
  client->command("CLIENT PAUSE 1000 WRITE");
  EXPECT_EQ(other->command("SET k v"), "");
  world.run(Duration::seconds(1));
  EXPECT_EQ(other->take(), "+OK\r\n");
  EXPECT_EQ(client->command("SLOWLOG LEN"), ":0\r\n");
  // PUBLISH waits for earlier commands.
  world.router.hold = true;
  client->ask(encode({"SET", "k", "w"}) + encode({"PUBLISH", "news", "x"}));
  world.router.release();
  world.settle();
  EXPECT_EQ(client->take(), "+OK\r\n:0\r\n");
  EXPECT_EQ(client->command("SLOWLOG LEN"), ":1\r\n");
  EXPECT_EQ(newest(), (Texts{"SET", "k", "w"}));
  const std::string statistics = client->command("INFO commandstats");
  for (const char* command : {"blpop", "publish"}) {
    const std::string line = "cmdstat_" + std::string(command) + ":calls=1,usec=0,";
    EXPECT_NE(statistics.find(line), std::string::npos) << statistics;
  }
}

TEST_F(Slow, APipelineCountsItsTimeOnce) {
  const auto microseconds_of = [this](int commands) {
    client->command("CONFIG RESETSTAT");
    std::string pipeline;
    for (int i = 0; i < commands; ++i) {
      pipeline += encode({"SET", "k", "v"});
    }
    world.router.hold = true;
    client->ask(pipeline);
    world.router.release();
    world.settle();
    client->take();
    const std::string all = client->command("INFO commandstats");
    const std::string line = "cmdstat_set:calls=" + std::to_string(commands) + ",usec=";
    return std::stoll(all.substr(all.find(line) + line.size()));
  };
  const std::int64_t of_one = microseconds_of(1);
  EXPECT_GT(of_one, 0);
  EXPECT_LT(microseconds_of(20), 2 * of_one);
}

TEST(CommandStatistics, TheWayToTheDisksIsNotCounted) {
  World* running = nullptr;
  Options options;
  options.turn_began = [&running] { return running->executor.now() - Duration::microseconds(7); };
  World world(options);
  running = &world;
  const auto client = world.connect();
  world.router.hold = true;
  client->command("SET k v");
  world.router.release();
  world.settle();
  client->take();
  const std::string statistics = client->command("INFO commandstats");
  EXPECT_NE(statistics.find("cmdstat_set:calls=1,usec=7,"), std::string::npos) << statistics;
  EXPECT_EQ(client->command("SLOWLOG LEN"), ":1\r\n");
}

TEST(SlowLog, IsBoundedInEntriesAndBytes) {
  SlowLog log;
  for (int i = 0; i < 10; ++i) {
    log.add({.unix_seconds = i}, 4);
  }
  ASSERT_EQ(log.entries().size(), 4U);
  EXPECT_EQ(log.entries().front().id, 9U);
  EXPECT_EQ(log.entries().back().unix_seconds, 6);
  for (int i = 0; i < 10; ++i) {
    log.add({.args = std::string(SlowLog::kBytesMax / 3, 'x')}, 1000);
  }
  EXPECT_EQ(log.entries().size(), 2U);
  log.add({}, 0);
  EXPECT_TRUE(log.entries().empty());
}

TEST_F(Slow, LatencyHasEventsAboveItsThreshold) {
  run_slowly({"SET", "k", "v"});
  EXPECT_EQ(client->command("LATENCY LATEST"), "*0\r\n");
  EXPECT_NE(client->command("LATENCY DOCTOR").find("latency-monitor-threshold"), std::string::npos);
  EXPECT_EQ(client->command("CONFIG SET latency-monitor-threshold 20"), "+OK\r\n");
  client->command("GET k");
  EXPECT_EQ(client->command("LATENCY LATEST"), "*0\r\n");
  run_slowly({"SET", "k", "v"});
  run_slowly({"GET", "k"});
  EXPECT_EQ(strings_of(client->command("LATENCY LATEST")), (Texts{"command", "fast-command"}));
  EXPECT_TRUE(client->command("LATENCY HISTORY command").starts_with("*1\r\n*2\r\n:"));
  EXPECT_EQ(client->command("LATENCY HISTORY nope"), "*0\r\n");
  const std::string graph = client->command("LATENCY GRAPH command");
  EXPECT_TRUE(graph.contains("command - high ") && graph.ends_with("###\n\r\n")) << graph;
  EXPECT_EQ(client->command("LATENCY GRAPH nope"),
            "-ERR No samples available for event 'nope'\r\n");
  EXPECT_NE(client->command("LATENCY DOCTOR").find("fast-command: in 1 of"), std::string::npos);
  EXPECT_EQ(client->command("LATENCY RESET command nope"), ":1\r\n");
  EXPECT_EQ(client->command("LATENCY RESET"), ":1\r\n");
  EXPECT_EQ(client->command("LATENCY LATEST"), "*0\r\n");
}

TEST(LatencyEvents, KeepTheWorstOfASecondAndABoundedNumber) {
  LatencyEvents events;
  events.add("command", {.unix_seconds = 1, .milliseconds = 30});
  events.add("command", {.unix_seconds = 1, .milliseconds = 50});
  events.add("command", {.unix_seconds = 1, .milliseconds = 40});
  ASSERT_EQ(events.find("command")->samples.size(), 1U);
  EXPECT_EQ(events.find("command")->samples.front().milliseconds, 50);
  for (int second = 2; second < 1000; ++second) {
    events.add("command", {.unix_seconds = second, .milliseconds = 20});
  }
  EXPECT_EQ(events.find("command")->samples.size(), LatencyEvents::kSamplesMax);
  EXPECT_EQ(events.find("command")->milliseconds_max, 50);
}

TEST_F(Slow, TheHistogramHasPowersOfTwo) {
  client->command("SET k v");
  run_slowly({"SET", "k", "v"});
  client->command("CLIENT ID");
  EXPECT_EQ(client->command("LATENCY HISTOGRAM set get nope"),
            "*2\r\n$3\r\nset\r\n*4\r\n$5\r\ncalls\r\n:2\r\n$14\r\nhistogram_usec\r\n*4\r\n"
            ":1\r\n:1\r\n:67633\r\n:2\r\n");
  EXPECT_EQ(strings_of(client->command("LATENCY HISTOGRAM client")).front(), "client|id");
  EXPECT_TRUE(client->command("LATENCY HISTOGRAM").starts_with("*6\r\n"));  // includes this command
}

}  // namespace
}  // namespace ostraka::gateway::resp
