// Tests `ostraka recover` and `shard recover` while the object store fails.
#include "node/tests/stores/stores_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;

class StoreRecovery : public StoresWorld {
 protected:
  static constexpr std::uint32_t kLocal = 17;

  // The increments to 2 are only in the logs, and need the tables.
  void write_log_tails(const std::string& local_fields = {},
                       const std::string& shared_fields = {}) {
    boot_cluster(3);
    create_shared(0, shared_fields);
    order("keyspace/create",
          R"({"name":"local","database":17,"partition":"range")" + local_fields + "}");
    expect_all(kLocal, 1, 1);
    wait(3);
    expect_all(kShared, 1, 2);
    scheduler_.run_until(scheduler_.now() + Duration::milliseconds(50));
  }
  void crash_all() {
    for (const auto& machine : machines_) {
      machine->crash();
    }
  }
  void recover_and_boot(std::size_t index) {
    const auto done = recover(*machines_[index]->disk, {}, /*contributes=*/index > 0);
    ASSERT_TRUE(done.has_value()) << done.error().to_string();
    boot(index, index == 0 ? Options() : joining("n1:7"));
  }
  // The log of n3 ends before the increments, so its replica needs no table and is ready first.
  void contribute_older_replica_last() {
    boot_cluster(3);
    create_shared(0);
    wait(60);  // for a checkpoint; the sessions expire too, so the first increment is sent twice
    machines_[2]->crash();
    wait(3);
    expect_all(kShared, 1, 2);
    scheduler_.run_until(scheduler_.now() + Duration::milliseconds(50));
    crash_all();
    set_outage(true);
    ASSERT_NO_FATAL_FAILURE(recover_and_boot(0));
    ASSERT_EQ(gaps_.deferred.size(), 1U);
    wait(2);
    ASSERT_NO_FATAL_FAILURE(recover_and_boot(2));
    ASSERT_TRUE(gaps_.deferred.empty());
    wait(5);
  }
  Objects::node_type take_table_of(const char* key) {
    return old_->objects().extract(std::ranges::find_if(
        old_->objects(), [key](const auto& object) { return object.second.contains(key); }));
  }
  // Older releases refuse any directory that has this file.
  bool bars_older_releases(std::size_t index) {
    return machines_[index]->disk->contents("BARRED").has_value();
  }
  std::string shared_shard() { return std::to_string(std::ranges::max(pieces(0)).value()); }
};

TEST_F(StoreRecovery, AnOutageDelaysOnlyTheSharedKeyspace) {
  write_log_tails();
  crash_all();
  set_outage(true);
  ASSERT_NO_FATAL_FAILURE(recover_and_boot(0));
  EXPECT_EQ(gaps_.deferred.size(), 1U);
  expect_all(kLocal, 0, 1);
  EXPECT_EQ(add(0, kShared, "key0", 0), std::nullopt);
  EXPECT_THAT(status(), HasSubstr("cannot recover 1 shard"));
  EXPECT_THAT(post(0, "shard/recover", "{}"), HasSubstr(R"("lost":[],"waiting":[{)"));
  crash_all();
  boot(0);
  wait(3);
  EXPECT_TRUE(bars_older_releases(0));
  set_outage(false);
  expect_all(kShared, 0, 2);
  crash_all();
  boot(0);
  EXPECT_FALSE(bars_older_releases(0));
}

TEST_F(StoreRecovery, ALateContributionKeepsTheLastLocalReplicas) {
  write_log_tails(R"(,"replicas":1,"split_at":["key3","key6"])");
  crash_all();
  const std::string early = tables_in(*old_).begin()->first;
  ASSERT_NO_FATAL_FAILURE(recover_and_boot(0));
  int value = 2;
  while (old_->objects().contains(early)) {
    ASSERT_LT(value, 20);
    expect_all(kShared, 1, ++value);
    wait(6);
  }
  for (const std::size_t late : {1U, 2U}) {
    ASSERT_NO_FATAL_FAILURE(recover_and_boot(late));
    EXPECT_EQ(gaps_.deferred.size(), 1U);
    EXPECT_TRUE(bars_older_releases(late));
  }
  expect_all(kLocal, 0, 1);
  wait(10);
  expect_all(kShared, 0, value);
  EXPECT_THAT(status(), ::testing::Not(HasSubstr("store_warning")));
}

TEST_F(StoreRecovery, AnOlderContributionDoesNotReplaceAWaitingReplica) {
  ASSERT_NO_FATAL_FAILURE(contribute_older_replica_last());
  crash_all();
  boot(2, joining("n1:7"));
  boot(0);
  wait(5);
  set_outage(false);
  expect_all(kShared, 0, 2);
}

TEST_F(StoreRecovery, NoWriteIsLostIfAMissingTableReturns) {
  write_log_tails();
  crash_all();
  auto table = take_table_of("key0");
  ASSERT_NO_FATAL_FAILURE(recover_and_boot(0));
  expect_all(kLocal, 0, 1);
  wait(5);
  EXPECT_THAT(status(), HasSubstr(table.key()));
  old_->objects().insert(std::move(table));
  expect_all(kShared, 0, 2);
}

TEST_F(StoreRecovery, TheOperatorCanGiveUpTheWritesToALostTable) {
  write_log_tails();
  const std::string shard = shared_shard();
  crash_all();
  take_table_of("key0");
  ASSERT_NO_FATAL_FAILURE(recover_and_boot(0));
  wait(5);
  order("shard/recover", R"({"skip_unreadable":[)" + shard + "]}");
  expect_all(kShared, 0, 2, /*first=*/1);
  EXPECT_EQ(add(0, kShared, "key0", 0), std::nullopt) << "an error, and not a missing key";
}

TEST_F(StoreRecovery, SkippingAWriteKeepsTheWritesOfOtherNodesInItsEntry) {
  boot_cluster(3);
  create_shared(0);
  const model::ShardId shard = std::ranges::max(pieces(0));
  const auto count_entries = [&] {
    return machines_[0]->node->store()->find(shard)->counters().entries_applied;
  };
  for (std::size_t node = 0; node < 3; ++node) {
    ASSERT_EQ(add(node, kShared, "session", 0), 0);
  }
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(100));
  const std::uint64_t entries = count_entries();
  std::vector<std::unique_ptr<router::Session>> sessions;
  std::vector<std::unique_ptr<IncrementCall>> calls;
  const auto submit = [&](std::size_t node, const std::string& key) {
    router::Router& router = *machines_[node]->node->router();
    calls.push_back(increment(*sessions.emplace_back(router.open_session()), *machines_[node], key,
                              1, router.database(kShared)->keyspace));
  };
  for (std::size_t i = 0; i < kKeys; ++i) {
    submit(i % 3, "key" + std::to_string(i));
    // The leader has more writes in flight than arrive, so the forwarded writes wait for one entry.
    for (std::size_t node = 0; node < 3; ++node) {
      if (machines_[node]->node->store()->find(shard)->leads()) {
        submit(node, "session");
      }
    }
  }
  ASSERT_TRUE(run_until(
      [&] { return std::ranges::all_of(calls, [](const auto& call) { return call->ok; }); }));
  ASSERT_LT(count_entries() - entries, 3U) << "two nodes share an entry";
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(50));
  sessions.clear();
  crash_all();
  for (const char* key : {"key0", "key1", "key2"}) {
    take_table_of(key);
  }
  ASSERT_NO_FATAL_FAILURE(recover_and_boot(0));
  wait(5);
  order("shard/recover", R"({"skip_unreadable":[)" + std::to_string(shard.value()) + "]}");
  expect_all(kShared, 0, 2, /*first=*/3);
}

// n1 restarts during the outage, so it stores the later entries without applying them.
TEST_F(StoreRecovery, ASplitInADeferredLogKeepsBothHalves) {
  write_log_tails();
  const std::string shard = shared_shard();
  set_outage(true);
  machines_[0]->crash();
  wait(3);
  boot(0, member());
  wait(2);
  order("shard/split", R"({"shard":)" + shard + R"(,"at":"key5"})");
  wait(2);
  ASSERT_GT(pieces(1).size(), pieces(0).size());
  crash_all();
  ASSERT_NO_FATAL_FAILURE(recover_and_boot(0));
  EXPECT_EQ(gaps_.deferred.size(), 1U);
  set_outage(false);
  expect_all(kShared, 0, 2);
  EXPECT_EQ(pieces(0).size(), 3U);
}

TEST_F(StoreRecovery, AMergeInADeferredLogKeepsTheLaterWrites) {
  write_log_tails({}, R"(,"split_at":["key5"])");
  set_outage(true);
  const model::ShardId left = pieces(0)[1];
  order("shard/merge", R"({"shard":)" + std::to_string(left.value()) + "}");
  ASSERT_TRUE(run_until([&] {
    return machines_[0]->node->store()->find(left)->state_machine().bounds()->upper.empty();
  }));
  ASSERT_EQ(add(0, kShared, "later", 7), 7);
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(20));
  crash_all();
  ASSERT_NO_FATAL_FAILURE(recover_and_boot(0));
  EXPECT_EQ(gaps_.deferred.size(), 2U);
  set_outage(false);
  expect_all(kShared, 0, 2);
  EXPECT_EQ(add(0, kShared, "later", 0), 7);
}

TEST_F(StoreRecovery, MayDieAtEveryDurableStepOfAnOutage) {
  write_log_tails();
  crash_all();
  const std::unique_ptr<Disk> before = copy_of(*machines_[0]->disk);
  const Objects objects = old_->objects();
  bool died = true;
  for (std::uint64_t step = 1; died && !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    old_->objects() = objects;
    set_outage(true);
    Disk& disk = *(machines_[0]->disk = copy_of(*before));
    disk.crash_at_event(disk.events() + step);
    died = !recover(disk).has_value();
    disk.crash_at_event(UINT64_MAX);
    disk.crash_power(prng_);
    EXPECT_TRUE(bars_older_releases(0) ||
                disk.contents("IDENTITY") == before->contents("IDENTITY"));
    set_outage(false);
    const auto again = recover(disk);
    ASSERT_TRUE(again.has_value() || again.error().context.contains("the only member"));
    disk.crash_process();
    boot(0);
    expect_all(kShared, 0, 2);
    crash_all();
  }
}

// The shard refuses the first increment because its session has expired, and the node repeats it.
TEST_F(StoreRecovery, ShardRecoverAppliesARepeatedCommandOnce) {
  boot_cluster(3);
  create_shared(0);
  wait(60);
  expect_all(kShared, 1, 2);
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(50));
  machines_[2]->crash();
  remove(2);
  remove(1);
  crash_all();
  set_outage(true);
  boot(0);
  wait(5);
  order("shard/recover", R"({"recover":true,"force":true})");
  wait(2);
  set_outage(false);
  expect_all(kShared, 0, 2);
}

TEST_F(StoreRecovery, ShardRecoverContinuesWhenAMissingTableReturns) {
  write_log_tails();
  const std::string shard = shared_shard();
  // The meta shard keeps its quorum, because n1 becomes its only member.
  machines_[2]->crash();
  remove(2);
  remove(1);
  crash_all();
  auto table = take_table_of("key0");
  boot(0);
  wait(5);
  order("shard/recover", R"({"recover":true,"force":true})");
  expect_all(kLocal, 0, 1);
  wait(2);
  EXPECT_THAT(status(), HasSubstr("cannot recover 1 shard(s) yet, such as " + shard));
  old_->objects().insert(std::move(table));
  expect_all(kShared, 0, 2);
}

}  // namespace
}  // namespace ostraka::node::testing
