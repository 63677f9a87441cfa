// Tests that a node deletes a replica only on positive evidence, and adopts salvaged replicas by
// key range.
#include "cluster/agent/replica_adoption.h"
#include "cluster/agent/replica_retention.h"
#include "codec/log/entry.h"
#include "node/recovery/survivor_directory.h"
#include "node/tests/fixtures/keyspaces_world_test.h"
#include "node/tests/fixtures/status_client_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

// Shard 2 of database 17 is on n3, n4 and n5, which are three of five voters.
class LastReplica : public KeyspacesTest {
 protected:
  static constexpr model::ShardId kShard{2};

  void SetUp() override {
    for (std::size_t i = 0; i < 5; ++i) {
      Options options = member();
      options.cluster.push_back({.name = "n4", .address = "n4:7"});
      options.cluster.push_back({.name = "n5", .address = "n5:7"});
      start(i, std::move(options));
    }
    for (const std::string name : {"n1", "n2"}) {
      insist("node/change", R"({"draining":true,"name":")" + name + "\"}");
    }
    create(R"("name":"o","database":17,"partition":"range")");
    ASSERT_TRUE(run_until([this] { return add(0, 17, "k", 0).has_value(); }));
    ASSERT_EQ(add(0, 17, "k", 5), 5);
    wait(2);
    machines_[3]->crash();
    machines_[4]->crash();
    wait(12);
  }

  void wait(int seconds) { scheduler_.run_until(scheduler_.now() + Duration::seconds(seconds)); }
  void insist(const std::string& path, const std::string& body) {
    std::string answer;
    for (int i = 0; i < 30 && !answer.contains(" 200 "); ++i, wait(1)) {
      answer = post(0, path, body);
    }
    ASSERT_THAT(answer, HasSubstr(" 200 "));
  }
  std::string status() { return status_of(*machines_[0], scheduler_); }

  // Simulates a bug in the controller.
  void remove_n3_from_replica_nodes() {
    const cluster::ReadDirectory now = *cluster::local_directory(*replica(*leader()));
    model::ShardRecord record = now.directory.shards.front();
    ASSERT_EQ(std::erase_if(record.replica_nodes, [](auto each) { return each.node.value() == 3; }),
              1U);
    cluster::DirectoryChange change;
    change.put(record);
    IncrementCall call;
    const auto session = machines_[0]->node->router()->open_session();
    call.command =
        base::Buffer::take(cluster::change_command(now, change, model::kClusterVersionNewest));
    call.deadline = machines_[0]->executor->now() + Duration::seconds(5);
    session->submit(call);
    ASSERT_TRUE(run_until([&call] { return call.done; }));
  }
};

TEST_F(LastReplica, IsKeptAndReportedAndCanBeRecovered) {
  remove_n3_from_replica_nodes();
  wait(20);
  ASSERT_EQ(pieces(2), std::vector{kShard});
  EXPECT_THAT(status(), HasSubstr("n3 keeps its unassigned replica of shard 2"));
  insist("shard/recover", R"({"recover":true})");
  ASSERT_TRUE(run_until([this] { return add(0, 17, "k", 0).has_value(); }));
  EXPECT_EQ(add(0, 17, "k", 0), 5);
  EXPECT_THAT(status(), Not(HasSubstr("keeps its")));
}

// Forks and standby clusters write their own keys in the command that changes the directory.
TEST_F(LastReplica, AnUnappliedChangeOfTheDirectoryMayWriteOtherKeys) {
  const cluster::ReadDirectory now = *cluster::local_directory(*replica(*leader()));
  cluster::DirectoryChange change;
  change.remove(now.directory.shards.front().id);
  codec::CommandBuilder command;
  const std::string removal = cluster::change_command(now, change, model::kClusterVersionNewest);
  codec::CommandReader reader(removal);
  for (codec::Operation operation; reader.next(operation).value_or(false);) {
    command.add(operation);
  }
  command.add(
      {.code = codec::OpCode::set, .keyspace = model::kStandbyKeyspace, .key = "x", .value = "1"});
  std::string payload;
  codec::EntryBuilder entry(payload);
  entry.begin({.session = model::SessionId(1), .first_serial = model::Serial(1)});
  entry.add_command(command.take());
  entry.finish();
  const base::Result<model::Directory> after =
      directory_after(replica(*leader())->state_machine(),
                      {{.meta = {}, .payload = base::Buffer::take(std::move(payload))}});
  ASSERT_TRUE(after.has_value()) << after.error().to_string();
  EXPECT_EQ(after->shards.size(), now.directory.shards.size() - 1);
}

TEST_F(LastReplica, RecoveryNamesTheNodesThatWereRemoved) {
  insist("member/remove", R"({"name":"n4"})");
  EXPECT_THAT(post(0, "shard/recover", "{}"),
              HasSubstr(R"({"node":"node 4","silent_seconds":null},{"node":"n5")"));
}

}  // namespace
}  // namespace ostraka::node::testing
