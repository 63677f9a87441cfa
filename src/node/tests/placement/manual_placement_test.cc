// Tests manual placement on whole nodes: replicas and leaders move safely to the requested node,
// and stay there.
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

namespace ostraka::node::testing {
namespace {

class ManualPlacementTest : public KeyspacesTest {
 protected:
  static constexpr model::ShardId kOrders{2};

  // Starts four nodes, and one shard with replicas on three of them.
  void start_four(Duration dead_after = member().dead_after) {
    for (std::size_t i = 0; i < 3; ++i) {
      Options options = member();
      options.dead_after = dead_after;
      start(i, std::move(options));
    }
    create(R"("name":"orders","database":17,"partition":"range","split_ops":0)");
    fill(17, 20);
    Options joining = NodeTest::joining("n1:7");
    joining.dead_after = dead_after;
    start(3, std::move(joining));
    ASSERT_TRUE(run_until([this] { return machines_[3]->ready; }));
  }

  replica::Replica* copy(std::size_t index) {
    return machines_[index]->node->store()->find(kOrders);
  }
  std::size_t leads() {
    for (std::size_t i = 0; i < 4; ++i) {
      if (machines_[i]->node != nullptr && copy(i) != nullptr && copy(i)->leads()) {
        return i;
      }
    }
    return 4;
  }
  std::string name(std::size_t index) { return machines_[index]->name; }

  std::string move(std::size_t from, std::size_t to, const std::string& more = {}) {
    return post(
        0, "shard/move",
        R"({"shard":2,"from":")" + name(from) + R"(","to":")" + name(to) + "\"" + more + "}");
  }
  std::string move_until_over(std::size_t from, std::size_t to) {
    std::string answer;
    run_until([&] {
      answer = move(from, to, R"(,"begun":true)");
      return answer.find(R"("state":"done")") != std::string::npos ||
             answer.find(R"("state":"failed")") != std::string::npos;
    });
    return answer;
  }
  void change_meta_leader() {
    const std::size_t next = (*leader() + 1) % 3;
    replica(*leader())->transfer_leadership(machines_[next]->node->id(),
                                            [](const base::Status&) {});
    ASSERT_TRUE(run_until([&] { return leader() == next; }));
  }
  // Cooldowns expire by the meta shard's log time, which advances only when the shard is written.
  void skip_two_hours() {
    const base::WallTime before = replica(0)->log_time_now();
    for (const auto& machine : machines_) {
      machine->clock.jump_wall(Duration::seconds(7'200));
    }
    for (int i = 0; i < 5; ++i) {
      value_of(0, "time");
      run_until([] { return false; }, Duration::seconds(1));
    }
    ASSERT_GT(replica(0)->log_time_now().as_milliseconds(), before.as_milliseconds() + 3'700'000);
    run_until([] { return false; }, Duration::seconds(5));
  }
  void label(std::size_t index, const std::string& labels) {
    ASSERT_TRUE(says(
        post(0, "node/change", R"({"name":")" + name(index) + R"(","labels":{)" + labels + "}}"),
        " 200 "));
  }
  std::string transfer(std::size_t to, const std::string& more = {}) {
    return post(0, "shard/transfer", R"({"shard":2,"to":")" + name(to) + "\"" + more + "}");
  }
  std::string unpin() { return post(0, "shard/unpin", R"({"shard":2})"); }
  bool is_pinned() { return says(ask(0, "GET", "shards"), R"("pinned":true)"); }
  static bool says(const std::string& answer, const std::string& part) {
    return answer.find(part) != std::string::npos;
  }
};

TEST_F(ManualPlacementTest, AReplicaMovesToTheNamedNodeAndStays) {
  start_four();
  const std::size_t from = leads();  // the hardest case: it must transfer leadership first
  ASSERT_LT(from, 3U);
  EXPECT_TRUE(says(move(from, 3), " 200 "));
  EXPECT_TRUE(says(move_until_over(from, 3), R"("state":"done")"));
  EXPECT_TRUE(run_until([&] { return pieces(from).empty() && copy(3) != nullptr; }));
  expect_filled(3, 17, 20);
  // Three nodes again have one replica each, so there is no reason to move back.
  run_until([] { return false; }, Duration::seconds(60));
  EXPECT_TRUE(pieces(from).empty());
  EXPECT_TRUE(says(move(3, 3), "409"));
}

// A replica can store the log long before it has applied it, and serves nothing in between.
TEST_F(ManualPlacementTest, TheOnlyReplicaStaysUntilItsReplacementHasAppliedTheLog) {
  start_cluster();
  create(R"("name":"orders","database":17,"partition":"range","split_ops":0,"replicas":1)");
  fill(17, 20);
  const std::size_t from = leads();
  const std::size_t to = (from + 1) % 3;
  ASSERT_TRUE(says(move(from, to), " 200 "));
  ASSERT_TRUE(run_until([&] { return copy(to) != nullptr && !copy(to)->applied().is_none(); }));
  ASSERT_EQ(copy(from)->protocol().configuration().learners.size(), 1U);
  copy(to)->set_diverged(true);  // stores entries without applying them
  for (int i = 1; i <= 10; ++i) {
    ASSERT_EQ(add(from, 17, "counter", 1), i) << base::name_of(last_error_);
    run_until([] { return false; }, Duration::seconds(1));
  }
  copy(to)->set_diverged(false);
  EXPECT_TRUE(says(move_until_over(from, to), R"("state":"done")"));
  EXPECT_EQ(add(to, 17, "counter", 0), 10);
}

TEST_F(ManualPlacementTest, LeadershipIsNotTransferredToAReplicaThatHasNotAppliedTheLog) {
  start_four();
  const std::size_t from = leads();
  const std::size_t to = (from + 1) % 3;
  const model::Term term = copy(from)->protocol().status().term;
  copy(to)->set_diverged(true);
  ASSERT_EQ(add(from, 17, "counter", 1), 1);
  const std::string refusal = transfer(to);
  EXPECT_TRUE(says(refusal, "has not applied")) << refusal;
  EXPECT_EQ(copy(from)->protocol().status().term, term);
  copy(to)->set_diverged(false);
  EXPECT_TRUE(run_until([&] { return leads() == to || says(transfer(to), " 200 "); }));
}

// The order is not repeated.
TEST_F(ManualPlacementTest, AMoveSurvivesAMetaShardLeaderChange) {
  start_four();
  const std::size_t from = (leads() + 1) % 3;
  EXPECT_TRUE(says(move(from, 3), " 200 "));
  change_meta_leader();
  EXPECT_TRUE(run_until([&] { return pieces(from).empty() && copy(3) != nullptr; }));
  EXPECT_TRUE(says(move_until_over(from, 3), R"("state":"done")"));
  expect_filled(from, 17, 20);
}

TEST_F(ManualPlacementTest, AnyMetaShardLeaderReportsWhyAMoveFailed) {
  start_four();
  const std::size_t from = (leads() + 1) % 3;
  EXPECT_TRUE(says(move(from, 3), " 200 "));
  machines_[3]->crash();
  EXPECT_TRUE(says(move_until_over(from, 3), R"("state":"failed","text":"'n4' does not answer")"));
  change_meta_leader();
  start(3, KeyspacesTest::member());
  ASSERT_TRUE(run_until([this] { return machines_[3]->ready; }));
  EXPECT_TRUE(says(move_until_over(from, 3), R"("state":"failed","text":"'n4' does not answer")"));
}

// Long before the node is declared dead.
TEST_F(ManualPlacementTest, AMoveToANodeThatDiedIsCancelled) {
  start_four(Duration::seconds(3600));
  EXPECT_TRUE(says(move((leads() + 1) % 3, 3), " 200 "));
  ASSERT_TRUE(run_until([this] { return says(ask(0, "GET", "shards"), R"("n4")"); }));
  machines_[3]->crash();
  run_until([] { return false; }, Duration::seconds(40));
  EXPECT_FALSE(says(ask(0, "GET", "shards"), R"("n4")"));
  EXPECT_TRUE(copy(leads())->protocol().configuration().learners.empty());
}

// The keyspace prefers a different leader, which any controller would otherwise restore.
TEST_F(ManualPlacementTest, ManualPlacementSurvivesAMetaShardLeaderChange) {
  start_four();
  const std::size_t before = leads();
  const std::size_t to = (before + 1) % 3;
  ASSERT_TRUE(says(post(0, "shard/transfer", R"({"shard":2,"to":")" + name(to) + "\"}"), " 200 "));
  ASSERT_TRUE(
      says(post(0, "node/change", R"({"name":")" + name(before) + R"(","labels":{"zone":"a"}})"),
           " 200 "));
  ASSERT_TRUE(
      says(post(0, "keyspace/alter", R"({"name":"orders","prefer_leader":"zone=a"})"), " 200 "));
  change_meta_leader();
  run_until([] { return false; }, Duration::seconds(60));
  EXPECT_EQ(leads(), to);
}

TEST_F(ManualPlacementTest, TheLeadershipGoesWhereItIsWantedAndStays) {
  start_four();
  const std::size_t to = (leads() + 1) % 3;
  const std::string body = R"({"shard":2,"to":")" + name(to) + "\"}";
  EXPECT_TRUE(says(post(0, "shard/transfer", body), R"("leader":")" + name(to)));
  EXPECT_TRUE(run_until([&] { return leads() == to; }));
  EXPECT_TRUE(
      run_until([&] { return says(post(0, "shard/transfer", body), "already leads shard 2"); }));
  run_until([] { return false; }, Duration::seconds(30));
  EXPECT_EQ(leads(), to);
  EXPECT_TRUE(says(post(0, "shard/transfer", R"({"shard":2,"to":"n4"})"), "'n4' has no replica"));
}

TEST_F(ManualPlacementTest, WithoutAPinWhatWasPlacedByHandStaysForAnHour) {
  start_four();
  label(1, R"("host":"m2")");
  label(3, R"("host":"m2")");
  ASSERT_TRUE(says(move(0, 3, R"(,"force":true)"), " 200 "));
  ASSERT_TRUE(says(move_until_over(0, 3), R"("state":"done")"));
  EXPECT_TRUE(says(ask(0, "GET", "nodes"), "orders: shard 2 has two replicas with the same host"));
  EXPECT_FALSE(is_pinned());
  EXPECT_TRUE(says(unpin(), "shard 2 is not pinned"));
  skip_two_hours();
  EXPECT_TRUE(run_until([this] { return !says(ask(0, "GET", "nodes"), "the same host"); }));
}

TEST_F(ManualPlacementTest, PinnedReplicasStayUntilTheyAreUnpinned) {
  start_four();
  label(1, R"("host":"m2")");
  label(3, R"("host":"m2")");
  ASSERT_TRUE(says(move(0, 3, R"(,"force":true,"pin":true)"), R"("pin":true)"));
  change_meta_leader();
  ASSERT_TRUE(says(move_until_over(0, 3), R"("state":"done")"));
  skip_two_hours();
  EXPECT_TRUE(is_pinned());
  EXPECT_TRUE(pieces(0).empty());
  EXPECT_TRUE(says(unpin(), " 200 "));
  EXPECT_FALSE(is_pinned());
  EXPECT_TRUE(run_until([this] { return copy(0) != nullptr; }));
}

TEST_F(ManualPlacementTest, APinnedLeaderLeadsAgainAndADrainStillMovesIt) {
  start_four();
  const std::size_t first = leads();
  const std::size_t second = (first + 1) % 3;
  ASSERT_TRUE(says(transfer(first, R"(,"pin":true)"), R"("pin":true)"));  // pins in place
  ASSERT_TRUE(says(transfer(second), R"("pin":true)"));                   // the pin moves too
  skip_two_hours();
  copy(second)->transfer_leadership(machines_[first]->node->id(), [](const base::Status&) {});
  ASSERT_TRUE(run_until([&] { return leads() == first; }));
  EXPECT_TRUE(run_until([&] { return leads() == second; }));
  post(0, "node/change", R"({"name":")" + name(second) + R"(","draining":true})");
  EXPECT_TRUE(run_until([&] { return pieces(second).empty(); }));
  EXPECT_TRUE(is_pinned());
}

TEST_F(ManualPlacementTest, APinStaysWithTheLowerPartOfASplitAndForbidsAMerge) {
  start_four();
  ASSERT_TRUE(says(transfer(leads(), R"(,"pin":true)"), " 200 "));
  ASSERT_TRUE(says(post(0, "shard/split", R"({"shard":2,"at":"key5"})"), " 200 "));
  ASSERT_TRUE(run_until([this] { return says(ask(0, "GET", "shards"), R"("pinned":false)"); }));
  EXPECT_TRUE(says(ask(0, "GET", "shards"), R"("pinned":true,"doing":""},{"id":3)"));
  EXPECT_TRUE(says(post(0, "shard/merge", R"({"shard":2})"), "'ostraka shard unpin 2' first"));
  EXPECT_TRUE(says(unpin(), " 200 "));
  EXPECT_TRUE(says(post(0, "shard/merge", R"({"shard":2})"), " 200 "));
}

TEST_F(ManualPlacementTest, AMoveThatFailsPinsNothing) {
  start_four();
  const std::size_t from = (leads() + 1) % 3;
  ASSERT_TRUE(says(move(from, 3, R"(,"pin":true)"), " 200 "));
  machines_[3]->crash();
  EXPECT_TRUE(says(move_until_over(from, 3), R"("state":"failed")"));
  EXPECT_FALSE(is_pinned());
}

TEST_F(ManualPlacementTest, HarmfulOrSenselessRequestsAreRefusedWithAnExplanation) {
  start_four();
  EXPECT_TRUE(says(post(0, "shard/move", R"({"shard":9,"from":"n1","to":"n4"})"), "no shard 9"));
  EXPECT_TRUE(says(post(0, "shard/move", R"({"shard":2,"from":"n1","to":"n9"})"), "'n9'"));
  EXPECT_TRUE(says(post(0, "shard/move", R"({"shard":2,"to":"n4"})"), "'from'"));
  EXPECT_TRUE(says(post(0, "shard/move", "[[[["), "'shard'"));
  EXPECT_TRUE(says(move(0, 1), "'n2' already has a replica of shard 2"));
  EXPECT_TRUE(
      says(move(3, 0), "'n4' has no replica of shard 2: its replicas are on n1, n2 and n3"));

  ASSERT_TRUE(says(post(0, "node/change", R"({"name":"n4","labels":{"host":"m2"}})"), " 200 "));
  ASSERT_TRUE(says(post(0, "node/change", R"({"name":"n2","labels":{"host":"m2"}})"), " 200 "));
  EXPECT_TRUE(says(move(0, 3), "'n4' and 'n2' have the same host 'm2'"));
  EXPECT_TRUE(says(move(0, 3), "--force"));

  ASSERT_TRUE(says(post(0, "node/change", R"({"name":"n4","draining":true})"), " 200 "));
  EXPECT_TRUE(says(move(1, 3), "ostraka node undrain n4"));
  ASSERT_TRUE(says(post(0, "node/change", R"({"name":"n4","draining":false})"), " 200 "));
  EXPECT_TRUE(says(move(0, 3, R"(,"force":true)"), " 200 "));
  EXPECT_TRUE(says(move(2, 3), "being moved from 'n1' to 'n4'"));
  EXPECT_TRUE(says(move_until_over(0, 3), R"("state":"done")"));

  const std::size_t other = leads() == 1 ? 2 : 1;
  machines_[3]->crash();
  run_until([] { return false; }, Duration::seconds(4));
  EXPECT_TRUE(says(move(other, 0), "the replica of shard 2 on 'n4' does not answer"));
  EXPECT_TRUE(says(post(other == 1 ? 2 : 1, "shard/transfer", R"({"shard":2,"to":"n4"})"),
                   "'n4' does not answer"));
}

TEST_F(ManualPlacementTest, AMergeThatAPinCancelsIsListedAsFailed) {
  start_four();
  ASSERT_TRUE(says(post(0, "shard/split", R"({"shard":2,"at":"key5"})"), " 200 "));
  ASSERT_TRUE(run_until([this] { return says(ask(0, "GET", "shards"), R"({"id":3)"); }));
  const std::size_t pinned = leads();
  const std::size_t away = (pinned + 1) % 3 == 0 ? (pinned + 2) % 3 : (pinned + 1) % 3;
  machines_[away]->crash();  // no merge begins while a replica is missing
  run_until([] { return false; }, Duration::seconds(4));
  ASSERT_TRUE(says(post(0, "shard/merge", R"({"shard":2})"), " 200 "));
  ASSERT_TRUE(says(transfer(pinned, R"(,"pin":true)"), " 200 "));
  EXPECT_TRUE(run_until([this] {
    return says(ask(0, "GET", "shards"), "merge failed: one of the two shards was pinned");
  }));
}

// Regression test: the planner moved one shard's replicas while repeatedly freezing the other.
TEST_F(ManualPlacementTest, LoweringTheReplicationFactorDuringAMergeDoesNotStallWrites) {
  start_four();
  ASSERT_TRUE(says(post(0, "shard/split", R"({"shard":2,"at":"key5"})"), " 200 "));
  ASSERT_TRUE(run_until([this] { return says(ask(0, "GET", "shards"), R"({"id":3)"); }));
  ASSERT_TRUE(
      run_until([this] { return says(post(0, "shard/merge", R"({"shard":2})"), " 200 "); }));
  ASSERT_TRUE(says(post(0, "keyspace/alter", R"({"name":"orders","replicas":1})"), " 200 "));
  for (int write = 1; write <= 200; ++write) {
    const base::Instant sent = scheduler_.now();
    ASSERT_EQ(add(0, 17, "right", 1), write) << base::name_of(last_error_);
    ASSERT_LT(scheduler_.now() - sent, Duration::seconds(3));
    run_until([] { return false; }, Duration::milliseconds(100));
  }
  EXPECT_FALSE(says(ask(0, "GET", "shards"), R"({"id":3)"));
  EXPECT_EQ(copy(leads())->protocol().configuration().voters.size(), 1U);
}

TEST_F(ManualPlacementTest, ANodeWithAFullDiskIsNotMadeLeader) {
  start_four();
  const std::size_t full = (leads() + 1) % 3;
  machines_[full]->disk->set_capacity(machines_[full]->disk->used_bytes());
  run_until([] { return false; }, Duration::seconds(3));
  EXPECT_EQ(add(leads(), 17, "key0", 0), 1);
  run_until([] { return false; }, Duration::seconds(3));
  EXPECT_TRUE(says(transfer(full), "is not fit to lead"));
}

TEST_F(ManualPlacementTest, TheOnlyReplicaIsNotRemovedWithItsNodeUntilThatIsLongSilent) {
  start_four();
  const std::size_t from = (leads() + 1) % 3;
  ASSERT_TRUE(says(move(from, 3), " 200 "));
  ASSERT_TRUE(says(move_until_over(from, 3), R"("state":"done")"));
  const std::string remove = R"({"name":"n4"})";
  ASSERT_TRUE(says(post(0, "keyspace/create",
                        R"({"name":"single","database":18,"partition":"slots","replicas":1})"),
                   " 200 "));
  ASSERT_TRUE(run_until([this] { return says(ask(0, "GET", "shards"), R"("copies":["n4"])"); }));
  machines_[3]->crash();
  EXPECT_TRUE(says(post(0, "member/remove", remove), "silent for 30 s"));
  run_until([] { return false; }, Duration::seconds(35));
  EXPECT_TRUE(says(post(0, "member/remove", remove), " 200 "));
}

}  // namespace
}  // namespace ostraka::node::testing
