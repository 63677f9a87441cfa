// Tests `shard recover --from-store` and `store attach`.
#include "cluster/shared_storage/checkpoint.h"
#include "cluster/shared_storage/parts.h"
#include "node/tests/fixtures/conversions_test.h"
#include "node/tests/stores/stores_world_test.h"
#include "storage/kv/unresolved_txns.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class CheckpointRecovery : public StoresWorld {
 protected:
  static constexpr const char* kFromStore = R"({"from_store":true,"recover":true,"force":true})";

  // Keeps the first machine's old disk in `lost_disk_`.
  void replace_cluster(std::size_t nodes = 1) {
    for (const auto& machine : machines_) {
      machine->crash();
      auto disk = std::exchange(machine->disk, std::make_unique<Disk>());
      if (machine == machines_[0]) {
        lost_disk_ = std::move(disk);
      }
    }
    boot_cluster(nodes);
  }
  void switch_cluster() {
    machines_[0]->crash();
    std::swap(machines_[0]->disk, lost_disk_);
    boot(0);
    wait(3);
  }
  std::string try_attach(const std::string& fields = {}) {
    return post(0, "store/attach", R"({"url":"s3://old","attach":true)" + fields + "}");
  }
  void attach(const std::string& fields = {}) {
    ASSERT_THAT(try_attach(fields), HasSubstr(" 200 "));
  }
  std::string folder() { return old_->objects().begin()->first.substr(0, 25); }
  std::size_t count_objects(const std::string& part) {
    return static_cast<std::size_t>(std::ranges::count_if(
        old_->objects(), [&part](const auto& object) { return object.first.contains(part); }));
  }

  std::vector<model::ShardRecord> shards() {
    return machines_[*leader()]->node->router()->map().directory().shards;
  }
  void reshape(const std::string& path, std::size_t shard, const std::string& fields,
               std::size_t count) {
    order(path, R"({"shard":)" + std::to_string(shards().at(shard).id.value()) + fields + "}");
    ASSERT_TRUE(run_until([&] { return shards().size() == count && !shards().back().expected; }));
    wait(1);
  }
  void move_only_replica(const model::ShardRecord& shard, const std::string& to) {
    const std::string from = machines_[shard.replica_nodes[0].node.value() - 1]->name;
    if (from != to) {
      order("shard/move", R"({"to":")" + to + R"(","from":")" + from + R"(","shard":)" +
                              std::to_string(shard.id.value()) + "}");
    }
  }
  void gather_on_last() {
    order("node/change", R"({"name":"n1","draining":true})");
    order("node/change", R"({"name":"n2","draining":true})");
    ASSERT_TRUE(run_until([this] { return pieces(0).empty() && pieces(1).empty(); }));
  }
  // The store's objects after each new checkpoint of a conversion into three shards.
  std::vector<Objects> store_during_conversion() {
    std::vector<Objects> moments;
    bool has_changed = false;
    old_->faults().before_request = [&](const std::string& key) {
      const bool adds_one =
          key.contains("/checkpoints/") && !key.ends_with('/') && !old_->objects().contains(key);
      if (std::exchange(has_changed, adds_one)) {
        moments.push_back(old_->objects());
      }
    };
    order("keyspace/alter", change_of("shared", R"("split_at":["key3","key6"])"));
    wait(10);
    old_->faults().before_request = {};
    return moments;
  }
  bool has_locks() {
    return std::ranges::any_of(pieces(0), [this](model::ShardId shard) {
      const kv::StateMachine& state = machines_[0]->node->store()->find(shard)->state_machine();
      return state.unresolved_txns({}, 1).has_unresolved;
    });
  }
  void lose_last() {
    machines_[2]->crash();
    wait(6);
  }

  std::unique_ptr<Disk> lost_disk_;
};

TEST_F(CheckpointRecovery, ALostShardContinuesFromItsCheckpointAndItsOldReplicaIsDeleted) {
  boot_cluster(3);
  create_shared(0, R"(,"replicas":1)");
  gather_on_last();
  const model::ShardRecord old = shards().at(0);
  EXPECT_THAT(post(0, "shard/recover", kFromStore), HasSubstr(R"("from_store":[])"));
  set_outage(true);
  ASSERT_EQ(add(0, kShared, "key0", 1), 2);
  lose_last();
  EXPECT_THAT(post(0, "shard/recover", "{}"), HasSubstr(R"("needs_store":true)"));
  EXPECT_THAT(post(0, "shard/recover", kFromStore), HasSubstr("store_unavailable"));
  set_outage(false);
  wait(1);
  EXPECT_THAT(post(0, "shard/recover", R"({"from_store":true,"recover":true})"),
              HasSubstr("--force"));
  EXPECT_THAT(post(0, "shard/recover", R"({"from_store":true})"), HasSubstr("lost_after_ms"));
  ASSERT_EQ(shards().at(0).id, old.id);
  order("shard/recover", kFromStore);
  expect_all(kShared, 1, 2);
  EXPECT_GT(shards().at(0).bounds.epoch, old.bounds.epoch);
  boot(2, member());
  wait(20);
  EXPECT_THAT(pieces(2), Not(::testing::Contains(old.id)));
  EXPECT_EQ(shards().at(0).checkpoint, "");
  EXPECT_EQ(count_objects("/checkpoints/"), 1U);
  expect_all(kShared, 1, 3);
}

TEST_F(CheckpointRecovery, ShardsThatSplitAndMergedDuringAnOutageUsePartsOfOlderCheckpoints) {
  boot_cluster(3);
  create_shared(0, R"(,"replicas":1,"split_at":["key5"])");
  gather_on_last();
  set_outage(true);
  reshape("shard/split", 0, R"(,"at":"key2")", 3);
  reshape("shard/merge", 1, "", 2);
  lose_last();
  set_outage(false);
  wait(1);
  order("shard/recover", kFromStore);
  expect_all(kShared, 1, 2);
  EXPECT_EQ(shards().size(), 3U);
  wait(20);
  replace_cluster();
  attach();
  expect_all(kShared, 1, 3);
}

TEST_F(CheckpointRecovery, TheLocksOfAnUnfinishedTransactionAreRecoveredAndResolved) {
  flush_after_ = Duration::milliseconds(200);
  boot_cluster(3);
  create_shared(0, R"(,"replicas":1,"split_at":["key5"])");
  move_only_replica(shards().at(0), "n1");
  move_only_replica(shards().at(1), "n3");
  wait(10);
  lose_last();
  {
    IncrementCall call;
    const auto session = machines_[0]->node->router()->open_session();
    codec::CommandBuilder both;
    for (const char* const key : {"key0", "key9"}) {
      both.add({.code = codec::OpCode::increment,
                .keyspace = shards().at(0).bounds.keyspace,
                .number = 1,
                .key = key});
    }
    call.command = base::Buffer::take(both.take());
    call.deadline = machines_[0]->executor->now() + Duration::seconds(5);
    session->submit(call);
    wait(1);
    ASSERT_TRUE(has_locks());
  }
  replace_cluster();
  attach();
  EXPECT_TRUE(run_until([this] { return has_locks(); }));
  expect_all(kShared, 1, 2);
}

TEST_F(CheckpointRecovery, TheSourceOfAMigrationIsRecoveredOnceThatIsCancelled) {
  boot_cluster(3);
  create_shared(0, R"(,"replicas":1)");
  gather_on_last();
  order("keyspace/alter", change_of("shared", R"("storage":"local")"));
  lose_last();
  EXPECT_THAT(post(0, "shard/recover", kFromStore), HasSubstr("--cancel"));
  order("keyspace/alter", R"({"name":"shared","cancel":true})");
  order("shard/recover", kFromStore);
  expect_all(kShared, 1, 2);
  EXPECT_TRUE(run_until(
      [this] { return !post(0, "keyspace/show", R"({"name":"shared"})").contains(R"("move")"); }));
}

TEST_F(CheckpointRecovery, AtEveryMomentOfAConversionTheStoreHasAllKeys) {
  flush_after_ = Duration::milliseconds(1);
  boot_cluster(1);
  create_shared(0, R"(,"replicas":1)");
  const std::vector<Objects> moments = store_during_conversion();
  ASSERT_GT(moments.size(), 4U);
  for (std::size_t i = 0; i < moments.size(); ++i) {
    SCOPED_TRACE(i);
    replace_cluster();
    old_->objects() = moments[i];
    ASSERT_THAT(try_attach(), HasSubstr(R"("name":"shared","database":20)"));
    expect_all(kShared, 1, 2);
  }
}

TEST_F(CheckpointRecovery, ACheckpointOfAnUnfinishedCopyPromisesNoTime) {
  boot_cluster(1);
  create_shared(0, R"(,"replicas":1,"split_at":["key5"])");
  replace_cluster();
  for (auto& [key, stored] : old_->objects()) {
    base::Result<cluster::Checkpoint> checkpoint = cluster::decode_checkpoint(stored);
    if (checkpoint.has_value() && checkpoint->bounds.lower.empty()) {
      checkpoint->keyspace.phase = model::MigrationPhase::filling;
      checkpoint->taken = base::WallTime::from_milliseconds(1);
      stored = encode(*checkpoint);
    }
  }
  EXPECT_THAT(try_attach(), HasSubstr(R"("lost_after_ms":0)"));
  expect_all(kShared, 1, 2);
}

TEST_F(CheckpointRecovery, ANewClusterCopiesTheTablesAndThenNeedsOnlyItsOwnFolder) {
  boot_cluster(1);
  create_shared(0, R"(,"split_at":["key5"])");
  const std::string old_folder = folder();
  collect_every_ = Duration::seconds(20);
  replace_cluster(3);
  attach();
  expect_all(kShared, 1, 2, /*first=*/5);
  for (std::size_t i = 0; i < 3; ++i) {
    machines_[i]->crash();
    boot(i, member());
  }
  wait(120);
  EXPECT_THAT(ask(0, "GET", "stores"), HasSubstr(R"("copying_from":[])"));
  std::erase_if(old_->objects(),
                [&](const auto& each) { return each.first.starts_with(old_folder); });
  replace_cluster();
  attach();
  expect_all(kShared, 0, 2, /*first=*/5);
  EXPECT_EQ(add(0, kShared, "key0", 0), 1);
  EXPECT_THAT(status(), Not(HasSubstr("store_warning")));
}

TEST_F(CheckpointRecovery, ASecondLossBeforeTheTablesAreCopiedFindsTheNewerFolder) {
  boot_cluster(1);
  create_shared(0);
  collect_every_ = Duration::seconds(600);
  replace_cluster();
  attach();
  expect_all(kShared, 1, 2, /*first=*/5);
  wait(12);
  replace_cluster();
  attach();
  expect_all(kShared, 0, 2, /*first=*/5);
  EXPECT_EQ(add(0, kShared, "key0", 0), 1);
}

TEST_F(CheckpointRecovery, AnOldClusterThatReturnsDeletesNothingUntilItTakesOver) {
  boot_cluster(1);
  create_shared(0);
  const Objects tables = tables_in(*old_);
  replace_cluster();
  attach();
  switch_cluster();
  order("keyspace/drop", R"({"name":"shared"})");
  wait(20);
  EXPECT_THAT(status(), HasSubstr("another cluster has attached"));
  EXPECT_TRUE(std::ranges::includes(old_->objects(), tables));
  switch_cluster();
  expect_all(kShared, 1, 2);
  wait(20);
  switch_cluster();
  order("store/alter", R"({"name":"cold","take_over":true})");
  wait(10);
  EXPECT_THAT(status(), Not(HasSubstr("store_warning")));
  EXPECT_FALSE(old_->objects().contains(tables.begin()->first));
  switch_cluster();
  expect_all(kShared, 1, 3);
}

TEST_F(CheckpointRecovery, AReadOnlyAttachChangesNothingAndCanBeUndone) {
  boot_cluster(1);
  create_shared(0);
  replace_cluster();
  const Objects before = old_->objects();
  attach(R"(,"read_only":true)");
  expect_all(kShared, 1, 2);
  wait(30);
  EXPECT_THAT(status(), Not(HasSubstr("store_warning")));
  EXPECT_THAT(post(0, "store/alter", R"({"name":"cold","take_over":true})"),
              HasSubstr("read-only"));
  EXPECT_THAT(post(0, "store/add", R"({"name":"cold","url":"s3://old"})"), HasSubstr("read-only"));
  EXPECT_THAT(post(0, "keyspace/create", R"({"name":"b","storage":"shared","store":"cold"})"),
              HasSubstr("read-only"));
  order("keyspace/drop", R"({"name":"shared"})");
  order("store/remove", R"({"name":"cold"})");
  wait(10);
  EXPECT_EQ(old_->objects(), before);
  attach();
  expect_all(kShared, 0, 1);
}

TEST_F(CheckpointRecovery, ARefusedAttachNamesTheReasonAndLeavesNoOwner) {
  boot_cluster(1);
  EXPECT_THAT(try_attach(), HasSubstr("has no checkpoints"));
  old_->objects().clear();
  create_shared(0);
  const std::string first = R"(,"folder":")" + folder() + '"';
  EXPECT_THAT(try_attach(), HasSubstr("has the folder already"));
  replace_cluster();
  order("store/add", R"({"name":"cold","url":"s3://old"})");
  order("keyspace/create", R"({"name":"other","storage":"shared","store":"cold"})");
  wait(10);
  EXPECT_THAT(try_attach(), HasSubstr("--folder"));
  EXPECT_THAT(try_attach(first), HasSubstr("--name"));
  EXPECT_THAT(try_attach(first + R"(,"name":"b")"), HasSubstr("the same ID"));
  replace_cluster();
  const auto table = old_->objects().extract(tables_in(*old_).begin()->first);
  EXPECT_THAT(try_attach(first), HasSubstr(table.key().substr(25)));
  EXPECT_EQ(count_objects("OWNER"), 0U);
}

TEST_F(CheckpointRecovery, ADamagedCheckpointGivesWayToAnOlderOne) {
  collect_every_ = Duration::seconds(600);
  boot_cluster(1);
  create_shared(0);
  const Objects before = old_->objects();
  expect_all(kShared, 1, 2);
  wait(9);
  replace_cluster();
  for (auto& [key, data] : old_->objects()) {
    data[0] = static_cast<char>(data[0] ^
                                (key.contains("/checkpoints/") && !before.contains(key) ? 1 : 0));
  }
  attach();
  expect_all(kShared, 0, 1);
}

TEST_F(CheckpointRecovery, AnAttachCanBeRepeatedAfterAFailedRead) {
  boot_cluster(1);
  create_shared(0);
  replace_cluster();
  old_->faults().before_request = [this](const std::string& key) {
    set_outage(key.contains("/checkpoints/") && !key.ends_with('/'));
  };
  const std::string dry_run = R"({"url":"s3://old"})";
  EXPECT_THAT(post(0, "store/attach", dry_run), HasSubstr("store_unavailable"));
  old_->faults() = {};
  order("store/attach", dry_run);
}

TEST_F(CheckpointRecovery, ASlowStoreIsSearchedAcrossRequests) {
  boot_cluster(1);
  create_shared(0);
  machines_[0]->job_latency = [](unsigned lane) {
    return lane == cluster::kStoreSearchLane ? Duration::seconds(6) : Duration();
  };
  replace_cluster();
  EXPECT_THAT(try_attach(), HasSubstr("busy"));
  attach();
  expect_all(kShared, 0, 1);
}

TEST_F(CheckpointRecovery, AKeyspaceThatWasDroppedAfterAnAttachStaysDropped) {
  boot_cluster(1);
  create_shared(0);
  order("keyspace/create", R"({"name":"other","storage":"shared","store":"cold"})");
  wait(10);
  replace_cluster();
  attach();
  wait(1);
  order("keyspace/drop", R"({"name":"other"})");
  wait(20);
  replace_cluster();
  EXPECT_THAT(try_attach(), ::testing::AllOf(HasSubstr("shared"), Not(HasSubstr("other"))));
}

TEST_F(CheckpointRecovery, AKeyspaceWithLogOnlyReplicasGetsThemAgain) {
  boot_cluster(3);
  create_shared(0, R"(,"replicas":1,"log_replicas":2)");
  replace_cluster(3);
  attach();
  expect_all(kShared, 1, 2);
  EXPECT_TRUE(run_until([this] { return shards().at(0).log_only_nodes.size() == 2; }));
  expect_all(kShared, 1, 3);
}

TEST_F(CheckpointRecovery, LogOnlyReplicasReturnWhenTheNewClusterHasTheirZone) {
  const auto label_third_node = [this] {
    order("node/change", R"({"name":"n3","labels":{"zone":"w"}})");
    ASSERT_TRUE(
        run_until([this] { return shards().at(0).log_only_nodes == std::vector{model::NodeId(3)}; },
                  Duration::seconds(90)));
  };
  boot_cluster(3);
  create_shared(0, R"(,"replicas":2,"log_replicas":{"w":1})");
  label_third_node();
  replace_cluster(3);
  attach();
  expect_all(kShared, 1, 2);
  EXPECT_TRUE(run_until([this] { return shards().at(0).replica_nodes.size() == 3; }));
  label_third_node();
  expect_all(kShared, 1, 3);
}

TEST_F(CheckpointRecovery, ADefaultDatabaseGetsAFreeNumber) {
  boot_cluster(1);
  order("store/add", R"({"name":"cold","url":"s3://old"})");
  expect_all(0, 1, 1);
  order("keyspace/alter", R"({"name":"0","partition":"range","storage":"shared","store":"cold"})");
  wait(20);
  replace_cluster();
  EXPECT_THAT(try_attach(), HasSubstr(R"("database":65535)"));
  expect_all(65'535, 1, 2);
  expect_all(0, 1, 1);
}

}  // namespace
}  // namespace ostraka::node::testing
