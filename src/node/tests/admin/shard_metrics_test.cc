// Tests /metrics on whole nodes with sharded keyspaces.
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gtest/gtest.h>

#include <map>
#include <sstream>
#include <string>

namespace ostraka::node::testing {
namespace {

class ShardMetricsTest : public KeyspacesTest {
 protected:
  // Keyed by name, including labels.
  std::map<std::string, double> metrics(std::size_t index) {
    Post call;
    Machine& machine = *machines_[index];
    machine.network->connect(
        machine.name + ":8", machine.executor->now() + Duration::seconds(1),
        [&call](base::Result<std::unique_ptr<port::Stream>> stream) {
          ASSERT_TRUE(stream.has_value());
          call.stream = std::move(*stream);
          call.stream->start(call);
          call.stream->write("GET /metrics HTTP/1.1\r\nHost: n\r\nConnection: close\r\n\r\n");
        });
    EXPECT_TRUE(run_until([&call] { return call.closed; }));
    std::map<std::string, double> all;
    std::istringstream page(call.answer);
    for (std::string line; std::getline(page, line);) {
      if (line.starts_with("ostraka_")) {
        all[line.substr(0, line.rfind(' '))] = std::stod(line.substr(line.rfind(' ')));
      }
    }
    return all;
  }
  void expect_troubles(std::size_t index, double without_leader, double under_replicated) {
    const auto now = metrics(index);
    EXPECT_EQ(now.at("ostraka_shards_without_leader"), without_leader) << index;
    EXPECT_EQ(now.at("ostraka_shards_under_replicated"), under_replicated) << index;
  }
  void pass(Duration time) { scheduler_.run_until(scheduler_.now() + time); }
};

TEST_F(ShardMetricsTest, CountersCoverAllReplicasAndDoNotFallWhenOneIsDeleted) {
  start_cluster();
  create(std::string(kSessions) + R"(,"shards":1)");
  fill(18, 3);
  const std::size_t node = led(0) == 1 ? 0 : led(1) == 1 ? 1 : 2;
  const auto idle = metrics(node);
  for (int i = 0; i < 50; ++i) {
    ASSERT_EQ(add(node, 18, "n", 1), i + 1);
  }
  const auto used = metrics(node);
  for (const char* name : {"ostraka_commands_proposed_total", "ostraka_entries_proposed_total",
                           "ostraka_entries_applied_total"}) {
    EXPECT_GE(used.at(name), idle.at(name) + 50) << name;
  }
  post(0, "keyspace/drop", R"({"name":"sessions"})");
  ASSERT_TRUE(run_until([&] { return pieces(node).empty(); }));
  const auto dropped = metrics(node);
  for (const auto& [name, value] : used) {
    if (name.contains("_total")) {
      EXPECT_GE(dropped.at(name), value) << name;
    }
  }
}

TEST_F(ShardMetricsTest, EveryNodeReportsUnderReplicatedAndLeaderlessShards) {
  start_cluster();
  create(std::string(kSessions) + R"(,"shards":2)");
  pass(Duration::seconds(2));
  for (std::size_t i = 0; i < 3; ++i) {
    expect_troubles(i, 0, 0);
  }
  machines_[2]->crash();
  pass(Duration::seconds(6));
  expect_troubles(0, 0, 2);
  expect_troubles(1, 0, 2);
  machines_[1]->crash();  // no controller remains
  pass(Duration::seconds(6));
  expect_troubles(0, 2, 2);
}

TEST_F(ShardMetricsTest, WritesLostInAFailoverAreCountedWhereTheyAreKept) {
  start_cluster();
  create(R"("name":"fast","database":21,"partition":"range","replication":"primary-backup",)"
         R"("mode":"performance")");
  ASSERT_TRUE(run_until([this] { return add(0, 21, "k", 0).has_value(); }));
  scheduler_.run_until(scheduler_.now() + Duration::seconds(1));
  const model::PrimaryConfig named =
      *machines_[0]->node->router()->map().directory().shards.back().primary_config;
  const std::size_t primary = named.primary.value() - 1;
  const std::size_t backup = named.backups.front().value() - 1;
  machines_[backup]->crash();
  machines_[3 - primary - backup]->crash();  // nothing is recorded meanwhile
  ASSERT_EQ(add(primary, 21, "k", 1), 1);
  machines_[primary]->crash();
  start(backup, member());
  start(3 - primary - backup, member());
  ASSERT_TRUE(run_until([&] { return led(backup) == 1; }));
  start(primary, member());
  ASSERT_TRUE(run_until([&] { return machines_[primary]->ready; }));
  EXPECT_TRUE(run_until([&] { return metrics(primary)["ostraka_lost_writes_total"] == 1; }));
}

}  // namespace
}  // namespace ostraka::node::testing
