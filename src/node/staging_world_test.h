// Whole nodes for tests that take hold of a transaction between its phases, or move a database.
#pragma once

#include "kv/unfinished.h"
#include "node/redis_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::node::testing {

class StagingWorldTest : public RedisWorldTest {
 protected:
  void wait(Duration span) { scheduler_.run_until(scheduler_.now() + span); }
  const router::ShardMap& map() { return machines_[*leader()]->node->router()->map(); }
  static std::size_t machine_of(const model::Holder& holder) { return holder.node.value() - 1; }

  // Database 18, in one shard with one copy. Gives the machine of that.
  std::size_t create_lone() {
    create(R"("name":"lone","database":18,"partition":"range","replicas":1)");
    for (std::size_t i = 0; i < 3; ++i) {
      EXPECT_TRUE(
          run_until([&] { return say(i, "SELECT 18") == "OK" && say(i, "SET warm 1") == "OK"; }));
      say(i, "SELECT 17");
    }
    return machine_of(map().shards(map().database(18)->id).front().holders.front());
  }

  bool is_moving() { return map().database(0) != nullptr && !map().database(0)->progress.empty(); }
  // Of database 0. False: it has not begun.
  [[nodiscard]] bool order_move(const std::string& partition, const std::string& more = {}) {
    EXPECT_THAT(post(*leader(), "keyspace/alter",
                     R"({"name":"0","partition":")" + partition + '"' + more + "}"),
                ::testing::HasSubstr(" 200 "));
    return run_until([this] { return is_moving(); });
  }
  [[nodiscard]] bool await_end_of_move() {
    const bool has_ended =
        run_until([this] { return leader().has_value() && !is_moving(); }, Duration::seconds(90));
    wait(Duration::milliseconds(200));  // all nodes hear of it
    return has_ended;
  }

  // Sets `key` in both databases.
  static Lines transaction(int one, int other, const std::string& key, const std::string& value) {
    const std::string set = "SET " + key + " " + value;
    return {"SELECT " + std::to_string(one),   "MULTI", set,
            "SELECT " + std::to_string(other), set,     "EXEC"};
  }

  // Returns when a leader has staged something, before anybody has heard of it; with its machine.
  std::size_t run_until_staged() {
    constexpr Duration kStep = Duration::microseconds(10);
    for (const auto end = scheduler_.now() + Duration::seconds(1); scheduler_.now() < end;) {
      wait(kStep);
      for (std::size_t i = 0; i < 3; ++i) {
        if (has_staged(i)) {
          return i;
        }
      }
    }
    ADD_FAILURE() << "nothing is staged";
    return 0;
  }

 private:
  bool has_staged(std::size_t machine) {
    constexpr auto kAllIsOverdue = base::WallTime::from_milliseconds(4'000'000'000'000);
    return std::ranges::any_of(pieces(machine), [&](model::ShardId shard) {
      replica::Replica& copy = *machines_[machine]->node->store()->find(shard);
      return copy.leads() && !copy.state_machine().unfinished(kAllIsOverdue, 1).staged.empty();
    });
  }
};

}  // namespace ostraka::node::testing
