// Tests primary-backup keyspaces on whole nodes: rejected operations, and what operators see.
#include "node/tests/fixtures/keyspaces_world_test.h"
#include "port/task/task_group.h"
#include "routing/router/shard_client.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <tuple>

namespace ostraka::node::testing {
namespace {

class PrimaryBackupKeyspace : public KeyspacesTest {
 protected:
  void create_audit(const std::string& fields) {
    start_cluster();
    create(R"("name":"audit","database":21,"replication":"primary-backup",)" + fields);
    ASSERT_TRUE(run_until([this] { return add(0, 21, "k", 1).has_value(); }));
  }
  std::string shown(std::size_t index) {
    return post(index, "keyspace/show", R"({"name":"audit"})");
  }
  // A machine with a replica of the only shard: its leader if `leads`, otherwise another one.
  std::size_t replica_node(bool leads) {
    std::size_t index = 0;
    while (index < 2 && (pieces(index).empty() || (led(index) == 1) != leads)) {
      ++index;
    }
    return index;
  }
};

TEST_F(PrimaryBackupKeyspace, IsNeitherSplitNorMerged) {
  create_audit(R"("partition":"range","split_at":["m"])");
  for (const auto& [request, body, reason] :
       {std::tuple{"shard/split", R"({"shard":1000000002,"at":"c"})", "with consensus are split"},
        {"shard/merge", R"({"shard":1000000002})", "with consensus are merged"},
        {"keyspace/alter", R"({"name":"audit","split_ops":9})", "keeps its initial shards"},
        {"keyspace/create", R"({"name":"b","database":22,"replication":"chain","split_bytes":9})",
         "keeps its initial shards"},
        {"keyspace/create",
         R"({"name":"b","database":22,"replication":"primary-backup","replicas":4})",
         "each write needs 4 nodes, and 3"}}) {
    const std::string answer = post(0, request, body);
    EXPECT_TRUE(answer.contains(reason)) << answer;
  }
}

TEST_F(PrimaryBackupKeyspace, SaysWhenItIsAloneAndWhenItIsNotAnyMore) {
  create_audit(R"("partition":"range","mode":"availability")");
  const std::size_t primary = replica_node(true);
  const std::size_t backup = replica_node(false);
  machines_[backup]->crash();
  ASSERT_TRUE(run_until([&] { return add(primary, 21, "alone", 1).has_value(); }));
  EXPECT_TRUE(shown(primary).contains("alone: new writes are on")) << shown(primary);
  EXPECT_TRUE(ask(primary, "GET", "shards").contains(R"("doing":"alone")"));
  EXPECT_TRUE(ask(primary, "GET", "nodes").contains(R"("short_of_backups":1)"));
  start(backup, member());
  EXPECT_TRUE(run_until([&] { return ask(primary, "GET", "nodes").contains(R"(backups":0)"); }));
}

TEST_F(PrimaryBackupKeyspace, KeepsAndReportsWritesLostInAFailover) {
  create_audit(R"("partition":"range","mode":"performance")");
  const std::size_t primary = replica_node(true);
  const std::size_t backup = replica_node(false);
  const std::size_t third = 3 - primary - backup;
  ASSERT_EQ(add(third, 21, "counter", 5), 5);
  const model::ShardId shard = pieces(primary).front();
  const auto copy = [&](std::size_t index) { return machines_[index]->node->store()->find(shard); };
  ASSERT_TRUE(run_until([&] { return copy(backup)->applied() == copy(primary)->applied(); }));
  const model::LogIndex kept = copy(primary)->applied();

  machines_[backup]->node->store()->set_suspended(true);
  ASSERT_EQ(add(third, 21, "counter", 10), 15);
  ASSERT_EQ(add(third, 21, "counter", 100), 115);
  machines_[primary]->crash();
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(50));
  machines_[backup]->node->store()->set_suspended(false);
  ASSERT_TRUE(run_until([&] { return copy(backup)->leads(); }));
  EXPECT_EQ(add(third, 21, "counter", 1), 6) << "its session goes on behind what is lost";

  start(primary, member());
  const std::string from = std::to_string(kept.next().value());
  ASSERT_TRUE(run_until([&] { return shown(third).contains("lost 2 writes from entry " + from); }))
      << shown(third);
  const auto file = port::read_whole_file(
      *machines_[primary]->files, "lost/shard-1000000002-epoch-2-from-" + from + ".jsonl", 1000);
  ASSERT_TRUE(file.has_value());
  EXPECT_TRUE(file->contains(R"("key":"counter","number":100)")) << *file;
  EXPECT_TRUE(run_until([&] {
    return copy(primary) != nullptr && copy(primary)->applied() == copy(backup)->applied() &&
           copy(primary)->state_machine().state_hash() ==
               copy(backup)->state_machine().state_hash();
  }));
}

TEST_F(PrimaryBackupKeyspace, ReportsLostWritesEvenIfTheReplicaWasReplaced) {
  create_audit(R"("partition":"range","mode":"performance")");
  const std::size_t primary = replica_node(true);
  const std::size_t backup = replica_node(false);
  const std::size_t third = 3 - primary - backup;
  const model::ShardId shard = pieces(primary).front();
  const auto copy = [&](std::size_t index) { return machines_[index]->node->store()->find(shard); };
  ASSERT_EQ(add(third, 21, "counter", 5), 5);
  ASSERT_TRUE(run_until([&] { return copy(backup)->applied() == copy(primary)->applied(); }));
  const std::string from = std::to_string(copy(primary)->applied().next().value());

  machines_[backup]->node->store()->set_suspended(true);
  ASSERT_EQ(add(third, 21, "counter", 100), 105);
  machines_[primary]->crash();
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(50));
  machines_[backup]->node->store()->set_suspended(false);
  scheduler_.run_until(scheduler_.now() + member().dead_after);
  ASSERT_TRUE(run_until([&] {
    const model::ShardRecord* record = machines_[third]->node->router()->map().shard(shard);
    return copy(third) != nullptr && record->replica_nodes.size() == 2 &&
           record->primary_config->backups.size() == 1;
  })) << shown(third);

  start(primary, member());
  port::FileSystem& files = *machines_[primary]->files;
  const std::string path = "lost/shard-1000000002-epoch-2-from-" + from + ".jsonl";
  ASSERT_TRUE(files.make_directory("lost").has_value());
  ASSERT_TRUE(files.make_directory(path).has_value());
  scheduler_.run_until(scheduler_.now() + Duration::seconds(5));
  ASSERT_NE(copy(primary), nullptr) << "it stays as long as its writes cannot be put aside";
  ASSERT_TRUE(files.remove_tree(path).has_value());
  ASSERT_TRUE(run_until([&] { return shown(third).contains(" from entry " + from); }))
      << shown(third);
  const auto file = port::read_whole_file(files, path, 1000);
  ASSERT_TRUE(file.has_value());
  EXPECT_TRUE(file->contains(R"("key":"counter","number":100)")) << *file;
  EXPECT_TRUE(run_until([&] { return copy(primary) == nullptr; }));
}

// The node does not count as slow, but its successor takes over before it has stored its epoch.
TEST_F(PrimaryBackupKeyspace, AChainIsNotHandedAgainAndAgainToANodeThatCannotLead) {
  start_cluster();
  create(R"("name":"feed","database":22,"partition":"range","replication":"chain")");
  ASSERT_TRUE(run_until([this] { return add(0, 22, "k", 1).has_value(); }));
  const std::size_t slow = replica_node(false);
  post(0, "shard/transfer",
       R"({"pin":true,"shard":1000000002,"to":")" + machines_[slow]->name + "\"}");
  ASSERT_TRUE(run_until([&] { return led(slow) == 1; }));
  scheduler_.run_until(scheduler_.now() + Duration::seconds(2));
  Machine* const machine = machines_[slow].get();
  machine->crash();
  const auto is_slow = std::make_shared<bool>(true);
  machine->job_latency = [this, machine, is_slow, slow](unsigned) {
    return *is_slow && machine->ready && machine->node != nullptr && led(slow) == 1
               ? Duration::milliseconds(700)
               : Duration::microseconds(100);
  };
  start(slow, member());
  machine->log.lines.clear();
  scheduler_.run_until(scheduler_.now() + Duration::seconds(180));
  const std::size_t attempts = machine->log.count("shard 1000000002: leader in term");
  EXPECT_GE(attempts, 3U);
  EXPECT_LE(attempts, 12U);
  EXPECT_TRUE(std::ranges::any_of(machines_, [](const auto& each) {
    return each->log.count("shard 1000000002: transfers to node") == 1;
  }));
  *is_slow = false;
  EXPECT_TRUE(run_until([&] { return led(slow) == 1; }, Duration::seconds(310)));
}

TEST_F(PrimaryBackupKeyspace, OfAChainIsReadAtItsTail) {
  start_cluster();
  create(R"("name":"feed","database":22,"partition":"range","replication":"chain")");
  ASSERT_TRUE(run_until([this] { return add(0, 22, "k", 1).has_value(); }));
  scheduler_.run_until(scheduler_.now() + Duration::seconds(1));
  const model::ShardId shard = pieces(0).front();
  const std::size_t tail =
      machines_[0]->node->router()->map().shard(shard)->primary_config->tail().value() - 1;
  for (std::size_t index = 0; index < 3; ++index) {
    const router::ShardClient client(*machines_[index]->node->router());
    port::TaskGroup calls(*machines_[index]->executor);
    codec::CommandBuilder get;
    get.add({.code = codec::OpCode::get,
             .keyspace = machines_[index]->node->router()->database(22)->keyspace,
             .key = "k"});
    bool is_answered = false;
    calls.spawn(
        client.call(std::move(get), machines_[index]->executor->now() + Duration::seconds(1)),
        [&](const base::Result<std::string>& results) { is_answered = results.has_value(); });
    ASSERT_TRUE(run_until([&] { return is_answered; }));
  }
  EXPECT_EQ(machines_[tail]->node->store()->find(shard)->counters().lease_reads, 3U);
}

}  // namespace
}  // namespace ostraka::node::testing
