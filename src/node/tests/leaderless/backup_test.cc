// Tests what a backup reads from a leaderless keyspace. The backup tool itself is tested in
// tests/process/leaderless_backup_test.py.
#include "codec/cluster/position.h"
#include "codec/leaderless/backup_rows.h"
#include "node/tests/fixtures/leaderless_world_test.h"
#include "port/task/task_group.h"
#include "routing/leaderless/messages.h"
#include "routing/leaderless/repair/merkle_tree.h"
#include "routing/router/shard_client.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

class LeaderlessBackup : public LeaderlessWorldTest {
 protected:
  struct Gathered {
    std::map<std::string, std::vector<std::string>> keys = {};
    std::vector<std::string> absent = {};
    std::string position = {};
    std::string cursor = "\x40";
    std::string error = {};
  };

  // Reads a page through the first node.
  void gather_page(Gathered& all, std::uint32_t flags = 0) {
    const router::ShardClient client(*machines_[0]->node->router());
    port::TaskGroup calls(*machines_[0]->executor);
    codec::CommandBuilder command;
    command.add({.code = codec::OpCode::mvcc_rows,
                 .keyspace = keyspace_,
                 .flags = flags,
                 .key = all.position,
                 .key2 = all.cursor});
    base::Result<std::string> answer = std::string();
    calls.spawn(
        client.call(std::move(command), machines_[0]->executor->now() + Duration::seconds(5)),
        [&](const base::Result<std::string>& results) { answer = results; });
    EXPECT_TRUE(run_until([&] { return !answer.has_value() || !answer->empty(); }));
    all.error = answer.has_value() ? "" : answer.error().context;
    const std::string results = answer.value_or("");
    const auto page = codec::read_merged_key_rows(results).value_or(codec::MergedKeyRows());
    for (const auto& row :
         leaderless::parse_pairs(page.rows.rows).value_or(std::vector<leaderless::Pair>())) {
      const auto key = codec::decode_merged_key(row.value).value_or(codec::MergedKey());
      EXPECT_TRUE(
          all.keys.emplace(codec::key_at(model::Partition::ring, row.key), key.values).second);
    }
    all.absent = page.absent;
    all.position = page.rows.position;
    all.cursor = page.rows.cursor;
  }
  Gathered gather(std::uint32_t flags = 0) {
    Gathered all;
    while (!all.cursor.empty()) {
      gather_page(all, flags);
    }
    return all;
  }

  // Isolates the last node and writes keys that only it then has.
  void write_alone(int keys) {
    isolate(4);
    wait(Duration::seconds(2));
    ASSERT_EQ(say(4, "OSTRAKA.CONSISTENCY one"), "OK");
    ASSERT_THAT(pipeline(4, numbered("INCR", 0, keys)), ::testing::Each("1"));
  }
};

TEST_F(LeaderlessBackup, HasWhatOnlyOneNodeHasBeItOwnerOrNot) {
  begin(5);
  write_alone(60);
  ASSERT_THAT(pipeline(1, numbered("INCRBY", 0, 60, " 10")), ::testing::Each("10"));
  EXPECT_EQ(gather().error, "away: n5");
  const Gathered without = gather(codec::kMergeSkipsAbsent);
  EXPECT_THAT(without.absent, ::testing::ElementsAre("n5"));
  EXPECT_THAT(without.keys, ::testing::Each(::testing::Pair(::testing::_, Lines{"10"})));

  fabric_.heal("n1", "n5");
  ASSERT_TRUE(run_until([this] { return service(0).is_live(model::NodeId(5)); }));
  const Gathered all = gather();
  EXPECT_EQ(all.keys.size(), 60U) << all.error;
  EXPECT_THAT(all.keys, ::testing::Each(::testing::Pair(::testing::_, Lines{"11"})));
}

// The owners answer at once that they have nothing; the fallback replica answers after its handoff.
TEST_F(LeaderlessBackup, MissesNothingThatIsHandedOffMeanwhile) {
  begin(5);
  write_alone(600);
  const std::size_t of_first_page = static_cast<std::size_t>(std::ranges::count_if(
      numbered("", 0, 600),
      [](const std::string& line) { return leaderless::partition_of(line.substr(1)) < 64; }));
  fabric_.heal("n1", "n5");
  ASSERT_TRUE(run_until([this] { return service(0).is_live(model::NodeId(5)); }));
  fabric_.slow("n1", "n5", Duration::milliseconds(600));
  fabric_.heal("n2", "n5");
  fabric_.heal("n3", "n5");
  fabric_.heal("n4", "n5");
  ASSERT_TRUE(run_until([this] { return service(4).is_live(model::NodeId(2)); }));
  ASSERT_EQ(counted(&leaderless::Counters::handed_off), 0U);
  Gathered page;
  gather_page(page);
  EXPECT_GT(counted(&leaderless::Counters::handed_off), 0U);
  EXPECT_EQ(page.keys.size(), of_first_page) << page.error;
}

TEST_F(LeaderlessBackup, GivesEachKeyOnceWhenNodesEndTheirPagesAtDifferentKeys) {
  begin(4, R"(,"replicas":2,"read_quorum":1,"write_quorum":1)");
  const std::string value(60'000, 'v');
  std::size_t written = 0;
  for (int i = 0; written < 24; ++i) {
    if (const std::string key = "key" + std::to_string(i); leaderless::partition_of(key) < 8) {
      ASSERT_EQ(say(1, "SET " + key + " " + value), "OK");
      ++written;
    }
  }
  Gathered all;
  gather_page(all);
  EXPECT_LT(all.keys.size(), written);
  EXPECT_EQ(gather().keys.size(), written);
}

TEST_F(LeaderlessBackup, NeverGoesOnWithoutAnyOwnerOfAKey) {
  begin(3, R"(,"replicas":1,"read_quorum":1,"write_quorum":1)");
  lose_power(2);
  wait(Duration::seconds(2));
  EXPECT_EQ(gather(codec::kMergeSkipsAbsent).error, "of some keys all owners are away: n3");
}

TEST_F(LeaderlessBackup, IsRefusedWhatMakesNoSense) {
  begin(3);
  const std::string gather = "OSTRAKA.BACKUP GATHER " + std::to_string(keyspace_.value());
  EXPECT_THAT(pipeline(0, {"SELECT 0", gather + " \"\" zz", gather + " \"\" \"\" ALL",
                           "OSTRAKA.BACKUP GATHER 1 \"\" \"\"", gather + "0 \"\" \"\""}),
              ::testing::ElementsAre("OK", ::testing::HasSubstr("no cursor"), "-ERR syntax error",
                                     "-ERR syntax error", ::testing::StartsWith("-ERR")));
}

}  // namespace
}  // namespace ostraka::node::testing
