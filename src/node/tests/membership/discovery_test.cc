// Tests --discover: forming a cluster, joining it, and replacing a member that lost its disk.
#include "cluster/membership/member_changes.h"
#include "node/lifecycle/discovery_state.h"
#include "node/tests/fixtures/keyspaces_world_test.h"
#include "routing/leaderless/membership/layout.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <set>
#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;

class Discover : public KeyspacesTest {
 protected:
  [[nodiscard]] Options seeded() const {
    Options options;
    for (std::size_t i = 0; i < seeds_; ++i) {
      options.discover.push_back(
          {.name = machines_[i]->name, .address = machines_[i]->name + ":7"});
    }
    return options;
  }
  void launch(std::initializer_list<std::size_t> indexes) {
    for (const std::size_t index : indexes) {
      start(index, seeded());
    }
  }
  void form(std::size_t seeds = 3) {
    seeds_ = seeds;
    for (std::size_t i = 0; i < seeds; ++i) {
      launch({i});
    }
    ASSERT_TRUE(run_until([this] {
      return leader().has_value() && machines_[0]->ready && machines_[seeds_ - 1]->ready &&
             machines_[seeds_ / 2]->ready &&
             replica(*leader())->cluster_version() == model::kClusterVersionNewest;
    }));
    NodeTest::add("k", 7);
  }
  // Crashes the node, gives it another disk and returns the previous one.
  std::unique_ptr<sim_ports::SimDisk> swap_disk(
      std::size_t index,
      std::unique_ptr<sim_ports::SimDisk> disk = std::make_unique<sim_ports::SimDisk>()) {
    machines_[index]->crash();
    return std::exchange(machines_[index]->disk, std::move(disk));
  }
  void wait(int seconds) { scheduler_.run_until(scheduler_.now() + Duration::seconds(seconds)); }
  bool becomes_ready(std::size_t index, int seconds = 60) {
    return run_until([&] { return machines_[index]->ready; }, Duration::seconds(seconds));
  }
  bool logs(std::size_t index, const std::string& text) {
    return run_until([&] { return machines_[index]->log.count(text) > 0; }, Duration::seconds(60));
  }
  // The member's identifier according to the leader; 0 if there is none.
  std::uint32_t id_of(const std::string& name) {
    EXPECT_TRUE(run_until([this] { return leader().has_value(); }));
    const auto* found = cluster::find_name(replica(*leader())->protocol().configuration(), name);
    return found == nullptr ? 0 : found->id.value();
  }
  bool gets_voters(std::size_t count) {
    return run_until(
        [&] {
          return leader().has_value() && !cluster::is_membership_changing(*replica(*leader())) &&
                 replica(*leader())->protocol().configuration().voters.size() == count;
        },
        Duration::seconds(60));
  }

  bool passes_readiness_probe(std::size_t index) {
    Post call;
    Machine& machine = *machines_[index];
    machine.network->connect(machine.name + ":8", machine.executor->now() + Duration::seconds(1),
                             [&call](base::Result<std::unique_ptr<port::Stream>> stream) {
                               ASSERT_TRUE(stream.has_value());
                               call.stream = std::move(*stream);
                               call.stream->start(call);
                               call.stream->write("GET /ready HTTP/1.1\r\nHost: n\r\n\r\n");
                             });
    EXPECT_TRUE(run_until([&call] { return call.answer.contains("ready"); }));
    return call.answer.contains(" 200 ");
  }
  // As an orchestrator that replaces machines with local disks: it waits only for the probe.
  void replace_machine(std::size_t index) {
    swap_disk(index);
    launch({index});
    ASSERT_TRUE(becomes_ready(index)) << machines_[index]->log.lines.back();
    ASSERT_TRUE(run_until([&] { return passes_readiness_probe(index); }, Duration::seconds(120)))
        << machines_[index]->log.lines.back();
  }

  std::size_t seeds_ = 3;
};

TEST_F(Discover, TheFirstNodesFormAClusterAndLaterOnesJoin) {
  form(4);
  EXPECT_TRUE(gets_voters(3));
  launch({4});
  ASSERT_TRUE(becomes_ready(4));
  EXPECT_EQ(value_of(4, "k"), 7);
  EXPECT_EQ(id_of("n5"), 5U);
  EXPECT_FALSE(machines_[4]->disk->contents(kDiscoveryFile).has_value());
  machines_[4]->crash();
  launch({4});
  EXPECT_TRUE(machines_[4]->ready) << "a member needs no discovery";
}

TEST_F(Discover, OneSeedFormsAClusterAlone) {
  form(1);
  launch({1, 2});
  EXPECT_TRUE(gets_voters(3));
  EXPECT_EQ(value_of(2, "k"), 7);
}

TEST_F(Discover, NoClusterFormsWhileASeedIsMissing) {
  launch({0, 1});
  EXPECT_FALSE(becomes_ready(0, 120));
  EXPECT_TRUE(logs(0, "waiting for n3 at n3:7"));
  bool is_stopped = false;
  machines_[1]->node->stop([&is_stopped] { is_stopped = true; });
  EXPECT_TRUE(is_stopped);
  machines_[1]->crash();
  launch({1, 2});
  EXPECT_TRUE(gets_voters(3));
}

TEST_F(Discover, SeedsWithDifferentListsFormNothing) {
  launch({0, 1});
  seeds_ = 4;
  launch({2, 3});
  EXPECT_TRUE(logs(0, "another --discover list"));
  EXPECT_FALSE(becomes_ready(0, 10));
}

TEST_F(Discover, AnotherNodeAtTheAddressOfASeedDoesNotAnswerForIt) {
  machines_[3]->name = "n3";  // of another deployment, with the same names
  machines_[3]->peer = "n3:7";
  Options stranger = seeded();
  stranger.advertise = "n3.other:7";
  start(3, std::move(stranger));
  launch({0, 1});
  EXPECT_TRUE(logs(0, "the node that answers is n3 at n3.other:7"));
  EXPECT_FALSE(becomes_ready(0, 10));
}

TEST_F(Discover, AWipedMajorityFormsNoClusterBesideTheSurvivor) {
  form();
  fabric_.partition("n3", "n1");
  fabric_.partition("n3", "n2");
  auto first_disk = swap_disk(0);
  swap_disk(1);
  launch({0, 1});
  EXPECT_FALSE(becomes_ready(0, 60)) << "the survivor is unreachable";
  fabric_.heal_all();
  EXPECT_FALSE(becomes_ready(0, 60)) << "the survivor has no majority";
  EXPECT_FALSE(machines_[1]->ready);
  EXPECT_TRUE(logs(1, "it has no leader"));
  swap_disk(0, std::move(first_disk));
  launch({0});
  ASSERT_TRUE(becomes_ready(1));
  EXPECT_EQ(value_of(1, "k"), 7);
}

TEST_F(Discover, WipedSeedsFormNoClusterWhileAnotherMemberCallsThem) {
  form(1);
  launch({1, 2});
  ASSERT_TRUE(gets_voters(3));
  swap_disk(0);
  launch({0});
  EXPECT_FALSE(becomes_ready(0, 60));
  EXPECT_TRUE(logs(0, "a running cluster expects a member there"));
}

TEST_F(Discover, OfTwoClustersOfTheFirstSeedOnlyTheLaterGetsMembers) {
  fabric_.reject("n2", "n1");
  fabric_.reject("n3", "n1");
  launch({0, 1, 2});
  ASSERT_TRUE(becomes_ready(0));
  auto earlier = swap_disk(0);
  launch({0});
  ASSERT_TRUE(becomes_ready(0));
  auto later = swap_disk(0, std::move(earlier));
  machines_[1]->crash();
  machines_[1]->disk->crash_power(prng_);
  fabric_.heal_all();
  launch({0, 1});
  EXPECT_FALSE(becomes_ready(1, 20));
  EXPECT_FALSE(machines_[2]->ready);
  swap_disk(0, std::move(later));
  launch({0});
  EXPECT_TRUE(gets_voters(3));
}

TEST_F(Discover, AWipedNodeReplacesItsMemberAndGetsItsReplicasBack) {
  form();
  create(std::string(kSessions) + R"(,"shards":3)");
  create(R"("name":"audit","database":21,"replication":"primary-backup")");
  create(R"("name":"carts","database":23,"replication":"leaderless")");
  wait(3);
  fill(18, 6);
  const std::size_t replicas = pieces(0).size();
  swap_disk(0);
  launch({0});
  EXPECT_FALSE(becomes_ready(0, 25)) << "the old disk may return";
  ASSERT_TRUE(run_until([this] { return id_of("n1") != 1; }));
  EXPECT_EQ(id_of("n1"), 4U) << "the name is never without a member";
  ASSERT_TRUE(becomes_ready(0)) << machines_[0]->log.lines.back();
  ASSERT_TRUE(gets_voters(3));
  ASSERT_TRUE(run_until([&] { return pieces(0).size() == replicas; }));
  wait(10);
  machines_[1]->crash();  // every quorum now needs the new disk
  wait(5);
  EXPECT_EQ(value_of(0, "k"), 7);
  expect_filled(0, 18, 6);
}

TEST_F(Discover, TheNextDiskMayBeLostAsSoonAsAReplacementIsReady) {
  form();
  ASSERT_NO_FATAL_FAILURE(replace_machine(0));
  ASSERT_NO_FATAL_FAILURE(replace_machine(1));
  EXPECT_EQ(value_of(0, "k"), 7);
}

// With a spare learner the voters are complete within a second, and the shards take longer.
class DiscoverWithKeyspace : public Discover, public ::testing::WithParamInterface<const char*> {};

TEST_P(DiscoverWithKeyspace, TheNextDiskMayBeLostAsSoonAsAReplacementIsReady) {
  form(4);
  create(std::string(R"("name":"data","database":18,)") + GetParam());
  wait(20);
  fill(18, 12);
  ASSERT_NO_FATAL_FAILURE(replace_machine(0));
  EXPECT_GT(machines_[0]->log.count("until keyspace data has all its replicas"), 0U);
  ASSERT_NO_FATAL_FAILURE(replace_machine(1));
  expect_filled(0, 18, 12);
}

INSTANTIATE_TEST_SUITE_P(Kinds, DiscoverWithKeyspace,
                         ::testing::Values(R"("partition":"slots","shards":4)",
                                           R"("replication":"primary-backup","shards":4)"));

TEST_F(Discover, AReplacementIsNotReadyWhileARingCountsOnTheLostDisk) {
  form(4);
  create(R"("name":"carts","database":23,"replication":"leaderless")");
  wait(20);
  ASSERT_NO_FATAL_FAILURE(replace_machine(3));
  const auto ring = leaderless::parse_definition(*machines_[0]->node->router()->map().database(23));
  ASSERT_TRUE(ring.has_value());
  EXPECT_FALSE(ring->layout.nodes(ring->layout.now).contains(model::NodeId(4)));
}

TEST_F(Discover, ANewMemberIsReadyInAClusterThatIsTooSmallForItsKeyspaces) {
  form(1);
  launch({1});
  ASSERT_TRUE(becomes_ready(1));
  EXPECT_TRUE(run_until([this] { return passes_readiness_probe(1); }));
  launch({2});
  ASSERT_TRUE(gets_voters(3));
  create(std::string(kSessions) + R"(,"shards":2,"replicas":5)");
  launch({3});
  ASSERT_TRUE(becomes_ready(3));
  EXPECT_TRUE(run_until([this] { return passes_readiness_probe(3); }));
}

// The cluster version cannot rise while a member has never connected.
TEST_F(Discover, AVoterThatIsWipedBeforeItLearnsOfTheClusterIsReplaced) {
  fabric_.reject("n3", "n1");
  fabric_.reject("n3", "n2");
  launch({0, 1, 2});
  ASSERT_TRUE(becomes_ready(1));
  swap_disk(2);
  fabric_.heal_all();
  launch({2});
  ASSERT_TRUE(becomes_ready(2)) << machines_[2]->log.lines.back();
  EXPECT_EQ(id_of("n3"), 4U);
  EXPECT_TRUE(gets_voters(3));
}

TEST_F(Discover, NoMemberIsReplacedWhileANodeRunsAnOlderRelease) {
  Options older = seeded();
  older.version_known = model::ClusterVersion(4);
  start(1, std::move(older));
  launch({0, 2});
  ASSERT_TRUE(becomes_ready(1) && becomes_ready(2));
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  ASSERT_THAT(post(*leader(), "leader/transfer", R"({"to":"n1"})"), HasSubstr(" 200 "));
  swap_disk(2);
  launch({2});
  EXPECT_TRUE(logs(2, "a node runs an older release"));
  machines_[1]->crash();
  launch({1});
  EXPECT_TRUE(becomes_ready(2));
}

TEST_F(Discover, AMemberIsNotReplacedWhileItRuns) {
  form();
  machines_[3]->name = "n3";
  machines_[3]->peer = "n3:17";
  seeds_ = 2;
  launch({3});
  EXPECT_FALSE(becomes_ready(3, 45));
  EXPECT_TRUE(logs(3, "is running with another disk"));

  // The member's DNS name now leads to the new node, but the member still reaches the others.
  machines_[2]->crash();
  machines_[3]->crash();
  std::swap(machines_[2]->peer, machines_[3]->peer);
  Options hidden = seeded();
  hidden.advertise = "n3:7";
  start(2, std::move(hidden));
  launch({3});
  EXPECT_FALSE(becomes_ready(3, 60));
  EXPECT_EQ(id_of("n3"), 3U);
}

TEST_F(Discover, AMemberIsNotReplacedWhileAShardHasNoMajorityWithoutIt) {
  form(5);
  create(std::string(kSessions) + R"(,"shards":10)");
  wait(3);
  fill(18, 10);
  auto disk = swap_disk(3);
  machines_[4]->crash();
  launch({3});
  EXPECT_TRUE(logs(3, "to give up that disk")) << machines_[3]->log.lines.back();
  EXPECT_FALSE(becomes_ready(3, 10));
  EXPECT_EQ(id_of("n4"), 4U);
  swap_disk(3, std::move(disk));
  launch({3});
  wait(5);
  expect_filled(0, 18, 10);
}

TEST_F(Discover, TheOnlyCopyIsGivenUpByAnOperatorAlone) {
  form();
  create(R"("name":"carts","database":23,"replication":"leaderless","replicas":1)");
  wait(3);
  swap_disk(2);
  launch({2});
  EXPECT_TRUE(logs(2, "last copy of writes to the leaderless keyspace carts"));
  EXPECT_FALSE(becomes_ready(2, 5));
  EXPECT_THAT(post(0, "member/remove", R"({"name":"n3"})"), HasSubstr(" 200 "));
  EXPECT_TRUE(becomes_ready(2));
}

TEST_F(Discover, AReplacedDiskIsRejectedWhenItReturns) {
  form();
  auto old_disk = swap_disk(2);
  launch({2});
  ASSERT_TRUE(becomes_ready(2));
  swap_disk(2, std::move(old_disk));
  launch({2});
  ASSERT_TRUE(run_until([this] { return machines_[2]->fatal.has_value(); }));
  EXPECT_EQ(machines_[2]->fatal->code, base::ErrorCode::identity_mismatch);
}

// Nodes crash, lose power between two disk operations and are partitioned, and one of them loses
// its disk again and again, from before the formation until after several replacements.
class DiscoverUnderFaults : public Discover, public ::testing::WithParamInterface<std::uint64_t> {
 protected:
  void restart(std::size_t index, bool is_wiped) {
    Machine& machine = *machines_[index];
    if (is_wiped) {
      swap_disk(index);
    } else {
      machine.crash();
      machine.disk->crash_power(prng_);
    }
    launch({index});
  }

  void inject(std::size_t victim) {
    const std::size_t index = prng_.next() % 3;
    const std::uint64_t choice = prng_.next() % 6;
    if (choice == 0 || choice == 1) {
      restart(choice == 0 ? victim : index, choice == 0);
    } else if (choice == 2 && !machines_[index]->ready) {
      sim_ports::SimDisk& disk = *machines_[index]->disk;
      disk.crash_at_event(disk.events() + 1 + prng_.next() % 16);
    } else if (choice == 3) {
      fabric_.partition_one_way(machines_[index]->name, machines_[(index + 1) % 3]->name);
    } else {
      fabric_.heal_all();
    }
  }

  // Restarts nodes whose disk has stopped, and notes every cluster that elects a leader.
  void observe(Duration span) {
    static_cast<void>(run_until(
        [this] {
          for (std::size_t i = 0; i < 3; ++i) {
            if (machines_[i]->disk->is_dead()) {
              restart(i, false);
            }
            EXPECT_FALSE(machines_[i]->fatal.has_value()) << machines_[i]->fatal->to_string();
            if (replica(i) != nullptr && replica(i)->leads()) {
              clusters_.insert(machines_[i]->node->cluster());
            }
          }
          return HasFailure();
        },
        span));
  }

  std::set<model::ClusterId> clusters_;
};

TEST_P(DiscoverUnderFaults, OneClusterFormsAndKeepsItsWrites) {
  prng_ = base::Prng(GetParam());
  const std::size_t victim = GetParam() % 3;
  launch({0, 1, 2});
  std::int64_t acknowledged = 0;
  for (int step = 0; step < 30 && !HasFailure(); ++step) {
    // Short steps hit the formation; long ones reach the time at which a replacement begins.
    const bool is_long = step >= 15 && step % 5 == 0;
    const auto pause_ms = static_cast<std::int64_t>(prng_.next() % 2500);
    observe(Duration::milliseconds(pause_ms + (is_long ? 29'000 : 0)));
    if (const auto index = leader(); index.has_value() && add(*index, 0, "k", 1).has_value()) {
      ++acknowledged;
    }
    inject(victim);
  }
  fabric_.heal_all();
  for (std::size_t i = 0; i < 3; ++i) {
    restart(i, false);
  }
  observe(Duration::seconds(45));
  ASSERT_TRUE(becomes_ready(victim)) << machines_[victim]->log.lines.back();
  ASSERT_TRUE(gets_voters(3));
  EXPECT_EQ(clusters_.size(), 1U);
  EXPECT_GE(value_of(victim, "k"), acknowledged);
}

INSTANTIATE_TEST_SUITE_P(Seeds, DiscoverUnderFaults, ::testing::Range<std::uint64_t>(0, 6));

}  // namespace
}  // namespace ostraka::node::testing
