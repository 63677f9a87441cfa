// Test fixture: the cluster "b" follows the cluster "a".
#pragma once

#include "cluster/standby/progress_store.h"
#include "node/tests/fixtures/two_clusters_test.h"
#include "port/task/task_group.h"
#include "routing/router/shard_client.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::node::testing {

class FollowingTest : public TwoClustersTest {
 protected:
  using Json = nlohmann::json;
  using Contents = std::map<std::string, std::string>;
  static constexpr int kOrders = 17;

  // The primary gets the range keyspace "orders" with two shards.
  void start_clusters(std::size_t primary_size, std::size_t standby_size) {
    start_cluster("a", primary_size);
    start_cluster("b", standby_size);
    create_keyspace("a1", R"("name":"orders","database":17,"partition":"range","split_at":["m"])");
    ASSERT_TRUE(run_until([this] { return say("a1", "DBSIZE", kOrders) == "0"; }));
  }
  void order(const std::string& cluster, const std::string& path, const Json& body) {
    std::string response;
    ASSERT_TRUE(run_until([&] {
      return is_ok(response = post(leader_of(cluster), path, body.dump()));
    })) << path
        << ": " << response;
  }
  void begin_following(Json fields = Json::object()) {
    fields["of"] = redis_addresses("a");
    order("b", "standby/follow", fields);
  }
  void follow(Json fields = Json::object()) {
    begin_following(std::move(fields));
    await_state("following");
  }
  Json standby_status() {
    const std::string response = http(leader_of("b"), "GET", "/admin/standby");
    return is_ok(response) ? Json::parse(response.substr(response.find("\r\n\r\n")))
                           : Json::object();
  }
  void await_state(const std::string& state) {
    ASSERT_TRUE(run_until([&] {
      run_for(Duration::milliseconds(50));
      return standby_status().value("state", "") == state;
    })) << standby_status().dump();
  }
  // Waits until the standby has everything that the primary has acknowledged.
  void catch_up() {
    const base::Instant began = scheduler_.now();
    ASSERT_TRUE(run_until([&] {
      run_for(Duration::milliseconds(100));
      const std::int64_t elapsed_ms = (scheduler_.now() - began).as_milliseconds();
      const Json status = standby_status();
      return status.value("lag_ms", Json()).is_number() && status["lag_ms"] < elapsed_ms &&
             status["state"] == "following" && status["copying"].empty();
    })) << standby_status().dump();
  }

  // Sends the lines at once, and returns their replies.
  Names pipeline(const std::string& node, int database, const Names& lines) {
    RedisClient& client = connect(node);
    std::string text = "SELECT " + std::to_string(database);
    for (const std::string& line : lines) {
      text += "\r\n" + line;
    }
    client.send(text);
    EXPECT_TRUE(run_until([&] { return client.answers().size() > lines.size(); }));
    Names replies = client.answers();
    client.close();
    replies.erase(replies.begin(), replies.begin() + (replies.empty() ? 0 : 1));
    return replies;
  }
  void write(int database, const Names& lines) {
    EXPECT_THAT(pipeline(leader_of("a"), database, lines),
                ::testing::Each(::testing::Not(::testing::ContainsRegex("(^| )-[A-Z]"))));
  }

  // Every key with its type, expiry and value.
  Contents contents(const std::string& cluster, int database) {
    const std::string node = leader_of(cluster);
    RedisClient& client = connect(node);
    EXPECT_EQ(say(client, "SELECT " + std::to_string(database)), "OK");
    EXPECT_THAT(say(client, "KEYS *"), ::testing::Not(::testing::StartsWith("-")));
    const Names keys = client.answer().value_or(Names());
    client.close();
    Names reads;
    for (const std::string& key : keys) {
      reads.push_back("TYPE " + key);
    }
    const Names types = pipeline(node, database, std::exchange(reads, {}));
    static const Contents kReads{{"string", "GET {}"},        {"hash", "HGETALL {}"},
                                 {"set", "SORT_RO {} ALPHA"}, {"zset", "ZRANGE {} 0 -1 WITHSCORES"},
                                 {"list", "LRANGE {} 0 -1"},  {"stream", "XINFO STREAM {} FULL"}};
    for (std::size_t i = 0; i < keys.size(); ++i) {
      reads.push_back("PEXPIRETIME " + keys[i]);
      reads.push_back(fmt::format(fmt::runtime(kReads.at(types.at(i))), keys[i]));
    }
    const Names values = pipeline(node, database, reads);
    Contents all;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      all[keys[i]] = types[i] + " " + values.at(2 * i) + " " + values.at((2 * i) + 1);
    }
    return all;
  }
  void expect_equal(const std::vector<int>& databases) {
    catch_up();
    for (const int database : databases) {
      EXPECT_EQ(contents("b", database), contents("a", database)) << "database " << database;
    }
  }

  [[nodiscard]] router::ClusterRouter& router_of(const std::string& node) {
    return *machine(node).node->router();
  }
  const model::KeyspaceRecord* keyspace_in(const std::string& cluster, const std::string& name) {
    return router_of(leader_of(cluster)).map().named(name);
  }
  // Advances time in small steps, so that a test can stop between two transactions.
  base::Result<std::string> ask(const std::string& node, codec::CommandBuilder command) {
    port::Executor& executor = *machine(node).executor;
    const router::ShardClient client(router_of(node));
    std::optional<base::Result<std::string>> results;
    port::TaskGroup tasks(executor);
    tasks.spawn(client.call(std::move(command), executor.now() + Duration::seconds(5)),
                [&results](const base::Result<std::string>& given) { results = given; });
    while (!results.has_value()) {
      run_for(Duration::microseconds(300));
    }
    return *results;
  }
  standby::Progress progress() {
    const base::Result<std::string> results = ask(leader_of("b"), standby::progress_read_command());
    return results.has_value() ? standby::progress_of_results(*results).value()
                               : standby::Progress();
  }
  void await_progress(const std::function<bool(const standby::Progress&)>& condition) {
    for (const base::Instant end = scheduler_.now() + Duration::seconds(15);
         !condition(progress());) {
      ASSERT_LT(scheduler_.now(), end) << standby_status().dump();
    }
  }
  void restart_leader(const std::string& cluster) { restart(leader_of(cluster)); }
};

}  // namespace ostraka::node::testing
