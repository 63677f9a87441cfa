// Tests, under every replication engine, that idle shards quiesce and wake correctly.
#include "base/plant_bug.h"
#include "protocol/engines/engines.h"
#include "replication/replica/membership_target.h"
#include "replication/replica_store/testing/cluster_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

namespace ostraka::store::testing {
namespace {

using base::Duration;
using replica::ReadKind;

// Not the meta shard, which never quiesces.
constexpr model::ShardId kQuiet = kSecondShard;

ClusterOptions options_of(const protocol::Engine& engine, std::uint64_t seed = 1) {
  ClusterOptions options;
  options.seed = seed;
  options.shards = 2;
  options.protocol_engine = engine.name;
  options.store.sessions.expiry_ms = 3'600'000;
  options.store.replica.quiesce_after = Duration::seconds(5);
  return options;
}

class QuiescenceTest : public ::testing::TestWithParam<protocol::Engine> {
 protected:
  explicit QuiescenceTest(ClusterOptions options = options_of(GetParam()))
      : cluster_(std::move(options)) {}

  // Requires a known leader; a node that has just started knows none.
  bool all_quiesced() {
    for (std::uint32_t i = 1; i <= cluster_.options().nodes; ++i) {
      const replica::Replica* replica = cluster_.replica(model::NodeId(i), kQuiet);
      if (replica != nullptr && (!replica->quiesced() || replica->leader().is_none())) {
        return false;
      }
    }
    return true;
  }
  bool enter_quiescence() {
    return cluster_.run_until([this] { return all_quiesced(); }, Duration::seconds(30));
  }
  bool begin() {
    return cluster_.elect(kQuiet) && cluster_.put("k", "1", kQuiet) && enter_quiescence();
  }
  model::Term term() { return leader().status().protocol.term; }
  replica::Replica& leader() { return *cluster_.replica(cluster_.leader(kQuiet), kQuiet); }
  model::NodeId follower() {
    for (std::uint32_t i = 1;; ++i) {
      if (model::NodeId(i) != cluster_.leader(kQuiet)) {
        return model::NodeId(i);
      }
    }
  }
  Duration time_of(const std::function<void()>& action) {
    const base::Instant before = cluster_.scheduler().now();
    action();
    return cluster_.scheduler().now() - before;
  }
  std::optional<std::string> read(model::NodeId node, ReadKind kind = ReadKind::linearizable) {
    return cluster_.get(node, "k", kind, {}, kQuiet);
  }
  bool elects_within(Duration limit) {
    return cluster_.run_until([this] { return !cluster_.leader(kQuiet).is_none(); }, limit);
  }

  Cluster cluster_;
};

TEST_P(QuiescenceTest, NobodySendsAnything) {
  ASSERT_TRUE(begin()) << cluster_.describe(kQuiet);
  const std::uint64_t sent = cluster_.sent(kQuiet);
  const model::Term before = term();
  cluster_.run(Duration::seconds(60));
  EXPECT_EQ(cluster_.sent(kQuiet), sent);
  EXPECT_TRUE(all_quiesced());
  EXPECT_EQ(term(), before);
  EXPECT_FALSE(cluster_.replica(cluster_.leader(kShard), kShard)->quiesced());
}

// Messages take 0.4 ms at most, and disks 0.5 ms.
TEST_P(QuiescenceTest, TheFirstWriteTakesARoundTrip) {
  ASSERT_TRUE(begin());
  cluster_.run(Duration::seconds(60));
  const model::Term before = term();
  EXPECT_LE(time_of([this] { EXPECT_TRUE(cluster_.put("k", "2", kQuiet)); }),
            Duration::milliseconds(5));
  cluster_.run(Duration::seconds(2));
  EXPECT_EQ(term(), before);
  EXPECT_TRUE(cluster_.converged(kQuiet)) << cluster_.describe(kQuiet);
  EXPECT_TRUE(enter_quiescence());
  EXPECT_EQ(term(), before);
}

TEST_P(QuiescenceTest, TheFirstReadTakesARoundTrip) {
  ASSERT_TRUE(begin());
  cluster_.run(Duration::seconds(60));
  const model::Term before = term();
  EXPECT_FALSE(leader().status().lease_valid);
  EXPECT_LE(time_of([this] { EXPECT_EQ(read(cluster_.leader(kQuiet)), "1"); }),
            Duration::milliseconds(3));
  cluster_.run(Duration::seconds(1));
  EXPECT_TRUE(leader().status().lease_valid);
  EXPECT_EQ(term(), before);
}

TEST_P(QuiescenceTest, AFollowerAnswersAsFreshAsEver) {
  ASSERT_TRUE(begin());
  cluster_.run(Duration::seconds(60));
  const model::Term before = term();
  EXPECT_EQ(read(follower(), ReadKind::stale), "1");
  EXPECT_TRUE(all_quiesced());
  EXPECT_LE(time_of([this] { EXPECT_EQ(read(follower(), ReadKind::bounded_staleness), "1"); }),
            Duration::milliseconds(5));
  cluster_.run(Duration::seconds(2));
  EXPECT_EQ(term(), before);
}

TEST_P(QuiescenceTest, ALeaderThatDiesIsReplaced) {
  ASSERT_TRUE(begin());
  cluster_.run(Duration::seconds(60));
  const model::NodeId old = cluster_.leader(kQuiet);
  cluster_.crash(old);
  EXPECT_TRUE(elects_within(Duration::seconds(1))) << cluster_.describe(kQuiet);
  ASSERT_TRUE(cluster_.put("k", "2", kQuiet));
  // The remaining two quiesce without it, and wake when it returns.
  ASSERT_TRUE(enter_quiescence()) << cluster_.describe(kQuiet);
  cluster_.restart(old);
  ASSERT_TRUE(enter_quiescence());
  EXPECT_EQ(read(old, ReadKind::stale), "2");
}

// The leader's machine lost power, so no connection is closed.
TEST_P(QuiescenceTest, ALeaderThatFallsSilentIsReplacedOnceSomebodyNotices) {
  ASSERT_TRUE(begin());
  const model::NodeId old = cluster_.leader(kQuiet);
  cluster_.crash_power(old);
  cluster_.run(Duration::seconds(2));
  EXPECT_TRUE(cluster_.leader(kQuiet).is_none());
  cluster_.tell_silence(old);
  EXPECT_TRUE(elects_within(Duration::seconds(1))) << cluster_.describe(kQuiet);
}

TEST_P(QuiescenceTest, AMemberThatStartsAnewWhileTheOthersQuiesceFindsItsLeader) {
  ASSERT_TRUE(begin());
  const model::NodeId away = follower();
  cluster_.crash(away);
  cluster_.run(Duration::seconds(10));
  cluster_.restart(away);
  ASSERT_TRUE(enter_quiescence()) << cluster_.describe(kQuiet);
  EXPECT_EQ(cluster_.replica(away, kQuiet)->leader(), cluster_.leader(kQuiet));
}

TEST_P(QuiescenceTest, APartitionedNodeCatchesUpAfterwards) {
  ASSERT_TRUE(begin());
  const model::NodeId old = cluster_.leader(kQuiet);
  cluster_.isolate(old);
  ASSERT_TRUE(cluster_.run_until(
      [&] {
        const model::NodeId now = cluster_.leader(kQuiet);
        return !now.is_none() && now != old;
      },
      Duration::seconds(3)))
      << cluster_.describe(kQuiet);
  ASSERT_TRUE(cluster_.put("k", "2", kQuiet));
  cluster_.run(Duration::seconds(20));
  cluster_.heal();
  ASSERT_TRUE(enter_quiescence()) << cluster_.describe(kQuiet);
  EXPECT_EQ(read(old, ReadKind::stale), "2");
  EXPECT_TRUE(cluster_.converged(kQuiet));
}

// As leader it began to quiesce, and was ignoring the acknowledgements of those members.
TEST_P(QuiescenceTest, WhoHasLedHearsTheNextLeader) {
  ASSERT_TRUE(begin());
  const model::NodeId old = cluster_.leader(kQuiet);
  const model::NodeId next = follower();
  const model::NodeId third(1 + 2 + 3 - old.value() - next.value());
  cluster_.crash_power(third);  // without any notification
  ASSERT_TRUE(cluster_.put("k", "2", kQuiet));
  cluster_.run(Duration::seconds(10));
  ASSERT_EQ(cluster_.leader(kQuiet), old);
  leader().transfer_leadership(next, [](const base::Status&) {});
  ASSERT_TRUE(
      cluster_.run_until([&] { return cluster_.leader(kQuiet) == next; }, Duration::seconds(10)));
  cluster_.restart(third);
  ASSERT_TRUE(enter_quiescence()) << cluster_.describe(kQuiet);
  ASSERT_TRUE(cluster_.put("k", "3", kQuiet));
  EXPECT_TRUE(
      cluster_.run_until([this] { return cluster_.converged(kQuiet); }, Duration::seconds(10)))
      << cluster_.describe(kQuiet);
}

// Only one of the remaining followers can lead, and it is not the first to wake.
TEST_P(QuiescenceTest, TheMemberWithTheWholeLogTakesOver) {
  ASSERT_TRUE(begin());
  const model::NodeId old = cluster_.leader(kQuiet);
  const model::NodeId behind = follower();
  cluster_.cut(old, behind);
  ASSERT_TRUE(cluster_.put("k", "2", kQuiet));
  cluster_.run(Duration::seconds(20));
  const model::NodeId now = cluster_.leader(kQuiet);
  cluster_.crash(now);
  EXPECT_TRUE(elects_within(Duration::seconds(3))) << cluster_.describe(kQuiet);
  EXPECT_EQ(read(cluster_.leader(kQuiet)), "2");
}

TEST_P(QuiescenceTest, ALeaderWithoutAQuorumDoesNotStayQuiesced) {
  ASSERT_TRUE(begin());
  const model::NodeId alone = cluster_.leader(kQuiet);
  for (std::uint32_t i = 1; i <= 3; ++i) {
    if (model::NodeId(i) != alone) {
      cluster_.crash(model::NodeId(i));
    }
  }
  EXPECT_TRUE(cluster_.run_until([&] { return !cluster_.replica(alone, kQuiet)->leads(); },
                                 Duration::seconds(2)));
}

// The member would agree to an offer that is in flight, and no heartbeat would follow.
TEST_P(QuiescenceTest, TheLeaderLearnsThatAMemberHasRecovered) {
  ASSERT_TRUE(begin());
  const auto has_unfit_member = [this] {
    return std::ranges::any_of(leader().status().protocol.peers, &protocol::PeerStatus::unfit);
  };
  replica::Replica& member = *cluster_.replica(follower(), kQuiet);
  member.set_damaged(true);
  ASSERT_TRUE(cluster_.run_until(has_unfit_member, Duration::seconds(10)));
  EXPECT_FALSE(cluster_.run_until([this] { return leader().quiesced(); }, Duration::seconds(10)));
  member.set_damaged(false);
  ASSERT_TRUE(enter_quiescence());
  EXPECT_FALSE(has_unfit_member());
}

TEST_P(QuiescenceTest, AMembershipChangeWakesTheShard) {
  ASSERT_TRUE(begin());
  const model::NodeId added = cluster_.add_machine();
  cluster_.run(Duration::seconds(1));
  const model::Configuration now = leader().protocol().configuration();
  const base::Status changed =
      cluster_.change(*replica::with_learner(now, cluster_.member(added)), false, kQuiet);
  ASSERT_TRUE(changed.has_value()) << changed.error().to_string();
  ASSERT_TRUE(enter_quiescence()) << cluster_.describe(kQuiet);
  EXPECT_TRUE(cluster_.replica(added, kQuiet)->quiesced());
  EXPECT_EQ(read(added, ReadKind::stale), "1");
}

TEST_P(QuiescenceTest, AKeyIsGoneWhenItsTimeIsOver) {
  ASSERT_TRUE(cluster_.elect(kQuiet));
  ASSERT_TRUE(cluster_.put("k", "1", kQuiet, Duration::seconds(40)));
  const base::Instant begun = cluster_.scheduler().now();
  ASSERT_TRUE(enter_quiescence());
  ASSERT_LT(cluster_.scheduler().now() - begun, Duration::seconds(10));
  cluster_.run(begun + Duration::milliseconds(39'900) - cluster_.scheduler().now());
  EXPECT_TRUE(all_quiesced());
  EXPECT_EQ(read(follower(), ReadKind::stale), "1");
  cluster_.run(Duration::milliseconds(500));
  for (std::uint32_t i = 1; i <= 3; ++i) {
    EXPECT_EQ(read(model::NodeId(i), ReadKind::stale), "(nil)");
  }
  EXPECT_TRUE(enter_quiescence());
}

// With the planted bug, a leader that was partitioned while quiesced reads the old value.
std::optional<std::string> read_of_a_deposed_leader(const protocol::Engine& engine) {
  ClusterOptions options = options_of(engine);
  Cluster cluster(std::move(options));
  EXPECT_TRUE(cluster.elect(kQuiet) && cluster.put("k", "1", kQuiet));
  const model::NodeId old = cluster.leader(kQuiet);
  EXPECT_TRUE(cluster.run_until([&] { return cluster.replica(old, kQuiet)->quiesced(); }));
  cluster.run(Duration::seconds(1));
  cluster.isolate(old);
  for (std::uint32_t i = 1; i <= 3; ++i) {  // the old leader is not notified
    cluster.machine(old).process->store->on_connected(model::NodeId(i));
  }
  EXPECT_TRUE(cluster.run_until([&] { return cluster.leader(kQuiet) != old; }));
  EXPECT_TRUE(cluster.put("k", "2", kQuiet));
  EXPECT_TRUE(cluster.replica(old, kQuiet)->quiesced());
  return cluster.get(old, "k", ReadKind::linearizable, {}, kQuiet);
}

TEST_P(QuiescenceTest, NoLeaseOutlivesIt) {
  EXPECT_EQ(read_of_a_deposed_leader(GetParam()), std::nullopt);
  const base::PlantBug bug(base::PlantedBug::replica_clock_gap_ignored);
  EXPECT_EQ(read_of_a_deposed_leader(GetParam()), "1");
}

// With different clock rates, short quiesced periods, and detected and undetected partitions, two
// leaders never hold a lease at once and every read sees the last write.
class Schedule {
 public:
  Schedule(const protocol::Engine& engine, std::uint64_t seed)
      : prng_(seed * 7919), cluster_(options(engine, seed)) {}

  // Returns the violated property, or an empty string.
  std::string run(int steps) {
    if (!cluster_.elect(kQuiet)) {
      return "no leader";
    }
    for (int i = 0; i < steps && broken_.empty(); ++i) {
      step();
    }
    return broken_;
  }
  [[nodiscard]] std::uint64_t quiesce_count() const { return quiesce_count_; }
  [[nodiscard]] std::uint64_t quiesced_reads() const { return quiesced_reads_; }

 private:
  static ClusterOptions options(const protocol::Engine& engine, std::uint64_t seed) {
    ClusterOptions options = options_of(engine, seed);
    options.store.replica.quiesce_after = Duration::milliseconds(300);
    options.reorder = seed % 2 == 0;
    options.loss_per_mille = seed % 3 == 0 ? 20 : 0;
    return options;
  }

  model::NodeId any() {
    const model::NodeId leader = cluster_.leader(kQuiet);
    return prng_.chance(1, 2) && !leader.is_none()
               ? leader
               : model::NodeId(static_cast<std::uint32_t>(prng_.between(1, 3)));
  }

  void step() {
    const model::NodeId node = any();
    switch (prng_.between(0, 8)) {
      case 0:
        cluster_.machine(node).clock.set_rate(cluster_.scheduler().now(), prng_.between(996, 1004));
        break;
      case 1:
        cluster_.heal();
        cluster_.isolate(node);
        break;
      case 2:  // and the node is not notified
        cluster_.heal();
        pass(Duration::milliseconds(prng_.between(0, 1500)));
        cluster_.isolate(node);
        for (std::uint32_t i = 1; i <= 3; ++i) {
          cluster_.machine(node).process->store->on_connected(model::NodeId(i));
        }
        break;
      case 3:
        cluster_.heal();
        break;
      case 4:
        cluster_.heal();
        cluster_.crash_power(node);
        pass(Duration::milliseconds(prng_.between(0, 1500)));
        cluster_.restart(node);
        break;
      case 5:  // declared silent immediately, while promises to it still hold
        cluster_.heal();
        pass(Duration::milliseconds(prng_.between(0, 1500)));
        read();
        cluster_.isolate(node);
        cluster_.tell_silence(node);
        for (std::uint32_t i = 1; i <= 3; ++i) {
          cluster_.machine(node).process->store->on_connected(model::NodeId(i));
        }
        pass(Duration::milliseconds(prng_.between(0, 200)));
        if (cluster_.leader(kQuiet) != node) {
          write();
          read();
        }
        break;
      default:
        write();
    }
    pass(Duration::milliseconds(prng_.between(0, 1500)));
    read();
  }

  void write() {
    const std::string value = std::to_string(++written_);
    if (!cluster_.put("k", value, kQuiet)) {
      broken_ = "a write found no leader";
    }
  }

  // Reads from every self-declared leader, which may have missed an election while quiesced.
  void read() {
    for (std::uint32_t i = 1; i <= 3; ++i) {
      const replica::Replica* replica = cluster_.replica(model::NodeId(i), kQuiet);
      if (written_ == 0 || replica == nullptr || !replica->leads()) {
        continue;
      }
      const auto value = cluster_.get(model::NodeId(i), "k", ReadKind::linearizable, {}, kQuiet);
      quiesced_reads_ += value && replica->quiesced() ? 1 : 0;
      if (value && *value != std::to_string(written_)) {
        broken_ = "node " + std::to_string(i) + " reads " + *value + " after " +
                  std::to_string(written_) + " was written";
      }
    }
  }

  void pass(Duration time) {
    for (; time > Duration() && broken_.empty(); time = time - Duration::milliseconds(10)) {
      cluster_.run(Duration::milliseconds(10));
      int leases = 0;
      for (std::uint32_t i = 1; i <= 3; ++i) {
        const replica::Replica* replica = cluster_.replica(model::NodeId(i), kQuiet);
        const replica::Status status = replica == nullptr ? replica::Status() : replica->status();
        leases += status.lease_valid ? 1 : 0;
        quiesce_count_ += status.quiesced ? 1 : 0;
      }
      if (leases > 1) {
        broken_ = "two leases";
      }
    }
  }

  base::Prng prng_;
  Cluster cluster_;
  std::string broken_;
  std::uint64_t written_ = 0;
  std::uint64_t quiesce_count_ = 0;
  std::uint64_t quiesced_reads_ = 0;
};

TEST_P(QuiescenceTest, UnderAnyScheduleReadsSeeTheLastWrite) {
  std::uint64_t quiesced_reads = 0;
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    Schedule schedule(GetParam(), seed);
    EXPECT_EQ(schedule.run(30), "") << "seed " << seed;
    EXPECT_GT(schedule.quiesce_count(), 0U) << "seed " << seed;
    quiesced_reads += schedule.quiesced_reads();
  }
  EXPECT_GT(quiesced_reads, 12U);
}

TEST_P(QuiescenceTest, AScheduleFindsAQuiescedReplicaThatSpeaks) {
  const base::PlantBug bug(base::PlantedBug::replica_sleeper_speaks);
  std::string broken;
  for (std::uint64_t seed = 1; seed <= 40 && broken.empty(); ++seed) {
    broken = Schedule(GetParam(), seed).run(30);
  }
  EXPECT_NE(broken.find(" was written"), std::string::npos) << broken;
}

TEST_P(QuiescenceTest, AScheduleFindsALeaseThatOutlivesIt) {
  const base::PlantBug bug(base::PlantedBug::replica_clock_gap_ignored);
  std::string broken;
  for (std::uint64_t seed = 1; seed <= 40 && broken.empty(); ++seed) {
    broken = Schedule(GetParam(), seed).run(30);
  }
  EXPECT_NE(broken, "");
}

INSTANTIATE_TEST_SUITE_P(Engines, QuiescenceTest, ::testing::ValuesIn(protocol::engines()),
                         [](const auto& tested) {
                           std::string name(tested.param.name);
                           std::erase(name, '-');
                           return name;
                         });

}  // namespace
}  // namespace ostraka::store::testing
