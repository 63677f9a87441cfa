// Tests replica placement on whole nodes: labels, full disks, the copy rate, departing nodes, and
// an absent or stale controller.
#include "cluster/agent/replica_manager.h"
#include "cluster/agent/shard_steps.h"
#include "cluster/reports/shard_report.h"
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;

class PlacementTest : public KeyspacesTest {
 protected:
  static constexpr model::ShardId kFirst{2};

  void pass(Duration time) { scheduler_.run_until(scheduler_.now() + time); }
  void join(std::size_t index, std::map<std::string, std::string> labels = {}) {
    Options options = joining("n1:7");
    options.labels = std::move(labels);
    start(index, std::move(options));
    ASSERT_TRUE(run_until([&] { return machines_[index]->ready; }));
    pass(Duration::seconds(1));
  }
  void change(const std::string& node, const std::string& fields) {
    ASSERT_THAT(post(0, "node/change", R"({"name":")" + node + "\"," + fields + "}"),
                HasSubstr(" 200 "));
  }
  void create_slots(const std::string& fields) { create(std::string(kSessions) + "," + fields); }
  store::Store& store(std::size_t index) { return *machines_[index]->node->store(); }
  std::size_t who_leads() {
    std::size_t index = 0;
    while (led(index) == 0) {
      ++index;
    }
    return index;
  }
  // One shard on n3, n4 and n5, so that it needs at most one voter of the meta shard.
  void create_away_from_meta_shard() {
    start_cluster();
    join(3);
    join(4);
    change("n1", R"("draining":true)");
    change("n2", R"("draining":true)");
    create_slots(R"("shards":1)");
    fill(18, 3);
  }
};

// Otherwise a keyspace that asks for three replicas would be lost with one node.
TEST_F(PlacementTest, DrainedNodesCompleteTheReplicasOfANewKeyspace) {
  start_cluster();
  change("n1", R"("draining":true)");
  change("n2", R"("draining":true)");
  create_slots(R"("shards":1)");
  fill(18, 3);
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_NE(store(i).find(kFirst), nullptr) << i;
  }
}

TEST_F(PlacementTest, ALearnerThatStaysSilentOnALiveNodeIsAddedAgain) {
  start_cluster();
  create_slots(R"("shards":1)");
  fill(18, 3);
  join(3);
  change("n1", R"("draining":true)");
  const auto is_learning = [this] {
    return !store(who_leads()).find(kFirst)->protocol().configuration().learners.empty();
  };
  const auto run_deaf_until = [this](const auto& is_done) {
    return run_until(
        [&] {
          store(3).set_suspended(true);
          return led(0) + led(1) + led(2) == 1 && is_done();
        },
        Duration::seconds(60));
  };
  ASSERT_TRUE(run_deaf_until(is_learning));
  ASSERT_TRUE(run_deaf_until([&] { return !is_learning(); }));
  store(3).set_suspended(false);
  EXPECT_TRUE(run_until([this] { return store(0).find(kFirst) == nullptr; }));
  expect_filled(3, 18, 3);
}

TEST_F(PlacementTest, ALearnerWhoseSnapshotsKeepFailingIsAddedAgain) {
  start_cluster();
  create_slots(R"("shards":1)");
  Options refusing = joining("n1:7");
  refusing.store.snapshots_incoming_max = 0;
  start(3, std::move(refusing));
  ASSERT_TRUE(run_until([this] { return machines_[3]->ready; }));
  change("n1", R"("draining":true)");
  const auto is_learning = [this] {
    return !store(1).find(kFirst)->protocol().configuration().learners.empty();
  };
  ASSERT_TRUE(run_until(is_learning));
  EXPECT_FALSE(run_until([&] { return !is_learning(); }, Duration::seconds(25)));
  // The removal ends the attempts, so the reason must be in the log before it.
  std::size_t warnings = 0;
  for (std::size_t i = 0; i < 3; ++i) {
    warnings += machines_[i]->log.count("snapshots for node 4 keep failing: ");
  }
  EXPECT_EQ(warnings, 1U);
  EXPECT_TRUE(run_until([&] { return !is_learning(); }, Duration::seconds(15)));
  EXPECT_TRUE(run_until(is_learning));
}

TEST_F(PlacementTest, ReplicasAreSpreadOverZonesByDefault) {
  start_cluster();
  join(3, {{"zone", "c"}});
  change("n1", R"("labels":{"zone":"a"})");
  change("n2", R"("labels":{"zone":"a"})");
  change("n3", R"("labels":{"zone":"b"})");
  create_slots(R"("shards":4)");
  pass(Duration::seconds(1));
  EXPECT_EQ(pieces(0).size() + pieces(1).size(), 4U);
}

TEST_F(PlacementTest, LabelsGivenLaterOutlastThoseOfTheStart) {
  start_cluster();
  join(3, {{"zone", "first"}});
  ASSERT_THAT(ask(0, "GET", "nodes"), HasSubstr(R"("zone":"first")"));
  change("n4", R"("labels":{"zone":"later"})");
  pass(Duration::seconds(6));
  EXPECT_THAT(ask(0, "GET", "nodes"), HasSubstr(R"("zone":"later")"));
  change("n4", R"("labels":{"host":"m4"})");
  EXPECT_THAT(ask(0, "GET", "nodes"), HasSubstr(R"("labels":{"host":"m4"})"));
  machines_[3]->crash();
  join(3, {{"zone", "again"}});
  EXPECT_TRUE(run_until(
      [this] { return ask(0, "GET", "nodes").contains(R"("labels":{"zone":"again"})"); }));
}

TEST_F(PlacementTest, ALargerNodeGetsMore) {
  start_cluster();
  EXPECT_THAT(post(0, "node/change", R"({"name":"n1","labels":{"capacity":"nan"}})"),
              HasSubstr("must be a number"));
  change("n1", R"("labels":{"capacity":"4"})");
  create_slots(R"("shards":6,"replicas":1)");
  EXPECT_EQ(pieces(0).size(), 4U);
}

TEST_F(PlacementTest, ANodeWhoseDiskIsFullGetsNothing) {
  start_cluster();
  change("n1", R"("draining":false)");
  const std::size_t full = (*leader() + 1) % 3;
  sim_ports::SimDisk& disk = *machines_[full]->disk;
  disk.set_capacity(disk.used_bytes());
  pass(Duration::seconds(3));
  create_slots(R"("shards":6,"replicas":1)");
  EXPECT_EQ(pieces((full + 1) % 3).size() + pieces((full + 2) % 3).size(), 6U);
}

TEST_F(PlacementTest, WhereTheOnlyFreeNodeIsFullThatIsSaid) {
  start_cluster();
  create_slots(R"("shards":1)");
  join(3);
  sim_ports::SimDisk& disk = *machines_[3]->disk;
  disk.set_capacity(disk.used_bytes());
  pass(Duration::seconds(3));
  change("n2", R"("draining":true)");
  const std::string nodes = ask(0, "GET", "nodes");
  EXPECT_THAT(nodes, HasSubstr(R"("draining":true,"reachable":true,"labels":{},"irreplaceable":1,)"
                               R"("no_room":"the disk of n4 is too full)"));
  EXPECT_THAT(nodes, HasSubstr("no node is free for a replica of 1 shard: the disk of n4"));
}

TEST_F(PlacementTest, ASplitWithoutAPlaceHalvesTheLoad) {
  start_cluster();
  create(R"("name":"o","database":17,"partition":"range","replicas":1,"split_ops":0)");
  EXPECT_THAT(post(0, "shard/split", R"({"shard":2})"), HasSubstr("has no two keys"));
  const std::size_t replica_node = who_leads();
  for (int i = 0; i < 4'500; ++i) {  // every 64th is sampled
    ASSERT_TRUE(add(replica_node, 17, i % 9 < 4 ? "a" : i % 9 < 7 ? "m" : "z", 1).has_value());
  }
  pass(Duration::seconds(2));
  EXPECT_THAT(post(0, "shard/split", R"({"shard":2})"), HasSubstr(R"("new":3)"));
  EXPECT_TRUE(run_until([this] { return ask(0, "GET", "shards").contains("[m, end)"); }));
}

TEST_F(PlacementTest, CopyingKeepsToItsRate) {
  for (std::size_t i = 0; i < 3; ++i) {
    Options options = member();
    options.store.snapshot_chunk_bytes = 1'000;
    options.store.snapshot_bytes_per_second = 10'000;
    start(i, std::move(options));
  }
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  create_slots(R"("shards":1,"replicas":1)");
  const std::size_t replica_node = who_leads();
  for (char letter = 'a'; letter < 'd'; ++letter) {
    ASSERT_EQ(add(replica_node, 18, std::string(10'000, letter), 1), 1);
  }
  change(machines_[replica_node]->name, R"("draining":true)");
  ASSERT_TRUE(run_until([&] { return store(replica_node).status().snapshots_sending > 0; }));
  pass(Duration::milliseconds(2'800));
  EXPECT_EQ(store(replica_node).status().snapshots_sent, 0U);
  EXPECT_THAT(ask(0, "GET", "shards"), HasSubstr("copied to n"));
  EXPECT_THAT(ask(0, "GET", "nodes"), HasSubstr(R"("copying":1)"));
  pass(Duration::milliseconds(500));
  EXPECT_EQ(store(replica_node).status().snapshots_sent, 1U);
}

TEST_F(PlacementTest, ALargeIdleShardIsSplit) {
  start_cluster();
  create_slots(R"("shards":1,"replicas":1,"split_bytes":1000000)");
  const std::size_t replica_node = who_leads();
  for (char letter = 'a'; letter < 'u'; ++letter) {
    ASSERT_EQ(add(replica_node, 18, std::string(60'000, letter), 1), 1);
  }
  EXPECT_TRUE(run_until([&] { return pieces(replica_node).size() == 2; }));
}

TEST_F(PlacementTest, ANodeWithTheOnlyReplicaIsNotRemoved) {
  start_cluster();
  create_slots(R"("shards":3,"replicas":1)");
  EXPECT_THAT(post(0, "member/remove", R"({"name":"n3"})"), HasSubstr("ostraka node remove n3"));
  change("n3", R"("draining":true)");
  ASSERT_TRUE(run_until([this] { return pieces(2).empty(); }));
  EXPECT_THAT(post(0, "member/remove", R"({"name":"n3"})"), HasSubstr(" 200 "));
}

TEST_F(PlacementTest, NoSplitDividesAHashTag) {
  start_cluster();
  const std::string range = R"("name":"o","database":17,"partition":"range")";
  EXPECT_THAT(post(0, "keyspace/create", "{" + range + R"(,"split_at":["{u}m"]})"),
              HasSubstr("split at '{u}'"));
  create(range);
  EXPECT_THAT(post(0, "shard/split", R"({"shard":2,"at":"{u}m"})"), HasSubstr("split at '{u}'"));
  EXPECT_THAT(post(0, "shard/split", R"({"shard":2,"at":"{u}"})"), HasSubstr(" 200 "));
  EXPECT_THAT(ask(0, "GET", "shards"), HasSubstr("split, gives 3"));
}

TEST_F(PlacementTest, AShardWithoutMajorityIsListedWithoutLeader) {
  create_away_from_meta_shard();
  machines_[3]->crash();
  machines_[4]->crash();
  pass(Duration::seconds(6));
  EXPECT_THAT(ask(0, "GET", "shards"), HasSubstr(R"("leader":null)"));
  EXPECT_THAT(ask(0, "GET", "keyspaces"), HasSubstr(R"("led":0)"));
}

TEST_F(PlacementTest, ShardsServeAndFailOverWhileNobodyControls) {
  create_away_from_meta_shard();
  machines_[0]->crash();
  machines_[1]->crash();
  pass(Duration::seconds(2));
  ASSERT_FALSE(leader().has_value());
  const std::size_t lost = who_leads();
  const std::size_t other = lost == 3 ? 4 : 3;
  EXPECT_EQ(add(other, 18, "n", 1), 1);
  machines_[lost]->crash();
  EXPECT_EQ(add(other, 18, "n", 1), 2);
  start(0, member());
  start(1, member());
  ASSERT_TRUE(run_until([this] { return leader().has_value() && machines_[0]->ready; }));
  change("n1", R"("draining":false)");
  EXPECT_TRUE(run_until([this] { return pieces(0).size() == 1; }));
}

TEST_F(PlacementTest, AStepThatWasJudgedByOtherMembersIsRefused) {
  start_cluster();
  create_slots(R"("shards":1)");
  fill(18, 1);
  const std::size_t leading = who_leads();
  const model::Configuration now = store(leading).find(kFirst)->protocol().configuration();
  const auto outcome_by = [&](const model::Configuration& judged) {
    const model::Member& heir = now.voters[(leading + 1) % 3];
    std::optional<base::Status> outcome;
    cluster::carry_out(store(leading),
                       {.kind = cluster::ShardStepKind::transfer,
                        .shard = kFirst,
                        .configuration = cluster::fingerprint_of(judged),
                        .nodes = {{heir.id, heir.incarnation}}},
                       [&outcome](base::Status status) { outcome = std::move(status); });
    EXPECT_TRUE(run_until([&outcome] { return outcome.has_value(); }));
    return outcome->has_value() ? "done" : base::name_of(outcome->error().code);
  };
  model::Configuration older = now;
  older.voters.pop_back();
  EXPECT_EQ(outcome_by(older), "stale_epoch");
  EXPECT_EQ(outcome_by(now), "done");
}

TEST_F(PlacementTest, AStepOfAControllerThatHasASuccessorIsRefused) {
  start_cluster();
  create_slots(R"("shards":1)");
  const std::size_t deposed = *leader();
  const model::Term before = cluster::meta_shard_term(store(deposed));
  const std::size_t successor = (deposed + 1) % 3;
  store(deposed)
      .find(model::kMetaShard)
      ->transfer_leadership(machines_[successor]->node->id(), [](const base::Status&) {});
  ASSERT_TRUE(run_until([&] { return leader() == successor; }));
  fill(18, 1);
  const std::size_t leading = who_leads();
  const model::Member heir =
      store(leading).find(kFirst)->protocol().configuration().voters[(leading + 1) % 3];
  const auto outcome_in = [&](model::Term term) {
    const cluster::ShardStep sent{.kind = cluster::ShardStepKind::transfer,
                                  .shard = kFirst,
                                  .nodes = {{heir.id, heir.incarnation}},
                                  .controller = term};
    std::optional<base::Status> outcome;
    cluster::carry_out(store(leading), cluster::decode_shard_step(cluster::encode(sent)).value(),
                       [&outcome](base::Status status) { outcome = std::move(status); });
    EXPECT_TRUE(run_until([&outcome] { return outcome.has_value(); }));
    return outcome->has_value() ? "done" : base::name_of(outcome->error().code);
  };
  EXPECT_EQ(outcome_in(before), "stale_epoch");
  EXPECT_EQ(outcome_in(cluster::meta_shard_term(store(successor))), "done");
}

TEST_F(PlacementTest, AStepThatComesAgainIsLoggedOnce) {
  start_cluster();
  create_slots(R"("shards":3)");
  const std::size_t leading = (*leader() + 1) % 3;
  for (int round = 0; round < 4; ++round) {
    ASSERT_TRUE(run_until([&] { return led(leading) == 1; }));
    pass(Duration::milliseconds(100));
    for (const model::ShardId shard : pieces(leading)) {
      store(leading).find(shard)->transfer_leadership(machines_[*leader()]->node->id(),
                                                      [](const base::Status&) {});
    }
    ASSERT_TRUE(run_until([&] { return led(leading) == 0; }));
  }
  // Leadership of one of two shards was transferred back three times.
  EXPECT_THAT(machines_[*leader()]->log.count("to spread the leaders"), ::testing::AnyOf(1U, 2U));
}

// Between the directory read and its reply, the shard may have been reassigned to the node, and the
// old replica may have acknowledged entries to the leader.
TEST_F(PlacementTest, AReplicaIsDeletedOnlyByADirectoryReadAfterItFellSilent) {
  start_cluster();
  create_slots(R"("shards":1)");
  fill(18, 3);
  const std::size_t index = (who_leads() + 1) % 3;
  Machine& machine = *machines_[index];
  const model::Directory with = machine.node->router()->map().directory();
  model::Directory without = with;
  const model::ReplicaNode self = *std::ranges::find(
      with.shards.front().replica_nodes, model::NodeId(static_cast<std::uint32_t>(index + 1)),
      &model::ReplicaNode::node);
  std::erase(without.shards.front().replica_nodes, self);
  cluster::ReceivedShardReport elsewhere;  // a group that excludes this node
  elsewhere.leader = model::NodeId(9);
  elsewhere.report.replicas = {{.node = elsewhere.leader, .votes = true}};
  cluster::ReplicaManager keeper({.executor = *machine.executor,
                                  .store = store(index),
                                  .report_of = [&elsewhere](model::ShardId) { return &elsewhere; },
                                  .log = machine.log,
                                  .self = self,
                                  .state = {.learns_bounds = true},
                                  .loader = {}});
  const auto applied = [&] { return store(index).find(kFirst)->applied(); };
  pass(Duration::milliseconds(100));

  keeper.follow(without);
  ASSERT_NE(store(index).find(kFirst), nullptr);
  const model::LogIndex before = applied();
  ASSERT_TRUE(add(who_leads(), 18, "key0", 1).has_value());
  pass(Duration::milliseconds(100));
  EXPECT_EQ(applied(), before);

  keeper.follow(with);
  EXPECT_TRUE(run_until([&] { return applied() > before; }));
  keeper.follow(without);
  keeper.follow(without);
  EXPECT_EQ(store(index).find(kFirst), nullptr);
}

}  // namespace
}  // namespace ostraka::node::testing
