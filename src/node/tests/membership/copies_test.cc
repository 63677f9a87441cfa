// Copied and rolled-back data directories that meet their cluster.
#include "node/tests/fixtures/copies_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

class CopiesTest : public WithCopies<TwoClustersTest> {
 protected:
  void SetUp() override {
    start_cluster("a", 3);
    write_for(1);
  }

  // Every write must succeed and count.
  void write_for(int seconds, const std::string& node = "a2") {
    EXPECT_EQ(insist(node, "INCRBY n 1"), std::to_string(++written_));
    for (int i = 0; i < 5 * seconds; ++i) {
      ASSERT_EQ(say(node, "INCRBY n 1"), std::to_string(++written_));
      run_for(Duration::milliseconds(200));
    }
  }
  void expect_exit(Machine& refused) {
    ASSERT_TRUE(run_until([&] { return refused.fatal.has_value(); })) << refused.name;
    EXPECT_EQ(refused.fatal->code, base::ErrorCode::identity_mismatch);
    EXPECT_THAT(refused.fatal->context, ::testing::HasSubstr("ostraka fork"));
    run_for(Duration::milliseconds(20));
    refused.crash();
  }
  void expect_original_intact() {
    for (const std::string& node : nodes_of("a")) {
      EXPECT_EQ(insist(node, "GET n"), std::to_string(written_));
      EXPECT_FALSE(machine(node).fatal.has_value()) << machine(node).fatal->context;
    }
    EXPECT_FALSE(http("a2", "GET", "/admin/members").contains("xa"));
  }
  bool reports(const std::string& node) {
    return http("a2", "GET", "/status").contains("a duplicate of " + node);
  }

  int written_ = 0;
};

TEST_F(CopiesTest, CopiesOfARunningClusterExitAndAreReported) {
  copy_cluster("a");
  start_copies("a");
  write_for(4);
  for (const std::string& node : nodes_of("a")) {
    expect_exit(copy(node));
    EXPECT_TRUE(reports(node));
    EXPECT_THAT(http(node, "GET", "/metrics"),
                ::testing::ContainsRegex("\nostraka_peer_copies_total [1-9]"));
    EXPECT_EQ(machine(node).log.count("lost the connection"), 0U);
  }
  expect_original_intact();
}

TEST_F(CopiesTest, TheCopyOfASingleNodeOnlyWarns) {
  start_cluster("b", 1);
  copy_cluster("b");
  start_copy("b1");
  ASSERT_TRUE(run_until([this] { return copy("b1").log.count("a duplicate of b1") > 0; }));
  EXPECT_EQ(insist("xb1", "INCR n"), "1");
  EXPECT_EQ(insist("b1", "INCR n"), "1");
  EXPECT_FALSE(copy("b1").fatal.has_value());
}

TEST_F(CopiesTest, ACopyThatClaimsTheSameAddressDisplacesNoConnection) {
  run_for(Duration::seconds(3));  // idle, so the copy lacks nothing
  copy_cluster("a");
  Options options;
  options.advertise = "a1:7";
  start_copy("a1", std::move(options));
  expect_exit(copy("a1"));
  EXPECT_TRUE(reports("a1"));
  write_for(1, "a1");
  expect_original_intact();
}

TEST_F(CopiesTest, ACopyCannotTakeThePlaceOfANodeThatIsDown) {
  copy_cluster("a");
  write_for(4);
  crash_cluster("a");
  start_copy("a1");
  start("a2");
  start("a3");
  expect_exit(copy("a1"));
  EXPECT_TRUE(reports("a1"));
  start("a1");
  expect_original_intact();
}

TEST_F(CopiesTest, ANodeThatWasDownSinceTheCopyChoosesTheOriginal) {
  crash("a3");
  copy_cluster("a");
  run_for(Duration::seconds(2));
  fabric_.partition("xa1", "a1");
  fabric_.partition("xa1", "a2");
  fabric_.set_latency("a1", "a3", Duration::milliseconds(150));
  start_copy("a1");
  write_for(3);
  start("a3");
  expect_exit(copy("a1"));
  expect_original_intact();
}

TEST_F(CopiesTest, ACopyOfAStoppedClusterStaysApartWhileTheOriginalRestarts) {
  crash_cluster("a");
  copy_cluster("a");
  for (const std::string& node : nodes_of("a")) {
    fabric_.reject("x" + node, node);  // no copy finds its own original
  }
  start_copies("a");
  resume_cluster("a");
  EXPECT_EQ(insist("xa1", "INCRBY n 1000"), std::to_string(written_ + 1000));
  const int in_copy = written_ + 1000;
  for (const std::string& node : nodes_of("a")) {
    restart(node);
    run_for(Duration::seconds(2));
    write_for(1);
  }
  expect_original_intact();
  EXPECT_EQ(insist("xa3", "GET n"), std::to_string(in_copy));
}

TEST_F(CopiesTest, AMajorityResumesAtNewAddressesAndTheRestFollows) {
  crash_cluster("a");
  copy_cluster("a");
  start_copies("a");
  copy("a3").crash();
  EXPECT_EQ(insist("xa1", "INCR n"), std::to_string(++written_));
  run_for(Duration::seconds(10));
  Options options;
  options.cluster = {{"a1", "xa1:7"}, {"a2", "xa2:7"}, {"a3", "xa3:7"}};
  start_copy("a3", std::move(options));
  EXPECT_EQ(insist("xa3", "GET n"), std::to_string(written_));
}

TEST_F(CopiesTest, ARolledBackNodeFormsNoQuorumThatLacksWrites) {
  copy_cluster("a");
  write_for(4);
  crash("a2");
  run_for(Duration::seconds(2));
  write_for(1, "a1");  // only a1 and a3 have these
  crash("a1");
  crash("a3");
  std::swap(machine("a1").disk, copy("a1").disk);
  start("a1");
  start("a2");
  expect_exit(machine("a1"));
  EXPECT_TRUE(reports("a1"));
  EXPECT_FALSE(machine("a1").start({}, 1).has_value());
  crash("a1");
  std::swap(machine("a1").disk, copy("a1").disk);
  start("a1");
  start("a3");
  expect_original_intact();
}

TEST_F(CopiesTest, ANodeThatReachesItselfAtItsRecordedAddressIsNoCopy) {
  crash("a1");
  Options options;
  options.advertise = "alias:7";
  ASSERT_TRUE(machine("a1").start(std::move(options), 1).has_value());
  run_for(Duration::seconds(3));
  expect_original_intact();
  EXPECT_FALSE(reports("a1"));
}

TEST_F(CopiesTest, CrashesAndPowerLossesRaiseNoAlarm) {
  for (int round = 0; round < 60; ++round) {
    Machine& victim = machine(nodes_of("a")[prng_.below(3)]);
    fabric_.slow(victim.name, nodes_of("a")[prng_.below(3)],
                 Duration::milliseconds(prng_.between(0, 100)));
    connect("a2").send("INCR other");
    victim.disk->crash_at_event(victim.disk->events() + 1 + prng_.below(12));
    run_until([&] { return victim.disk->is_dead(); },
              Duration::milliseconds(prng_.between(0, 1500)));
    const bool loses_power = prng_.chance(2, 3);
    if (loses_power) {
      victim.network->vanish();
    }
    victim.crash();
    if (loses_power) {
      victim.disk->crash_power(prng_);
    }
    start(victim.name);
  }
  fabric_.heal_all();
  expect_original_intact();
  for (const std::string& node : nodes_of("a")) {
    EXPECT_EQ(machine(node).log.count("data directory"), 0U);
  }
}

TEST_F(CopiesTest, ANodeMayRestartMoreOftenThanItsLineageRemembers) {
  for (int i = 0; i < 260; ++i) {
    crash("a1");
    start("a1");
  }
  expect_original_intact();
}

TEST_F(NodeTest, ADowngradeAndAnotherUpgradeAreNoRollback) {
  const auto older = [] {
    Options options = member();
    options.version_known = model::ClusterVersion(5);
    return options;
  };
  start(0, older());
  start(1);
  start(2);
  for (std::int64_t round = 1; round <= 4; ++round) {
    scheduler_.run_until(scheduler_.now() + Duration::seconds(4));
    add("k", 1);
    EXPECT_EQ(value_of(2, "k"), round);
    EXPECT_FALSE(machines_[2]->fatal.has_value());
    machines_[2]->crash();
    start(2, round % 2 == 1 ? older() : member());
  }
  EXPECT_EQ(value_of(2, "k"), 4);
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(machines_[i]->log.count("a duplicate of"), 0U);
  }
}

}  // namespace
}  // namespace ostraka::node::testing
