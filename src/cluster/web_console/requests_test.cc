#include "cluster/web_console/command_request.h"
#include "cluster/web_console/events.h"
#include "cluster/web_console/origin_policy.h"
#include "cluster/web_console/redis_bridge.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::web_console {
namespace {

using Headers = std::vector<std::pair<std::string_view, std::string_view>>;

bool passes(std::string_view path, Headers headers, bool is_open = false) {
  return origin_objection({.method = "GET",
                           .path = path,
                           .query = "",
                           .headers = std::move(headers),
                           .body = ""},
                          is_open)
      .empty();
}

base::Result<CommandRequest> checked(std::string_view body, bool is_read_only = false,
                                     std::string_view query = "", Headers headers = {}) {
  return read_command_request(
      {.method = "POST", .path = "/", .query = query, .headers = std::move(headers), .body = body},
      is_read_only);
}

TEST(OriginPolicy, RejectsOtherOrigins) {
  EXPECT_TRUE(passes("/admin/nodes", {{"Host", "db:1"}, {"Origin", "http://db:1"}}));
  EXPECT_TRUE(passes(
      "/admin/nodes",
      {{"Host", "behind:1"}, {"Origin", "https://proxy"}, {"Sec-Fetch-Site", "same-origin"}}));
  for (const char* origin : {"http://db:2", "http://db:1.example", "null", ""}) {
    EXPECT_FALSE(passes("/admin/nodes", {{"Host", "db:1"}, {"Origin", origin}})) << origin;
  }
  const Headers link{{"Sec-Fetch-Site", "same-site"}, {"Sec-Fetch-Mode", "navigate"}};
  EXPECT_TRUE(passes("/", link));
  EXPECT_FALSE(passes("/admin/nodes", link));
}

TEST(OriginPolicy, AnOpenNodeAnswersBrowsersOnlyAtFixedHosts) {
  for (const char* host : {"localhost:1", "127.0.0.1:1", "[::1]:1", "10.0.0.1"}) {
    EXPECT_TRUE(passes("/admin/nodes", {{"Host", host}, {"Accept-Language", "en"}}, true)) << host;
  }
  for (const char* host : {"db.example:1", "127.0.0.1.example", "localhost.example", ""}) {
    const Headers browser{{"Host", host}, {"Accept-Language", ""}};
    EXPECT_FALSE(passes("/admin/nodes", browser, true)) << host;
    EXPECT_TRUE(passes("/admin/nodes", browser, false)) << host;
    EXPECT_TRUE(passes("/ready", browser, true)) << host;
    EXPECT_TRUE(passes("/admin/nodes", {{"Host", host}}, true)) << host;
  }
}

TEST(CommandRequest, LogsInAndSelectsBeforeTheCommands) {
  const auto request = checked("PING\r\n", false, "db=17", {{"Authorization", "Basic YTpiOmM="}});
  ASSERT_TRUE(request.has_value());
  EXPECT_EQ(request->setup,
            (std::vector<std::string>{"*3\r\n$4\r\nAUTH\r\n$1\r\na\r\n$3\r\nb:c\r\n",
                                      "*2\r\n$6\r\nSELECT\r\n$2\r\n17\r\n"}));
  EXPECT_EQ(request->commands, "*1\r\n$4\r\nPING\r\n*1\r\n$4\r\nQUIT\r\n");
  EXPECT_FALSE(checked("PING\r\n", false, "db=x").has_value());
}

TEST(CommandRequest, RefusesWaitsAndChangesOfTheConnection) {
  for (const char* body : {"blpop k 0\r\n", "PING\r\nSUBSCRIBE c\r\n", "MONITOR\r\n", "AUTH x\r\n",
                           "XREAD BLOCK 0 STREAMS s $\r\n", "CLIENT REPLY OFF\r\n", "HELLO 3\r\n",
                           "", "*2\r\n$3\r\nGET\r\n"}) {
    EXPECT_FALSE(checked(body).has_value()) << body;
  }
  EXPECT_TRUE(checked("XREAD STREAMS s 0\r\n").has_value());
  std::string many;
  for (std::size_t i = 0; i < 256; ++i) {
    many += "PING\r\n";
  }
  EXPECT_TRUE(checked(many).has_value());
  EXPECT_FALSE(checked(many + "PING\r\n").has_value());
}

TEST(CommandRequest, AViewerOnlyReads) {
  EXPECT_TRUE(checked("GET k\r\nSCAN 0\r\nSLOWLOG GET\r\n", true).has_value());
  for (const char* body :
       {"SET k v\r\n", "EVAL x 0\r\n", "CONFIG SET a b\r\n", "PUBLISH c m\r\n"}) {
    EXPECT_FALSE(checked(body, true).has_value()) << body;
    EXPECT_TRUE(checked(body, false).has_value()) << body;
  }
}

// A front end that accepts connections and never replies.
struct SilentFrontEnd final : port::StreamHandler {
  std::size_t on_bytes(base::ByteView bytes) override { return bytes.size(); }
  void on_closed(const base::Error& /*reason*/) override {}
  std::vector<std::unique_ptr<port::Stream>> streams;
};

TEST(RedisBridge, LimitsTheNumberAndTheTimeOfRequests) {
  sim_ports::SimScheduler scheduler;
  sim_ports::SimClock clock;
  sim_ports::SimExecutor executor(scheduler, clock, 1);
  std::vector<base::ErrorCode> errors;
  RedisBridge bridge(executor);
  SilentFrontEnd silent;
  const auto listener = bridge.listen("", [&silent](std::unique_ptr<port::Stream> stream) {
    silent.streams.emplace_back(std::move(stream))->start(silent);
  });
  const auto request = [&] {
    bridge.run(*checked("PING\r\n"), "client", [&errors](const base::Result<std::string>& replies) {
      errors.push_back(replies.error().code);
    });
  };
  for (int i = 0; i < 17; ++i) {
    request();
  }
  scheduler.run_until(scheduler.now() + base::Duration::milliseconds(14'900));
  EXPECT_EQ(std::exchange(errors, {}), std::vector{base::ErrorCode::busy});
  scheduler.run_until(scheduler.now() + base::Duration::milliseconds(200));
  EXPECT_EQ(errors, std::vector(16, base::ErrorCode::deadline_exceeded));
  request();
  EXPECT_EQ(silent.streams.size(), 17U) << "a request that has ended frees its place";
}

TEST(EventLog, ReportsChangesAndStaysBounded) {
  EventLog log;
  log.observe({}, Membership{"n1", {{"n1", true}, {"n2", true}}});
  EXPECT_TRUE(log.events().empty());
  log.observe({}, Membership{"", {{"n1", true}, {"n2", false}}});
  ASSERT_EQ(log.events().size(), 2U);
  EXPECT_EQ(log.events().front().text, "n2 is unreachable");

  const NameOfNode name_of = [](model::NodeId) { return std::string("n1"); };
  model::Directory directory;
  directory.keyspaces.emplace_back().name = "orders";
  log.observe({}, directory, name_of);
  for (std::uint64_t id = 2; id < 102; ++id) {
    directory.shards.emplace_back().id = model::ShardId(id);
  }
  log.observe({}, directory, name_of);
  EXPECT_EQ(log.events().size(), 3 + kShardEventsMax);
  EXPECT_EQ(log.events().back().text, "90 more changes of shards");
  for (std::size_t i = 0; i < kEventsMax; ++i) {
    log.add({{}, "node", "x"});
  }
  EXPECT_EQ(log.events().size(), 500U);
}

class KeyspaceEvents : public ::testing::Test {
 protected:
  using Texts = std::vector<std::string>;

  Texts after(std::vector<model::KeyspaceRecord> keyspaces) {
    model::Directory directory;
    directory.keyspaces = std::move(keyspaces);
    const std::size_t known = log_.events().size();
    log_.observe({}, directory, [](model::NodeId) { return std::string("n1"); });
    Texts texts;
    for (std::size_t i = known; i < log_.events().size(); ++i) {
      texts.push_back(log_.events()[i].text);
    }
    return texts;
  }
  static model::KeyspaceRecord shop(std::uint32_t id, model::MigrationPhase phase) {
    model::KeyspaceRecord record;
    record.id = model::KeyspaceId(id);
    record.name = "shop";
    record.database = 3;
    record.phase = phase;
    record.succession.origin = record.succession.lineage = model::KeyspaceId(100);
    return record;
  }
  static model::KeyspaceRecord hidden(model::KeyspaceRecord record) {
    record.name += "~" + std::to_string(record.id.value());
    record.database |= model::kHiddenDatabase;
    return record;
  }

  EventLog log_;
};

TEST_F(KeyspaceEvents, AConversionIsNeitherACreationNorADrop) {
  using enum model::MigrationPhase;
  model::KeyspaceRecord source = shop(100, emptying);
  source.succession.target = model::KeyspaceId(101);
  model::KeyspaceRecord chain = shop(101, filling);
  chain.replication.kind = model::ReplicationKind::chain;
  after({shop(100, serving)});
  EXPECT_EQ(after({source, hidden(chain)}), Texts{"Keyspace shop is being converted to chain"});
  EXPECT_EQ(after({shop(100, serving)}),
            Texts{"Keyspace shop stays as it was, because its change was cancelled"});
  chain.phase = serving;
  EXPECT_EQ(after({hidden(shop(100, retired)), chain}),
            Texts{"Keyspace shop was converted to chain"});
  EXPECT_EQ(after({chain}), Texts{});

  model::KeyspaceRecord other = shop(102, serving);
  other.succession.lineage = model::KeyspaceId(103);
  EXPECT_EQ(after({hidden(shop(101, replaced)), other}), Texts{"Keyspace shop was replaced"});
  EXPECT_EQ(after({other}), Texts{"The replaced data of shop was dropped"});
  EXPECT_EQ(after({}), Texts{"Keyspace shop was dropped"});
}

TEST_F(KeyspaceEvents, ShardingAndUnshardingAreConversions) {
  using enum model::MigrationPhase;
  after({});
  EXPECT_EQ(after({shop(100, filling)}), Texts{"Keyspace shop is being converted to range"});
  EXPECT_EQ(after({shop(100, serving)}), Texts{"Keyspace shop was converted to range"});
  EXPECT_EQ(after({hidden(shop(100, retired))}),
            Texts{"Keyspace shop was converted to an unsharded database"});
}

}  // namespace
}  // namespace ostraka::web_console
