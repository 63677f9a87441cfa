// Tests how a store is added and moved, and what copies of a cluster may do to it.
#include "cluster/membership/fork_file.h"
#include "node/tests/stores/stores_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class StoreChanges : public StoresWorld {
 protected:
  static constexpr const char* kMove = R"({"name":"cold","url":"s3://new"})";

  StoreChanges() { boot_cluster(1); }

  void restart() {
    machines_[0]->crash();
    boot(0);
    wait(3);
  }
  void take_copy() {
    machines_[0]->crash();
    other_ = copy_of(*machines_[0]->disk);
  }
  // Stops the original and runs the copy, or the other way round.
  void switch_disks() {
    machines_[0]->crash();
    std::swap(machines_[0]->disk, other_);
    restart();
  }
  void drop_shared() { order("keyspace/drop", R"({"name":"shared"})"); }
  bool has_all(const Objects& objects) { return std::ranges::includes(old_->objects(), objects); }

  std::unique_ptr<Disk> other_;
};

TEST_F(StoreChanges, NeitherOfTwoHistoriesDeletesUntilOneTakesOver) {
  create_shared(30);
  const Objects tables = tables_in(*old_);
  take_copy();
  switch_disks();
  drop_shared();
  wait(20);
  switch_disks();
  EXPECT_THAT(status(), HasSubstr("two histories"));
  expect_all(kShared, 0, 1);
  drop_shared();
  wait(40);
  switch_disks();
  wait(40);
  EXPECT_THAT(status(), HasSubstr("two histories"));
  EXPECT_TRUE(has_all(tables));
  order("store/alter", R"({"name":"cold","take_over":true})");
  wait(40);
  EXPECT_THAT(status(), Not(HasSubstr("two histories")));
  EXPECT_TRUE(tables_in(*old_).empty());
}

TEST_F(StoreChanges, ASnapshotOfARunningClusterKnowsThatItIsOutdated) {
  create_shared(0);
  other_ = copy_of(*machines_[0]->disk);
  expect_all(kShared, 1, 2);
  wait(20);
  const Objects tables = tables_in(*old_);
  switch_disks();
  drop_shared();
  wait(10);
  EXPECT_THAT(status(), HasSubstr("superseded"));
  EXPECT_TRUE(has_all(tables));
}

TEST_F(StoreChanges, TheGracePeriodCountsRunningTimeAcrossRestarts) {
  create_shared(30);
  const Objects tables = tables_in(*old_);
  drop_shared();
  wait(20);
  machines_[0]->crash();
  wait(100);
  restart();
  EXPECT_TRUE(has_all(tables));
  wait(15);
  EXPECT_TRUE(tables_in(*old_).empty());
  EXPECT_THAT(status(), Not(HasSubstr("two histories")));
}

TEST_F(StoreChanges, CopiesThatAddTheSameStoreGetDifferentFolders) {
  take_copy();
  restart();
  create_shared(0);
  const Objects original = old_->objects();
  switch_disks();
  create_shared(0);
  drop_shared();
  wait(10);
  order("store/remove", R"({"name":"cold"})");
  EXPECT_TRUE(has_all(original));
}

TEST_F(StoreChanges, AForkCopiesItsTablesAndOnlyReadsTheOriginalFolder) {
  create_shared(0);
  take_copy();
  const Objects original = old_->objects();
  const std::string folder = original.begin()->first.substr(0, original.begin()->first.find('/'));
  other_->set_contents(cluster::kForkFile, cluster::encode_fork({.id = 7, .name = "rehearsal"}));
  switch_disks();
  ASSERT_EQ(add(0, kShared, "key0", 1), 2);
  wait(10);
  EXPECT_THAT(ask(0, "GET", "stores"), HasSubstr(R"("copying_from":[])"));
  EXPECT_TRUE(has_all(original));
  EXPECT_EQ(std::erase_if(old_->objects(),
                          [&](const auto& object) { return object.first.starts_with(folder); }),
            original.size());
  restart();
  EXPECT_EQ(add(0, kShared, "key0", 0), 2);
  expect_all(kShared, 0, 1, /*first=*/1);
  EXPECT_THAT(status(), Not(HasSubstr("store_warning")));
}

TEST_F(StoreChanges, ANewUrlMustHaveEveryTable) {
  create_shared(0);
  set_outage(true);
  restart();
  EXPECT_THAT(post(0, "store/alter", kMove), HasSubstr("README"));
  new_->objects() = old_->objects();
  auto table = new_->objects().extract(tables_in(*new_).begin()->first);
  EXPECT_THAT(post(0, "store/alter", kMove), HasSubstr("lacks 1 table"));
  new_->objects().insert(std::move(table));
  order("store/alter", kMove);
  expect_all(kShared, 1, 2, /*first=*/5);
  wait(10);
  EXPECT_GT(tables_in(*new_).size(), tables_in(*old_).size());
  restart();
  EXPECT_EQ(add(0, kShared, "key0", 0), 1);
  expect_all(kShared, 0, 2, /*first=*/5);
  EXPECT_THAT(status(), Not(HasSubstr("store_warning")));
}

TEST_F(StoreChanges, TablesThatTheNewUrlLacksAreReadAndCopiedFromTheOld) {
  create_shared(0);
  // The copy is slow, so the first read needs the old URL.
  machines_[0]->job_latency = [](unsigned lane) {
    return Duration::milliseconds(lane == tables::kCollectorLane ? 1000 : 1);
  };
  restart();
  const Objects tables = tables_in(*old_);
  order("store/alter", R"({"name":"cold","url":"s3://new","force":true})");
  wait(1);
  EXPECT_EQ(add(0, kShared, "key0", 0), 1);
  EXPECT_TRUE(tables_in(*new_).empty());
  wait(40);
  EXPECT_THAT(ask(0, "GET", "stores"), HasSubstr(R"("copying_from":[])"));
  EXPECT_TRUE(has_all(tables));
  set_outage(true);
  restart();
  expect_all(kShared, 0, 1);
}

TEST_F(StoreChanges, AnOutageOfTheOldUrlIsReportedAndEndsBeforeTheTablesAreCopied) {
  create_shared(0);
  set_outage(true);
  collect_every_ = Duration::seconds(3600);
  restart();
  order("store/alter", R"({"name":"cold","url":"s3://new","force":true})");
  wait(5);
  EXPECT_EQ(add(0, kShared, "key0", 0), std::nullopt);
  EXPECT_THAT(status(), HasSubstr("the store's earlier URL fails"));
  set_outage(false);
  wait(2);
  EXPECT_TRUE(tables_in(*new_).empty());
  EXPECT_EQ(add(0, kShared, "key0", 0), 1);
}

TEST_F(StoreChanges, AddRefusesAStoreThatFailsTheProbe) {
  new_->faults().before_request = [this](const std::string& key) {
    if (const auto object = new_->objects().find(key); object != new_->objects().end()) {
      object->second.resize(1);  // enough for the marker
    }
  };
  EXPECT_THAT(post(0, "store/add", kMove), HasSubstr("returns other bytes"));
  EXPECT_TRUE(new_->objects().empty());
  new_->faults() = {};
  EXPECT_THAT(post(0, "store/add", kMove), HasSubstr(R"("keep_unused_ms":86400000)"));
}

TEST_F(StoreChanges, ASlowProbeTakesEffectOnlyInARepeatedRequest) {
  machines_[0]->job_latency = [](unsigned lane) {
    return Duration::milliseconds(lane == tables::kAddStoreLane ? 5000 : 1);
  };
  restart();
  EXPECT_THAT(post(0, "store/add", kMove), HasSubstr("still being checked"));
  wait(15);
  EXPECT_THAT(ask(0, "GET", "stores"), Not(HasSubstr("cold")));
  order("store/add", kMove);
}

TEST_F(StoresWorld, AddRefusesAUrlAtWhichOneNodeFindsAnotherStore) {
  machines_[2]->open_store = [this](const std::string& /*url*/) { return new_; };
  boot_cluster(3);
  EXPECT_THAT(post(0, "store/add", R"({"name":"cold","url":"s3://old"})"),
              HasSubstr("all nodes must reach the same store"));
  EXPECT_THAT(ask(0, "GET", "stores"), Not(HasSubstr("cold")));
}

TEST_F(StoresWorld, AnEncryptedStoreNeedsClusterVersionSix) {
  Options old;
  old.version_known = model::ClusterVersion(5);
  boot(0, std::move(old));
  ASSERT_TRUE(run_until([this] {
    return machines_[0]->ready && replica(0)->cluster_version() == model::ClusterVersion(5);
  }));
  wait(1);
  order("store/add", R"({"name":"cold","url":"s3://old"})");
  for (const char* const path : {"store/add", "store/alter"}) {
    EXPECT_THAT(post(0, path, R"({"name":"cold","url":"encrypted+s3://new"})"),
                HasSubstr("cluster version 6"))
        << path;
  }
  EXPECT_TRUE(new_->objects().empty());
}

TEST_F(StoresWorld, NoTableIsCollectedWhileAReplicaIsUnreachable) {
  boot_cluster(3);
  create_shared(0);
  machines_[2]->crash();
  wait(3);
  // Left by an upload that was never committed.
  const std::string table = tables_in(*old_).begin()->first;
  const std::string unused =
      table.substr(0, table.find('-', table.rfind('/'))) + "-0-0000000000000001.table";
  old_->objects()[unused] = "unused";
  wait(10);
  EXPECT_TRUE(old_->objects().contains(unused));
  boot(2, member());
  EXPECT_TRUE(run_until([&] { return !old_->objects().contains(unused); }));
}

}  // namespace
}  // namespace ostraka::node::testing
