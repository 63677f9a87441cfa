// Tests OSTRAKA.RANGE, OSTRAKA.DELRANGE and prefix scans at one gateway: replies, limits, refusals
// and cost. node/tests/redis/ranges_test.cc has the tests with real shards.
#include "codec/command/operation.h"
#include "codec/txn/transaction.h"
#include "gateway/resp/acl/command_catalog.h"
#include "gateway/resp/testing/test_world.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class KeyRanges : public ::testing::Test {
 protected:
  KeyRanges() {
    world.router.raise_version(model::kClusterVersionNewest);
    world.router.sharded.create(30, model::Partition::range, /*is_etcd=*/true);
  }

  Options with_users() {
    Options options;
    options.users = users;
    return options;
  }

  // A large request or reply takes several rounds on the simulated network.
  std::string whole_reply(const std::string& requests) {
    std::string reply = client->ask(requests);
    for (int round = 0; round < 1000; ++round) {
      world.settle();
      const std::string more = client->take();
      if (more.empty() && !reply.empty()) {
        break;
      }
      reply += more;
    }
    return reply;
  }

  // The reply without the lengths of its arrays and strings. Nil is "nil".
  std::string say(const std::string& command) {
    std::string reply = whole_reply(testing::encode(testing::split(command)));
    std::erase(reply, '\r');
    std::string text;
    for (std::size_t at = 0, end = 0; at < reply.size(); at = end + 1) {
      end = reply.find('\n', at);
      const std::string line = reply.substr(at, end - at);
      if (line == "$-1" || !(line.starts_with('*') || line.starts_with('$'))) {
        text += (text.empty() ? "" : " ") + (line == "$-1" ? "nil" : line);
      }
    }
    return text;
  }

  void fill(const std::string& prefix, int count, const std::string& value = "v") {
    std::string requests;
    for (int i = 0; i < count; ++i) {
      requests += testing::encode({"SET", prefix + std::to_string(100'000 + i), value});
    }
    ASSERT_EQ(whole_reply(requests).size(), static_cast<std::size_t>(count) * 5);
  }

  // The operations that the commands submit, and how many of the keys are within their bounds.
  struct Cost {
    int calls = 0;
    std::size_t rows = 0;
    bool operator==(const Cost&) const = default;
  };
  Cost cost_of(const std::vector<std::string>& commands, const std::vector<std::string>& keys) {
    Cost cost;
    world.router.before_call = [&](const router::Call& call) {
      const auto operations = codec::operations_of(call.command.view());
      for (const codec::Operation& scan : operations.value()) {
        ++cost.calls;
        cost.rows += static_cast<std::size_t>(std::ranges::count_if(keys, [&](const auto& key) {
          return key >= scan.key && (scan.key2.empty() || key < scan.key2);
        }));
      }
      return std::nullopt;
    };
    std::string reply;
    for (const std::string& command : commands) {
      reply = say(command);
    }
    world.router.before_call = nullptr;
    EXPECT_THAT(reply, HasSubstr("m:100000"));
    EXPECT_THAT(reply, HasSubstr("m:100009"));
    return cost;
  }

  std::shared_ptr<auth::Users> users = std::make_shared<auth::Users>(command_catalog());
  testing::World world{with_users()};
  std::unique_ptr<testing::Client> client = world.connect();
};

TEST_F(KeyRanges, BoundsAreThoseOfZrangebylex) {
  for (const std::string database : {"0", "30"}) {
    say("SELECT " + database);
    say("MSET a 1 b 2 bb 3 c 4");
    EXPECT_EQ(say("OSTRAKA.RANGE - +"), "nil a b bb c");
    EXPECT_EQ(say("OSTRAKA.RANGE [b [c"), "nil b bb c");
    EXPECT_EQ(say("OSTRAKA.RANGE (b (c"), "nil bb");
    EXPECT_EQ(say("OSTRAKA.RANGE (a [b REV WITHVALUES"), "nil b string 2");
    EXPECT_EQ(say("OSTRAKA.RANGE - + LIMIT 2"), "[bb a b");
    EXPECT_THAT(say("OSTRAKA.RANGE - + REV LIMIT 2"), ::testing::AnyOf("(bb c bb", "[b c bb"));
    for (const std::string empty : {"+ +", "- -", "+ -", "[c [a", "(b (b", "- (", "- ["}) {
      EXPECT_EQ(say("OSTRAKA.RANGE " + empty), "nil") << empty;
      EXPECT_EQ(say("OSTRAKA.DELRANGE " + empty), "nil :0") << empty;
    }
    EXPECT_EQ(say("OSTRAKA.DELRANGE (a + LIMIT 2"), "[c :2");
    EXPECT_EQ(say("OSTRAKA.DELRANGE [c +"), "nil :1");
    EXPECT_EQ(say("KEYS *"), "a");
  }
}

TEST_F(KeyRanges, RejectsBadArguments) {
  EXPECT_EQ(say("OSTRAKA.RANGE a +"), "-ERR min or max not valid string range item");
  EXPECT_EQ(say("OSTRAKA.DELRANGE - ''"), "-ERR min or max not valid string range item");
  EXPECT_EQ(say("OSTRAKA.RANGE - + LIMIT 0"), "-ERR LIMIT must be a positive integer");
  EXPECT_EQ(say("OSTRAKA.RANGE - + TYPE tree"), "-ERR unknown type name");
  EXPECT_EQ(say("OSTRAKA.RANGE - + LIMIT"), "-ERR syntax error");
  EXPECT_EQ(say("OSTRAKA.DELRANGE - + TYPE hash"), "-ERR syntax error");
}

TEST_F(KeyRanges, ValuesComeWithTypesAndLongStringsGetTheirOwnPage) {
  say("SET a 1");
  say("HSET b f v");
  say("SETRANGE c 2000000 x");
  say("SETRANGE d 70000000 x");
  EXPECT_EQ(say("OSTRAKA.RANGE - (c WITHVALUES"), "nil a string 1 b hash nil");
  EXPECT_EQ(say("OSTRAKA.RANGE - + TYPE HASH"), "nil b");
  EXPECT_TRUE(say("OSTRAKA.RANGE [b + WITHVALUES") ==
              "[d b hash nil c string " + std::string(2'000'000, '\0') + "x");
  EXPECT_EQ(say("OSTRAKA.RANGE [d + WITHVALUES"), "nil d string nil");
}

TEST_F(KeyRanges, APageIsBoundedInBytesAndInExaminedRows) {
  for (const std::string database : {"0", "30"}) {
    say("SELECT " + database);
    for (const std::string prefix : {"a", "b", "c", "d"}) {
      fill(prefix, 10, std::string(100'000, 'v'));
    }
    for (const std::string direction : {"", " REV"}) {
      const std::string page = say("OSTRAKA.RANGE - + WITHVALUES" + direction);
      EXPECT_GT(page.size(), 900'000U);
      EXPECT_LT(page.size(), 1'200'000U);
      EXPECT_FALSE(page.starts_with("nil"));
    }
  }
  say("SELECT 1");
  fill("k", 20'000);
  say("HSET z f v");
  const std::string next = say("OSTRAKA.RANGE - + TYPE hash LIMIT 1");
  ASSERT_THAT(next, StartsWith("[k11"));
  EXPECT_EQ(say("OSTRAKA.RANGE " + next + " + TYPE hash LIMIT 1"), "nil z");
  EXPECT_EQ(say("OSTRAKA.DELRANGE - + LIMIT 5000"), "[k101000 :1000");
}

TEST_F(KeyRanges, TenKeysAmongManyCostNoMoreThanAmongFew) {
  const std::vector<std::vector<std::string>> searches{{"SCAN 0 MATCH m:*"},
                                                       {"KEYS m:1*"},
                                                       {"MULTI", "KEYS m:*", "EXEC"},
                                                       {"OSTRAKA.RANGE [m: (m;"},
                                                       {"OSTRAKA.RANGE [m: (m; REV"}};
  fill("m:", 10);
  for (const int others : {10, 10'000}) {
    fill("a", others);
    fill("z", others);
    const std::vector<std::string> keys = testing::strings_of(whole_reply("KEYS *\r\n"));
    for (const std::vector<std::string>& search : searches) {
      EXPECT_EQ(cost_of(search, keys), (Cost{.calls = 1, .rows = 10})) << search.back();
    }
  }
}

TEST_F(KeyRanges, ACursorMovesUpToThePrefixOrEndsBehindIt) {
  say("MSET a1 1 a2 1 m1 1 m2 1 z1 1 z2 1");
  const auto cursor_behind = [this](int count) {
    const std::string page = say("SCAN 0 COUNT " + std::to_string(count));
    return page.substr(0, page.find(' '));
  };
  EXPECT_EQ(say("SCAN " + cursor_behind(1) + " MATCH m* COUNT 2"), "0 m1 m2");
  EXPECT_EQ(say("SCAN " + cursor_behind(3) + " MATCH m*"), "0 m2");
  EXPECT_EQ(say("SCAN " + cursor_behind(5) + " MATCH m*"), "0");
}

TEST_F(KeyRanges, SlotsNeedACertainTag) {
  say("SELECT 18");
  for (const std::string key : {"u{a}1", "u{a}2", "u{ab}1", "u{}1", "u{}2"}) {
    say("SET " + key + " v");
  }
  fill("{b}", 100);
  EXPECT_EQ(say("SCAN 0 MATCH u{a}* COUNT 3"), "0 u{a}1 u{a}2");
  for (const std::string uncertain : {"u{}*", "u{a*}1", "u{[a]}*", "u{?}*"}) {
    EXPECT_EQ(testing::strings_of(client->command("KEYS " + uncertain)).size(), 2U) << uncertain;
  }
  EXPECT_EQ(say("OSTRAKA.RANGE [u{a} (u{a~ LIMIT 1"), "[u{a}2 u{a}1");
  for (const std::string bounds :
       {"- +", "[u{a} +", "[u{a} [u{a~", "[u{a}1 [u{b}", "[u{}1 [u{}2"}) {
    EXPECT_THAT(say("OSTRAKA.RANGE " + bounds), HasSubstr("keyspace with slots")) << bounds;
    EXPECT_THAT(say("OSTRAKA.DELRANGE " + bounds), HasSubstr("keyspace with slots")) << bounds;
  }
  EXPECT_EQ(say("OSTRAKA.DELRANGE [u{a}1 [u{a}9"), "nil :2");
}

TEST_F(KeyRanges, OneForbiddenKeyFailsThePageAndTheBatch) {
  ASSERT_TRUE(users->load("user ann on >pw ~own %R~read %W~write +@all").has_value());
  for (const std::string database : {"0", "30"}) {
    client = world.connect();
    say("SELECT " + database);
    say("MSET own 1 read 2 write 3");
    ASSERT_EQ(say("AUTH ann pw"), "+OK");
    EXPECT_EQ(say("OSTRAKA.RANGE - +"), "nil own read write");  // names, as with SCAN
    EXPECT_EQ(say("OSTRAKA.RANGE - [read WITHVALUES"), "nil own string 1 read string 2");
    EXPECT_THAT(say("OSTRAKA.RANGE - + WITHVALUES"), StartsWith("-NOPERM"));
    EXPECT_THAT(say("OSTRAKA.DELRANGE - +"), StartsWith("-NOPERM"));
    EXPECT_EQ(say("OSTRAKA.DELRANGE (read +"), "nil :1");
    EXPECT_EQ(say("KEYS *"), "own read");
  }
}

TEST_F(KeyRanges, AreRefusedInMultiAndInScripts) {
  for (const std::string command : {"OSTRAKA.RANGE", "OSTRAKA.DELRANGE"}) {
    say("MULTI");
    EXPECT_EQ(say(command + " - +"), "-ERR Command not allowed inside a transaction");
    say("DISCARD");
    EXPECT_THAT(say("EVAL redis.call('" + command + "','-','+') 0"),
                HasSubstr("not allowed from script"));
  }
}

TEST_F(KeyRanges, ADeleteReadsTheLatestKeysAndObeysAdmissionControl) {
  say("SET a 1");
  say("READONLY 1000");
  say("OSTRAKA.RANGE - +");
  EXPECT_NE(world.router.read_consistency.back().kind, router::ConsistencyKind::linearizable);
  world.router.is_overloaded = true;
  EXPECT_THAT(say("OSTRAKA.DELRANGE - +"), StartsWith("-BUSY"));
  EXPECT_EQ(world.router.read_consistency.back().kind, router::ConsistencyKind::linearizable);
  EXPECT_EQ(say("GET a"), "1");
}

TEST_F(KeyRanges, OlderClusterVersionsHaveNoValuesAndSmallEtcdBatches) {
  say("SET a 1");
  world.info.version = model::ClusterVersion{5};
  EXPECT_EQ(say("OSTRAKA.RANGE - + REV"), "nil a");
  EXPECT_THAT(say("OSTRAKA.RANGE - + WITHVALUES"), HasSubstr("needs cluster version 6"));
  say("SELECT 30");
  fill("a", 100);
  fill("b", 100);
  EXPECT_THAT(say("OSTRAKA.DELRANGE - +"), EndsWith(" :128"));
}

}  // namespace
}  // namespace ostraka::gateway::resp
