// Forks that run beside their original.
#include "cluster/membership/fork_file.h"
#include "node/fork/fork_directory.h"
#include "node/tests/fixtures/copies_world_test.h"
#include "node/tests/multi_leader/sites_world_test.h"
#include "storage/wal/data_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::node::testing {
namespace {

class ForkTest : public WithCopies<SitesTest> {
 protected:
  static base::Result<ForkReport> fork(sim_ports::SimDisk& disk, const std::string& name = "test") {
    base::Result<ForkReport> report = fork_directory(*disk.open_process(), name);
    disk.crash_process();
    return report;
  }
  void start_fork(const std::string& cluster) {
    for (const std::string& node : nodes_of(cluster)) {
      ASSERT_TRUE(fork(*copy(node).disk).has_value());
    }
    start_copies(cluster);
  }
  // Replaces the nodes by listeners that fail the test if anything connects.
  void forbid_contact(const Names& nodes) {
    for (const std::string& node : nodes) {
      crash(node);
    }
    run_for(Duration::seconds(1));
    for (const std::string& node : nodes) {
      traps_.push_back(std::make_unique<sim_ports::SimNetwork>(fabric_, client_executor_, node));
      for (const char* port : {":6", ":7", ":9"}) {
        listeners_.push_back(*traps_.back()->listen(node + port, [node, port](auto stream) {
          ADD_FAILURE() << stream->peer_address() << " has connected to " << node << port;
        }));
      }
    }
  }
  void start_pair_with_lock() {
    start_cluster("c", 1, [](const std::string& name, Options& options) {
      options.etcd.listen["etcd"] = name + ":9";
    });
    start_cluster("a", 3);
    start_cluster("b", 1);
    ASSERT_TRUE(is_ok(post("b1", "standby/follow", R"({"of":["a1:6"]})")));
    ASSERT_TRUE(poll([&] { return http("b1", "GET", "/admin/standby").contains("following"); }));
    ASSERT_TRUE(is_ok(post("a1", "standby/mode", R"({"mode":"sync","lock":["http://c1:9"]})")));
    ASSERT_EQ(insist("a1", "INCR n"), "1");
    copy_cluster("a");
    copy_cluster("b");
    forbid_contact({"a1", "a2", "a3", "b1", "c1"});
  }

 private:
  std::vector<std::unique_ptr<sim_ports::SimNetwork>> traps_;
  std::vector<std::unique_ptr<port::Listener>> listeners_;
};

TEST_F(ForkTest, RefusedCopiesBecomeASeparateClusterThatNodesCanJoin) {
  start_cluster("a", 3);
  ASSERT_EQ(insist("a1", "INCR n"), "1");
  copy_cluster("a");
  Options same_address;
  same_address.advertise = "a1:7";
  start_copy("a1", std::move(same_address));
  ASSERT_TRUE(run_until([this] { return copy("a1").fatal.has_value(); }));
  copy("a1").crash();
  start_fork("a");
  EXPECT_EQ(insist("xa1", "INCRBY n 10"), "11");
  EXPECT_EQ(insist("a1", "INCR n"), "2");
  ASSERT_TRUE(
      poll([this] { return !http("xa1", "GET", "/admin/members").contains(R"("address":"a)"); }));
  Options joining;
  joining.join = "xa1:7";
  start_copy("a4", std::move(joining));
  ASSERT_TRUE(run_until([this] { return copy("a4").ready; }));
  EXPECT_EQ(insist("xa4", "GET n"), "11");
  EXPECT_EQ(copy("a4").disk->contents(cluster::kForkFile),
            copy("a1").disk->contents(cluster::kForkFile));
}

TEST_F(ForkTest, CopiesOfDifferentTimesAreSentToRecovery) {
  start_cluster("a", 3);
  auto early = sim_ports::copy_disk(*machine("a1").disk);
  ASSERT_EQ(insist("a1", "INCR n"), "1");
  run_for(Duration::seconds(4));
  copy_cluster("a");
  copy("a1").disk = std::move(early);
  start_fork("a");
  ASSERT_TRUE(run_until([this] { return copy("a1").fatal.has_value(); }));
  EXPECT_THAT(copy("a1").fatal->context, ::testing::HasSubstr("ostraka recover"));
}

TEST_F(ForkTest, AForkOfAPrimaryContactsNoPeerStandbyOrLock) {
  start_pair_with_lock();
  start_fork("a");
  run_for(Duration::seconds(8));
  EXPECT_EQ(insist("xa2", "INCR n"), "2");
  // A standby of its own survives a restart.
  start_cluster("d", 1);
  ASSERT_TRUE(is_ok(post("d1", "standby/follow", R"({"of":["xa1:6"]})")));
  for (const std::string& node : nodes_of("a")) {
    copy(node).crash();
  }
  start_copies("a");
  run_for(Duration::seconds(3));
  EXPECT_EQ(insist("xa2", "INCR n"), "3");
  EXPECT_TRUE(poll([this] { return say("d1", "GET n") == "3"; }));
}

TEST_F(ForkTest, AForkOfAStandbyIsPromotedWithoutFencingThePrimary) {
  start_pair_with_lock();
  start_fork("b");
  run_for(Duration::seconds(3));
  EXPECT_TRUE(is_ok(post("xb1", "standby/promote", "{}")));
  EXPECT_EQ(insist("xb1", "INCR n"), "2");
  run_for(Duration::seconds(3));
}

TEST_F(ForkTest, AForkFromTheLastReleaseSuspendsItsPairingUntilTheVersionIsRaised) {
  for (const char* node : {"a1", "b1"}) {
    Options released;
    released.version_known = model::ClusterVersion(5);
    start_copy(node, std::move(released));
  }
  ASSERT_EQ(insist("xa1", "INCR n"), "1");
  ASSERT_TRUE(poll([this] { return is_ok(post("xb1", "standby/follow", R"({"of":["xa1:6"]})")); }));
  ASSERT_TRUE(poll([this] { return say("xb1", "GET n") == "1"; }));
  run_for(Duration::seconds(2));
  copy("b1").crash();
  ASSERT_TRUE(fork(*copy("b1").disk).has_value());
  Options upgraded;
  upgraded.raise_version_after = Duration::seconds(10);
  start_copy("b1", std::move(upgraded));
  ASSERT_EQ(insist("xa1", "INCR n"), "2");
  run_for(Duration::seconds(5));
  EXPECT_GT(copy("b1").log.count("before cluster version 6"), 0U);
  ASSERT_TRUE(run_until([this] { return copy("b1").log.count("is the fork") > 0; }));
  EXPECT_TRUE(is_ok(post("xb1", "standby/promote", "{}")));
  EXPECT_EQ(insist("xb1", "INCRBY n 10"), "11");
  EXPECT_EQ(insist("xa1", "INCR n"), "3");
}

TEST_F(ForkTest, AForkOfASiteContactsNoOtherSite) {
  begin({"a", "b"});
  ASSERT_EQ(at("a", "INCR n"), "1");
  copy_cluster("a");
  forbid_contact({"a1", "b1"});
  start_fork("a");
  run_for(Duration::seconds(5));
  EXPECT_EQ(insist("xa1", "INCR n", kCarts), "2");
  EXPECT_FALSE(http("xa1", "GET", "/admin/sites").contains(R"("b")"));
}

TEST_F(ForkTest, AnInterruptedForkIsAllOrNothingAndCanBeRepeated) {
  start_cluster("a", 1);
  const sim_ports::SimDisk& original = *machine("a1").disk;
  const model::ClusterId wanted = fork(*sim_ports::copy_disk(original))->cluster;
  EXPECT_NE(fork(*sim_ports::copy_disk(original), "other")->cluster, wanted);
  bool is_done = false;
  for (std::uint64_t event = 1; !is_done; ++event) {
    const auto disk = sim_ports::copy_disk(original);
    disk->crash_at_event(disk->events() + event);
    is_done = fork(*disk).has_value();
    disk->crash_power(prng_);
    if (const auto opened = wal::open_data_directory(*disk->open_process())) {
      EXPECT_EQ((*opened)->cluster == wanted, disk->contents(cluster::kForkFile).has_value());
    }
    disk->crash_process();
    ASSERT_TRUE(fork(*disk).has_value()) << event;
    EXPECT_EQ(wal::open_data_directory(*disk->open_process()).value()->cluster, wanted);
  }
}

}  // namespace
}  // namespace ostraka::node::testing
