// Clusters restart from older copies of their disks. Whoever has seen the lost history notices, and
// an ordinary restart alarms nobody.
#include "node/tests/multi_leader/sites_world_test.h"
#include "node/tests/standby/roles_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <tuple>

namespace ostraka::node::testing {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

template <typename World>
class WithDiskCopies : public World {
 protected:
  void copy_disks(const std::string& cluster) {
    for (const std::string& name : this->nodes_of(cluster)) {
      const sim_ports::SimDisk& disk = *this->machine(name).disk;
      sim_ports::SimDisk& copy = *(copies_[name] = std::make_unique<sim_ports::SimDisk>());
      for (const std::string& path : disk.paths()) {
        for (auto end = path.find('/'); end != std::string::npos; end = path.find('/', end + 1)) {
          std::ignore = copy.open_process()->make_directory(path.substr(0, end));
        }
        copy.set_contents(path, *disk.contents(path));
      }
    }
    this->run_for(Duration::milliseconds(5));
  }
  void roll_back(const std::string& cluster, Duration outage = Duration::seconds(2)) {
    this->crash_cluster(cluster);
    for (const std::string& name : this->nodes_of(cluster)) {
      this->machine(name).disk = std::move(copies_.at(name));
    }
    this->run_for(outage);
    this->resume_cluster(cluster);
  }
  void restart_cluster(const std::string& cluster) {
    this->crash_cluster(cluster);
    this->run_for(Duration::seconds(2));
    this->resume_cluster(cluster);
  }

 private:
  std::map<std::string, std::unique_ptr<sim_ports::SimDisk>> copies_;
};

class RolledBackStreamTest : public WithDiskCopies<RolesTest> {
 protected:
  void begin(std::size_t nodes, const std::string& engine, const std::string& fields = {}) {
    start_cluster("a", nodes,
                  [engine](const std::string&, Options& options) { options.engine = engine; });
    create_keyspace("a1",
                    R"("name":"bank","database":20,"partition":"range","split_at":["m"])" + fields);
    ASSERT_TRUE(run_until([this] {
      return post("a1", "keyspace/alter", R"({"name":"bank","changes_ms":3600000})")
          .contains(R"("changes_in_force":true)");
    }));
  }
  void set(const std::string& key) { ASSERT_TRUE(shows("a", "SET " + key + " 1", "OK", kBank)); }
  std::string read(const std::string& id) {
    return say("a1", "XREAD STREAMS ostraka:changes:bank " + id);
  }
  std::string id_of(const std::string& key) {
    std::string all = read("0");
    all.resize(all.rfind(" op put key " + key));
    return all.substr(all.rfind(' ') + 1);
  }
  void reshard(const std::string& what, const std::string& body, std::size_t shards) {
    ASSERT_TRUE(run_until([&] { return is_ok(post("a1", what, body)); }));
    ASSERT_TRUE(run_until([&] {
      const router::ShardMap& map = machine("a1").node->router()->map();
      return map.shards(map.database(kBank)->id).size() == shards;
    }));
  }

  // Returns the ID of a lost change.
  std::string lose_a_change(Duration outage = Duration::seconds(2)) {
    set("kept");
    const std::string kept = id_of("kept");
    copy_disks("a");
    set("zlost");
    std::string lost = id_of("zlost");
    roll_back("a", outage);
    expect_refused(lost);
    set("znew");
    EXPECT_THAT(read(kept), HasSubstr("key znew"));
    expect_refused(lost);
    return lost;
  }
  void expect_refused(const std::string& id) {
    const auto is_refusal = AllOf(StartsWith("-CURSOREXPIRED"), HasSubstr("older copy"));
    EXPECT_THAT(read(id), is_refusal);
    EXPECT_THAT(say("a1", "XRANGE ostraka:changes:bank (" + id + " +"), is_refusal);
  }
};

TEST_F(RolledBackStreamTest, ALostIdStaysInvalidButItsTimeIsAValidCursor) {
  begin(1, "raft");
  const std::string lost = lose_a_change(Duration::milliseconds(10));
  reshard("shard/merge", R"({"shard":2})", 1);
  reshard("shard/split", R"({"shard":2,"at":"t"})", 2);
  restart_cluster("a");
  expect_refused(lost);
  const std::string time = lost.substr(0, lost.find('-'));
  EXPECT_THAT(read(time), HasSubstr("key znew"));
  EXPECT_THAT(say("a1", "XRANGE ostraka:changes:bank " + time + " +"), HasSubstr("key znew"));
}

TEST_F(RolledBackStreamTest, ALostIdIsRefusedWithMultiPaxosAfterALongOutage) {
  begin(3, "multi-paxos");
  lose_a_change(Duration::seconds(600));
}

TEST_F(RolledBackStreamTest, ALostIdIsRefusedWithPrimaryBackup) {
  begin(3, "zab", R"(,"replication":"primary-backup","mode":"availability")");
  lose_a_change();
}

TEST_F(RolledBackStreamTest, AnIdThatOnlyOneShardHasSeenSurvivesRestartsAMergeAndASplit) {
  begin(1, "raft");
  run_for(Duration::seconds(1));
  set("z1");  // the clock of the left shard skips this timestamp
  restart_cluster("a");
  set("z2");
  const std::string id = id_of("z1");
  EXPECT_THAT(read(id), HasSubstr("key z2"));
  reshard("shard/merge", R"({"shard":2})", 1);
  EXPECT_THAT(read(id), HasSubstr("key z2"));
  reshard("shard/split", R"({"shard":2,"at":"t"})", 2);
  restart_cluster("a");
  EXPECT_THAT(read(id), HasSubstr("key z2"));
}

TEST_F(RolledBackStreamTest, IdsThatAClientHasComputedAreValidInAnIdleKeyspace) {
  begin(3, "raft");
  set("k");
  const std::string id = id_of("k");
  const std::size_t dash = id.find('-');
  const std::string next =
      id.substr(0, dash + 1) + std::to_string(std::stoll(id.substr(dash + 1)) + 1);
  EXPECT_EQ(read(next), "");
  EXPECT_EQ(say("a2", "XRANGE ostraka:changes:bank " + next + " +"), "");
  for (const std::string& node : nodes_of("a")) {
    for (const char* sequence : {"-1", "-999999999999", "-18446744073709551615"}) {
      run_for(Duration::milliseconds(300));
      const std::string now = std::to_string(client_executor_.wall_now().as_milliseconds());
      EXPECT_EQ(say(node, "XREAD STREAMS ostraka:changes:bank " + now + sequence), "") << sequence;
    }
  }
}

using RolledBackPrimaryTest = WithDiskCopies<RolesTest>;

TEST_F(RolledBackPrimaryTest, TheStandbyStopsAndKeepsItsNewerDataForAPromotion) {
  start_pair(1);
  copy_disks("a");
  ASSERT_EQ(say("a1", "SET right newer", kBank), "OK");
  ASSERT_TRUE(shows("b", "GET right", "newer", kBank));
  partition("a", "b");
  roll_back("a");
  ASSERT_TRUE(shows("a", "SET right other", "OK", kBank));
  ASSERT_TRUE(is_ok(post("a1", "keyspace/drop", R"({"name":"bank"})")));
  heal("a", "b");
  ASSERT_TRUE(reaches("b", "stopped"));
  EXPECT_THAT(status("b").dump(), HasSubstr("gone back in time"));
  ASSERT_EQ(refusal(order("b", "promote", {{"force", true}})), "accepted");
  EXPECT_TRUE(shows("b", "GETSET right promoted", "newer", kBank));
}

TEST_F(RolledBackPrimaryTest, TheStandbyKeepsAKeyspaceThatThePrimaryHasLost) {
  start_pair(1);
  copy_disks("a");
  create_keyspace("a1", R"("name":"new","database":21)");
  ASSERT_TRUE(shows("a", "SET k v", "OK", 21));
  ASSERT_TRUE(shows("b", "GET k", "v", 21));
  roll_back("a");
  ASSERT_TRUE(reaches("b", "stopped"));
  EXPECT_EQ(say("b1", "GET k", 21), "v");
}

TEST_F(RolledBackPrimaryTest, RestartsAndTheDropOfTheLastWrittenKeyspaceRaiseNoAlarm) {
  start_pair(1);
  crash_cluster("b");
  run_for(Duration::seconds(6));
  ASSERT_EQ(say("a1", "SET right 1", kBank), "OK");
  restart_cluster("a");
  resume_cluster("b");
  ASSERT_TRUE(shows("b", "GET right", "1", kBank));
  ASSERT_TRUE(is_ok(post("a1", "keyspace/drop", R"({"name":"bank"})")));
  run_for(Duration::seconds(3));
  restart_cluster("b");
  ASSERT_EQ(say("a1", "SET k v"), "OK");
  EXPECT_TRUE(shows("b", "GET k", "v"));
}

using RolledBackSiteTest = WithDiskCopies<SitesTest>;

TEST_F(RolledBackSiteTest, ItsOldCounterReachesNoOtherSiteUntilItIsReplaced) {
  begin({"a", "b"});
  at("a", "INCRBY n 10");
  restart_cluster("a");
  expect_everywhere("GET n", "10");
  copy_disks("a");
  at("a", "INCRBY n 100");
  expect_everywhere("GET n", "110");
  partition("a", "b");
  roll_back("a");
  ASSERT_EQ(at("a", "INCR n"), "11");
  heal("a", "b");
  for (const char* site : {"b", "a"}) {
    EXPECT_TRUE(poll([&] { return status(site).dump().contains("site a runs on an older copy"); }))
        << status(site);
  }
  restart_cluster("a");
  run_for(Duration::seconds(5));
  EXPECT_EQ(at("b", "GET n"), "110");

  ASSERT_TRUE(is_ok(post("a1", "keyspace/drop", R"({"name":"carts"})")));
  create("a");
  await_following();
  at("a", "INCR n");
  expect_everywhere("GET n", "111");
}

// Site c has never seen the lost write, so its own position reveals nothing.
TEST_F(RolledBackSiteTest, EveryNodeRefusesEveryNeighbourAlsoAfterARestart) {
  sites_ = {"a", "b", "c"};
  for (const std::string& site : sites_) {
    start_cluster(site, site == "a" ? 2 : 1);
  }
  std::ranges::for_each(sites_, [this](const std::string& site) { create(site); });
  at("a", "INCRBY n 10");
  expect_everywhere("GET n", "10");
  crash_cluster("c");
  run_for(Duration::seconds(1));
  copy_disks("a");
  at("a", "INCRBY n 100");
  ASSERT_TRUE(poll([&] { return at("b", "GET n") == "110"; }));
  roll_back("a");
  ASSERT_TRUE(poll([&] { return at("a", "INCR n") == "11"; }));
  const auto is_reported = [this](const std::string& site) {
    return poll([&] { return status(site).dump().contains("site a runs on an older copy"); });
  };
  ASSERT_TRUE(is_reported("b"));
  ASSERT_TRUE(is_reported("a"));

  partition("a", "b");
  restart_cluster("a");
  resume_cluster("c");
  EXPECT_TRUE(is_reported("a"));
  EXPECT_TRUE(is_reported("c"));
  run_for(Duration::seconds(3));  // site c asks each node
  EXPECT_EQ(at("b", "GET n") + " " + at("c", "GET n"), "110 110");
}

}  // namespace
}  // namespace ostraka::node::testing
