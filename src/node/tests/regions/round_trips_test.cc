// Measures the table of round trips in docs/guides/regions.md.
#include "node/tests/fixtures/regions_world_test.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <ostream>
#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

struct Row {
  std::string name;
  std::string fields;
  // For each operation below: the round trips at the leader's node and at a node in another zone.
  std::string round_trips;
};

void PrintTo(const Row& row, std::ostream* out) {
  *out << row.name;
}  // NOLINT(readability-identifier-naming): gtest's name

class RoundTrips : public RegionsTest, public ::testing::WithParamInterface<Row> {};

TEST_P(RoundTrips, AreAsDocumented) {
  begin("abc", 100);
  const bool is_leaderless = GetParam().fields.contains("leaderless");
  use_keyspace(
      GetParam().fields +
      (is_leaderless ? "" : R"(,"partition":"range","split_at":["m"],"prefer_leader":"zone=a")"));
  ASSERT_TRUE(run_until([this] { return all_are_led_from('a'); }, Duration::seconds(60)));
  wait(Duration::seconds(10));  // leases begin when the nodes have compared their clocks
  std::size_t far = 2;
  if (!is_leaderless && GetParam().fields.contains("chain")) {
    far = directory().shards.front().primary_config->tail().value() - 1;
  }
  std::vector<Lines> operations{{"SET k 1"}, {"GET k"}};
  if (!is_leaderless) {
    operations.insert(operations.end(), {{"READONLY 2000", "GET k", "READWRITE"},
                                         {"MULTI", "INCR k", "INCR l", "EXEC"},
                                         {"MSET k 1 z 1"}});
  }
  std::string measured;
  for (const Lines& lines : operations) {
    for (const std::size_t client : {std::size_t{0}, far}) {
      round_trips_of(client, lines);  // wakes the shard, and renews its lease
      wait(Duration::milliseconds(lines.front().starts_with("MSET") ? 600 : 200));
      measured += (client == far      ? "/"
                   : measured.empty() ? ""
                                      : " ") +
                  fmt::format("{}", round_trips_of(client, lines));
    }
  }
  EXPECT_EQ(measured, GetParam().round_trips);
}

INSTANTIATE_TEST_SUITE_P(
    Kinds, RoundTrips,
    ::testing::Values(Row{"Raft", R"("engine":"raft")", "1/2 0/1 0/0 1/2 1/2"},
                      Row{"MultiPaxos", R"("engine":"multi-paxos")", "1/2 0/1 0/0 1/2 1/2"},
                      Row{"Zab", R"("engine":"zab")", "1/2 0/1 0/0 1/2 1/2"},
                      Row{"PrimaryBackup", R"("replication":"primary-backup","replicas":3)",
                          "1/2 0/1 0/0 1/2 1/2"},
                      Row{"Chain", R"("replication":"chain")", "1.5/1.5 1/0 0/0 1.5/1.5 1.5/1.5"},
                      Row{"LeaderlessQuorum", R"("replication":"leaderless")", "2/2 1/1"},
                      Row{"LeaderlessOne",
                          R"("replication":"leaderless","read_quorum":1,"write_quorum":1)",
                          "0/0 0/0"}),
    [](const auto& row) { return row.param.name; });

}  // namespace
}  // namespace ostraka::node::testing
