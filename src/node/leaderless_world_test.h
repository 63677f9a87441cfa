// Whole nodes with a leaderless keyspace, database 23, and Redis clients in it, for tests.
#pragma once

#include "leaderless/service.h"
#include "node/redis_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::node::testing {

class LeaderlessWorldTest : public RedisWorldTest {
 protected:
  static constexpr std::uint32_t kCarts = 23;

  void SetUp() override {}

  // Client i speaks to node i.
  void begin(std::size_t nodes, const std::string& fields = {}) {
    start_cluster();
    for (std::size_t i = 3; i < nodes; ++i) {
      join(i);
    }
    create(R"("name":"carts","database":23,"replication":"leaderless")" + fields);
    keyspace_ = machines_[0]->node->router()->database(kCarts).value().keyspace;
    for (std::size_t i = 0; i < nodes; ++i) {
      client_of(i);
    }
  }

  void join(std::size_t index) {
    start(index, joining("n1:7", machines_[index]->peer));
    ASSERT_TRUE(run_until([&] { return machines_[index]->ready && replica(index) != nullptr; }));
    wait(Duration::seconds(1));
  }

  std::size_t client_of(std::size_t machine) {
    const std::size_t client = connect(machine);
    EXPECT_TRUE(run_until([&] { return say(client, "SELECT 23") == "OK"; }));
    return client;
  }

  void lose_power(std::size_t index) {
    clients_[index].close();
    machines_[index]->crash();
    machines_[index]->disk->crash_power(prng_);
  }

  void wait(Duration span) { scheduler_.run_until(scheduler_.now() + span); }
  void isolate(std::size_t index) {
    for (const auto& other : machines_) {
      if (other != machines_[index]) {
        fabric_.cut(machines_[index]->name, other->name);
      }
    }
  }

  // The whole answer of a node's HTTP address.
  std::string get(std::size_t index, const std::string& path) {
    Post call;
    Machine& machine = *machines_[index];
    machine.network->connect(machine.name + ":8", machine.executor->now() + Duration::seconds(1),
                             [&](base::Result<std::unique_ptr<port::Stream>> stream) {
                               ASSERT_TRUE(stream.has_value());
                               call.stream = std::move(*stream);
                               call.stream->start(call);
                               call.stream->write("GET " + path + " HTTP/1.1\r\nHost: n\r\n" +
                                                  "Connection: close\r\n\r\n");
                             });
    EXPECT_TRUE(run_until([&call] { return call.closed; }));
    return call.answer;
  }

  leaderless::Service& service(std::size_t index) { return *machines_[index]->node->leaderless(); }
  [[nodiscard]] bool runs(std::size_t index) const { return machines_[index]->node != nullptr; }
  std::uint64_t counted(std::uint64_t leaderless::Counters::* counter) {
    std::uint64_t sum = 0;
    for (std::size_t i = 0; i < machines_.size(); ++i) {
      sum += runs(i) ? service(i).status().counters.*counter : 0;
    }
    return sum;
  }
  std::size_t partitions_held(std::size_t index) {
    return static_cast<std::size_t>(std::ranges::count_if(
        service(index).partitions(keyspace_), [](const auto& each) { return each.hash != 0; }));
  }

  // Of the nodes that run: owners have the same, and nobody else has anything.
  [[nodiscard]] bool converges() {
    const auto is_level = [this] {
      wait(Duration::milliseconds(200));
      std::map<std::size_t, std::uint64_t> hashes;
      for (std::size_t node = 0; node < machines_.size(); ++node) {
        const auto all = runs(node) ? service(node).partitions(keyspace_)
                                    : std::vector<leaderless::Service::PartitionState>();
        for (std::size_t i = 0; i < all.size(); ++i) {
          if (all[i].hash !=
              (all[i].is_owner ? hashes.try_emplace(i, all[i].hash).first->second : 0)) {
            return false;
          }
        }
      }
      return true;
    };
    return run_until(is_level);
  }

  // "SET key7 v" for ("SET", 7, 8, " v").
  static Lines numbered(const std::string& command, int from, int to,
                        const std::string& rest = {}) {
    Lines lines;
    for (int i = from; i < to; ++i) {
      lines.push_back(command + " key" + std::to_string(i) + rest);
    }
    return lines;
  }

  model::KeyspaceId keyspace_;
};

}  // namespace ostraka::node::testing
