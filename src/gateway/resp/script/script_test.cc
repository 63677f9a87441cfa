// EVAL and related commands, and the commands that scripts call.
#include "base/digest/sha1.h"
#include "gateway/resp/script/script_cache.h"
#include "gateway/resp/script/script_request.h"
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

class Scripting : public ::testing::Test {
 protected:
  World world;
  std::unique_ptr<Client> client = world.connect();
  std::unique_ptr<Client> other = world.connect();

  std::string eval(const std::string& text, const Words& rest = {"0"}) {
    Words args = {"EVAL", text};
    args.insert(args.end(), rest.begin(), rest.end());
    return client->command(args);
  }
  static std::string place(const std::string& text) {
    return " script: " + base::sha1_hex(text) + ", on @user_script:1.\r\n";
  }
};

TEST_F(Scripting, CallsCommandsWithKeysAndArguments) {
  const std::uint64_t before = world.router.writes;
  EXPECT_EQ(eval("redis.call('SET', KEYS[1], ARGV[1]) return redis.call('GET', KEYS[1])",
                 {"1", "k", "v"}),
            "$1\r\nv\r\n");
  EXPECT_EQ(client->command("GET k"), "$1\r\nv\r\n");
  EXPECT_GT(world.router.writes, before);
}

TEST_F(Scripting, CommandsOfEveryKindWork) {
  // Covers each kind of handler: jobs, encoders and local commands.
  EXPECT_EQ(eval("return redis.call('INCRBYFLOAT', 'f', '1.5')"), "$3\r\n1.5\r\n");
  EXPECT_EQ(eval("return redis.call('HINCRBYFLOAT', 'h', 'f', '2.5')"), "$3\r\n2.5\r\n");
  EXPECT_EQ(eval("return redis.call('MSETNX', 'a', '1', 'b', '2')"), ":1\r\n");
  EXPECT_EQ(eval("return redis.call('ZADD', 'z', 1, 'x', 2, 'y')"), ":2\r\n");
  EXPECT_EQ(eval("return redis.call('ZRANGEBYSCORE', 'z', '-inf', 1, 'WITHSCORES')"),
            "*2\r\n$1\r\nx\r\n$1\r\n1\r\n");
  EXPECT_EQ(eval("return redis.call('RPUSH', 'l', 'x', 'y') + redis.call('LLEN', 'l')"), ":4\r\n");
  EXPECT_EQ(eval("return #redis.call('KEYS', '*')"), ":6\r\n");
  EXPECT_EQ(eval("return #redis.call('SCAN', 0, 'COUNT', 100)[2]"), ":6\r\n");
  EXPECT_EQ(eval("return redis.call('DBSIZE')"), ":6\r\n");
  EXPECT_EQ(eval("return redis.call('PING')"), "+PONG\r\n");
  EXPECT_EQ(eval("return redis.call('TIME')[1]"), "$10\r\n1700000000\r\n");
}

TEST_F(Scripting, AnEntryOfAStreamHasTheIdThatTheScriptSaw) {
  const std::string id = eval(
      "local id = redis.call('XADD', 's', '*', 'f', 'v') redis.call('SET', 'id', id) return id");
  EXPECT_EQ(client->command("GET id"), id);
  EXPECT_EQ(client->command("XRANGE s - +"), "*1\r\n*2\r\n" + id + "*2\r\n$1\r\nf\r\n$1\r\nv\r\n");
  EXPECT_EQ(eval("return redis.call('xread', 'BLOCK', 0, 'STREAMS', 's', '$')").substr(0, 73),
            "-ERR xread command is not allowed with BLOCK option from scripts script: ");
}

// ioredis sends the text once per connection, and no client can resend it within EXEC.
TEST_F(Scripting, EvalInATransactionMakesItsScriptKnown) {
  const std::string text = "return redis.call('INCR', 'n')";
  const Words again = {"EVALSHA", base::sha1_hex(text), "0"};
  EXPECT_EQ(client->ask(encode({"MULTI"}) + encode({"EVAL", text, "0"}) + encode(again) +
                        encode({"EXEC"})),
            "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n:2\r\n");
  EXPECT_EQ(client->command(again), ":3\r\n");
}

TEST_F(Scripting, ATransactionLoadsScripts) {
  const std::string digest = base::sha1_hex("return 7");
  client->command("MULTI");
  client->command(Words{"SCRIPT", "LOAD", "return 7"});
  client->command(Words{"SCRIPT", "LOAD", "return +"});
  client->command("EVALSHA " + digest + " 0");
  const std::string replies = client->command("EXEC");
  EXPECT_TRUE(replies.starts_with("*3\r\n$40\r\n" + digest + "\r\n-ERR ")) << replies;
  EXPECT_TRUE(replies.ends_with("\r\n:7\r\n")) << replies;
  client->command("MULTI");
  client->command(Words{"SCRIPT", "LOAD", "return 7"});
  EXPECT_EQ(client->command("EXEC"), "*1\r\n$40\r\n" + digest + "\r\n");
}

TEST_F(Scripting, RunsForAClientThatIsSparedItsOwnWrites) {
  client->command("HELLO 3");
  client->command("CLIENT TRACKING on NOLOOP");
  EXPECT_EQ(eval("return redis.call('RPUSH', 'l', 2, 1)"), ":2\r\n");
  EXPECT_EQ(client->command("SORT l STORE sorted"), ":2\r\n");
}

TEST(ScriptRequests, CarryEachTextOnce) {
  const std::string text(10'000, ' ');
  ScriptRequest request{.is_transaction = true};
  request.steps.assign(100, {.database = {}, .is_script = true, .text = text, .digest = "one"});
  request.steps[50].digest = "other";
  request.steps[50].text = "return";
  const std::string encoded = encode_script_request(request);
  EXPECT_LT(encoded.size(), 2 * text.size());
  const ScriptRequest decoded = decode_script_request(encoded).value();
  EXPECT_EQ(decoded.steps[50].text, "return");
  EXPECT_EQ(decoded.steps[99].text, text);
}

TEST(KnownScripts, OneThatIsUsedOutlivesThoseThatCameLater) {
  ScriptCache texts(100);
  texts.put("used", "return 1");
  for (int i = 0; i < 50; ++i) {
    ASSERT_NE(texts.find("used"), nullptr);
    texts.put(std::to_string(i), "return 2");
  }
  EXPECT_EQ(texts.find("0"), nullptr);
}

TEST_F(Scripting, ErrorsHaveTheTextsOfRedis) {
  const std::pair<const char*, const char*> cases[] = {
      {"return redis.call('NOPE')", "ERR Unknown Redis command called from script"},
      {"return redis.call('GET')", "ERR Wrong number of args calling Redis command from script"},
      {"return redis.call('MULTI')", "ERR This Redis command is not allowed from script"},
      {"return redis.call('EVAL', 'return 1', 0)",
       "ERR This Redis command is not allowed from script"},
      {"redis.call('SET', 'x', 'y') return redis.call('INCR', 'x')",
       "ERR value is not an integer or out of range"}};
  for (const auto& [text, error] : cases) {
    EXPECT_EQ(eval(text), "-" + std::string(error) + place(text));
  }
  EXPECT_EQ(eval("return 1", {"x"}), "-ERR value is not an integer or out of range\r\n");
  EXPECT_EQ(eval("return 1", {"-1"}), "-ERR Number of keys can't be negative\r\n");
  EXPECT_EQ(eval("return 1", {"2", "a"}),
            "-ERR Number of keys can't be greater than number of args\r\n");
}

TEST_F(Scripting, WhatItPublishesGoesOutWhenItIsDone) {
  const std::string message = encode({"message", "news", "one"});
  other->command("SUBSCRIBE news");
  EXPECT_EQ(eval("redis.call('PUBLISH', 'news', 'one') return 'done'"), "$4\r\ndone\r\n");
  EXPECT_EQ(other->take(), message);
  client->command("MULTI");
  client->command({"EVAL", "return redis.call('PUBLISH', 'news', 'one')", "0"});
  client->command("PUBLISH news one");
  EXPECT_TRUE(client->command("EXEC").starts_with("*2\r\n:"));
  EXPECT_EQ(other->take(), message + message);
}

TEST_F(Scripting, SelectHoldsForTheScript) {
  EXPECT_EQ(eval("redis.call('SELECT', 3) return redis.call('SET', 'k', 'v')"), "+OK\r\n");
  EXPECT_EQ(client->command("GET k"), "$-1\r\n");
  client->command("SELECT 3");
  EXPECT_EQ(eval("return redis.call('GET', 'k')"), "$1\r\nv\r\n");
}

TEST_F(Scripting, AnswersInTheProtocolOfTheClient) {
  client->command("HELLO 3");
  client->command("HSET h f v");
  EXPECT_EQ(eval("return redis.call('HGETALL', 'h')"), "*2\r\n$1\r\nf\r\n$1\r\nv\r\n");
  EXPECT_EQ(eval("redis.setresp(3) return redis.call('HGETALL', 'h')"),
            "%1\r\n$1\r\nf\r\n$1\r\nv\r\n");
  EXPECT_EQ(eval("return false"), "_\r\n");
}

TEST_F(Scripting, KeepTheirPlaceInAPipeline) {
  const std::string sent = encode({"SET", "n", "1"}) +
                           encode({"EVAL", "return redis.call('INCR', 'n')", "0"}) +
                           encode({"INCR", "n"}) + encode({"PING"});
  EXPECT_EQ(client->ask(sent), "+OK\r\n:2\r\n:3\r\n+PONG\r\n");
}

TEST_F(Scripting, DigestsAreKnownAfterTheText) {
  const std::string text = "return ARGV[1]";
  const std::string digest = base::sha1_hex(text);
  const std::string unknown = "-NOSCRIPT No matching script. Please use EVAL.\r\n";
  EXPECT_EQ(client->command({"EVALSHA", digest, "0", "x"}), unknown);
  EXPECT_EQ(client->command({"EVALSHA", "abc", "0"}), unknown);
  eval(text);
  EXPECT_EQ(other->command({"EVALSHA", digest, "0", "x"}), "$1\r\nx\r\n");
  std::string upper = digest;
  std::ranges::transform(upper, upper.begin(), [](char c) { return std::toupper(c); });
  EXPECT_EQ(other->command({"EVALSHA", upper, "0", "x"}), "$1\r\nx\r\n");
}

TEST_F(Scripting, LoadedScriptsAreKnownOnEveryNode) {
  const std::string text = "return 'loaded'";
  const std::string digest = base::sha1_hex(text);
  EXPECT_EQ(client->command({"SCRIPT", "LOAD", text}), "$40\r\n" + digest + "\r\n");
  EXPECT_EQ(client->command({"SCRIPT", "LOAD", text}), "$40\r\n" + digest + "\r\n");
  world.add_server({});
  world.connect_to = 1;
  const auto elsewhere = world.connect();
  EXPECT_EQ(elsewhere->command({"SCRIPT", "EXISTS", digest, "abc"}), "*2\r\n:1\r\n:0\r\n");
  EXPECT_EQ(elsewhere->command({"EVALSHA", digest, "0"}), "$6\r\nloaded\r\n");
  EXPECT_EQ(elsewhere->command("DBSIZE"), ":0\r\n");
  EXPECT_EQ(elsewhere->command("SCRIPT FLUSH"), "+OK\r\n");
  EXPECT_EQ(elsewhere->command({"SCRIPT", "EXISTS", digest}), "*1\r\n:0\r\n");
  EXPECT_EQ(elsewhere->command({"EVALSHA", digest, "0"}),
            "-NOSCRIPT No matching script. Please use EVAL.\r\n");
  EXPECT_EQ(client->command({"SCRIPT", "LOAD", "retur 1"}),
            "-ERR Error compiling script (new function): user_script:1: '=' expected near '1'\r\n");
}

TEST_F(Scripting, FlagsAndReadOnlyForms) {
  const std::string write = "return redis.call('SET', 'a', 'b')";
  const std::string refused = "-ERR Write commands are not allowed from read-only scripts.";
  EXPECT_EQ(client->command({"EVAL_RO", write, "0"}), refused + place(write));
  EXPECT_EQ(client->command({"EVAL_RO", "return redis.call('GET', 'a')", "0"}), "$-1\r\n");
  EXPECT_TRUE(eval("#!lua flags=no-writes\n" + write).starts_with(refused));
  EXPECT_EQ(eval("#!lua flags=allow-oom,no-cluster\nreturn 1"), ":1\r\n");
  EXPECT_EQ(eval("#!lua flags=foo\nreturn 1"), "-ERR Unexpected flag in script shebang: foo\r\n");
  EXPECT_EQ(eval("#!lua x=foo\nreturn 1"), "-ERR Unknown lua shebang option: x=foo\r\n");
  EXPECT_EQ(eval("#!python\nreturn 1"), "-ERR Unexpected engine in script shebang: #!python\r\n");
}

TEST_F(Scripting, InTransactions) {
  client->command("SET n 1");
  const std::string text = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
  client->command({"SCRIPT", "LOAD", text});
  const std::string sent =
      encode({"MULTI"}) + encode({"INCR", "n"}) + encode({"EVAL", text, "1", "n", "5"}) +
      encode({"PING"}) + encode({"SELECT", "2"}) + encode({"INCR", "n"}) +
      encode({"EVALSHA", base::sha1_hex(text), "1", "n", "7"}) + encode({"EVALSHA", "abc", "0"}) +
      encode({"INCRBYFLOAT", "n", "0.5"}) + encode({"EXEC"});
  std::string expected = "+OK\r\n";
  for (int i = 0; i < 8; ++i) {
    expected += "+QUEUED\r\n";
  }
  const std::uint64_t before = world.router.writes;
  EXPECT_EQ(client->ask(sent), expected +
                                   "*8\r\n:2\r\n:7\r\n+PONG\r\n+OK\r\n:1\r\n:8\r\n-NOSCRIPT No "
                                   "matching script. Please use EVAL.\r\n$3\r\n8.5\r\n");
  EXPECT_EQ(world.router.writes, before + 1);
  EXPECT_EQ(client->command("GET n"), "$3\r\n8.5\r\n");  // database 2 from now on
}

TEST_F(Scripting, InTransactionsThatWatch) {
  const auto play = [this] {
    return client->ask(encode({"MULTI"}) + encode({"SELECT", "5"}) +
                       encode({"EVAL", "return redis.call('SET', 'done', 1)", "0"}) +
                       encode({"EXEC"}));
  };
  client->command("WATCH w");
  EXPECT_EQ(play(), "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n");
  client->command("SELECT 0");
  client->command("WATCH w");
  other->command("SET w 1");
  EXPECT_EQ(play(), "+OK\r\n+QUEUED\r\n+QUEUED\r\n*-1\r\n");
  EXPECT_EQ(client->command("GET w"), "$1\r\n1\r\n");  // still in database 0
}

TEST_F(Scripting, InShardedDatabases) {
  world.router.sharded.create(testing::kSlotsDatabase, model::Partition::slots);
  client->command("SELECT " + std::to_string(testing::kSlotsDatabase));
  const std::string two = "return redis.call('MSET', KEYS[1], 1, KEYS[2], 2)";
  EXPECT_EQ(eval(two, {"2", "{t}a", "{t}b"}), "+OK\r\n");
  EXPECT_EQ(eval(two, {"2", "a", "b"}),
            "-CROSSSLOT Keys in request don't hash to the same slot\r\n");
  EXPECT_EQ(eval("return redis.call('GET', '{t}b')", {"1", "{t}a"}), "$1\r\n2\r\n");
  EXPECT_TRUE(eval("return redis.call('GET', 'b')", {"1", "{t}a"}).starts_with("-CROSSSLOT Keys"));
  EXPECT_TRUE(eval("return redis.call('GET', '{t}b')").starts_with("-CROSSSLOT In a database"));
  EXPECT_TRUE(eval("return redis.call('DBSIZE')", {"1", "a"}).starts_with("-ERR 'dbsize' works"));
  EXPECT_EQ(eval("return 5"), ":5\r\n");
}

TEST_F(Scripting, NeedTheClusterVersion) {
  world.info.version = model::kClusterVersionFirst;
  EXPECT_TRUE(eval("return 1").starts_with("-ERR no scripts until"));
  EXPECT_TRUE(client->command("SCRIPT LOAD x").starts_with("-ERR no scripts until"));
  EXPECT_TRUE(client->command("EVALSHA x 0").starts_with("-ERR no scripts until"));
}

}  // namespace
}  // namespace ostraka::gateway::resp
