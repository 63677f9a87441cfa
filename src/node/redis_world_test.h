// Three nodes with a Redis client each, for tests. They begin in database 17, where keys that begin
// with a, b, c and d lie in a shard each.
#pragma once

#include "node/keyspaces_world_test.h"
#include "node/redis_client_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <deque>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::node::testing {

using Lines = std::vector<std::string>;

class RedisWorldTest : public KeyspacesTest {
 protected:
  void SetUp() override {
    start_cluster();
    create(R"("name":"o","database":17,"partition":"range","split_at":["b","c","d"])");
    for (std::size_t i = 0; i < 3; ++i) {
      router::Router& router = *machines_[i]->node->router();
      ASSERT_TRUE(run_until([&] { return router.has_transactions() && router.database(17); }));
      ASSERT_EQ(say(connect(i), "SELECT 17"), "OK");
    }
    ASSERT_EQ(say(0, "EXISTS a b c d"), "0");  // each has a leader
  }

  std::size_t connect(std::size_t machine, const std::string& port = ":6") {
    clients_.emplace_back().connect(*machines_[machine], port);
    EXPECT_TRUE(run_until([this] { return clients_.back().is_open(); }));
    return clients_.size() - 1;
  }

  // The third node anew, and a client of it in database 17.
  std::size_t restart_third(Options options) {
    clients_[2].close();
    machines_[2]->crash();
    start(2, std::move(options));
    EXPECT_TRUE(run_until([this] { return machines_[2]->ready; }));
    const std::size_t client = connect(2);
    EXPECT_TRUE(run_until(
        [&] { return say(client, "SELECT 17") == "OK" && say(client, "EXISTS a b c d") == "0"; }));
    return client;
  }
  void isolate_third_for(Duration span) {
    fabric_.cut("n3", "n1");
    fabric_.cut("n3", "n2");
    scheduler_.run_until(scheduler_.now() + span);
    fabric_.heal_all();
  }

  // All at once.
  void send(std::size_t client, const Lines& lines) {
    std::string all;
    for (const std::string& line : lines) {
      all += (all.empty() ? "" : "\r\n") + line;
    }
    clients_[client].send(all);
  }
  Lines answers(std::size_t client, std::size_t count) {
    EXPECT_TRUE(run_until([&] { return clients_[client].answers().size() >= count; }));
    Lines all = clients_[client].answers();
    all.resize(count, "no answer");
    return all;
  }
  Lines pipeline(std::size_t client, const Lines& lines) {
    send(client, lines);
    return answers(client, lines.size());
  }
  // Nil is empty, and an error begins with '-'.
  std::string say(std::size_t client, const std::string& line) {
    return pipeline(client, {line}).front();
  }

  // Of the first node.
  router::RouterStatus router_status() { return machines_[0]->node->router()->status(); }

  std::deque<RedisClient> clients_;
};

}  // namespace ostraka::node::testing
