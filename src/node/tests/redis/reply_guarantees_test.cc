// Tests that WAIT, OSTRAKA.LAST and error replies never overstate what happened.
#include "node/tests/fixtures/redis_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class ReplyGuarantees : public RedisWorldTest {
 protected:
  // Creates database 21 with one shard and selects it on the first three clients.
  void create_and_select(const std::string& fields) {
    create(R"("name":"k","database":21,)" + fields);
    for (std::size_t i = 0; i < 3; ++i) {
      ASSERT_TRUE(run_until([&] { return say(i, "SELECT 21") == "OK"; }));
      ASSERT_TRUE(run_until([&] { return say(i, "EXISTS k") == "0"; }));
    }
  }
  const model::ShardRecord& shard(std::size_t machine) {
    const router::ShardMap& map = machines_[machine]->node->router()->map();
    return map.shards(map.database(21)->id).front();
  }
  std::size_t primary() { return shard(0).primary_config->primary.value() - 1; }
  void isolate(std::size_t machine) {
    for (std::size_t other = 1; other < 3; ++other) {
      fabric_.partition(machines_[machine]->name, machines_[(machine + other) % 3]->name);
    }
  }
};

TEST_F(ReplyGuarantees, WaitCountsTheShardsThatTheConnectionWrote) {
  EXPECT_THAT(pipeline(0, {"SET a 1", "WAIT 1 0"}), ElementsAre("OK", "1"));
  create_and_select(R"("replicas":1,"shards":1)");
  EXPECT_THAT(pipeline(0, {"GET k", "WAIT 1 0"}), ElementsAre("", "1"));
  EXPECT_THAT(pipeline(0, {"SET k 1", "SELECT 0", "SET a 1", "WAIT 1 0"}),
              ElementsAre("OK", "OK", "OK", "0"));
  EXPECT_THAT(pipeline(1, {"EVAL \"return redis.call('INCR', 'k')\" 0", "WAIT 1 0"}),
              ElementsAre("2", "0"));
  EXPECT_THAT(pipeline(2, {"SELECT 0", "SET a 1", "WAIT 1 0"}), ElementsAre("OK", "OK", "1"));
}

TEST_F(ReplyGuarantees, WaitWaitsForMoreThanAMajority) {
  create_and_select(R"("replicas":3,"shards":2)");
  for (std::size_t client = 0; client < 3; ++client) {
    EXPECT_THAT(pipeline(client, {"WAIT 2 0", "MSET a 1 b 1", "WAIT 2 1000", "SELECT 0", "SET a 1",
                                  "WAIT 9 0"}),
                ElementsAre("2", "OK", "2", "OK", "OK", "2"));
  }
  scheduler_.run_until(scheduler_.now() + Duration::seconds(30));  // the shards are quiesced
  EXPECT_EQ(say(0, "WAIT 2 1000"), "2");
}

TEST_F(ReplyGuarantees, WaitDoesNotCountAFollowerThatLacksTheWrite) {
  const std::size_t client = (*leader() + 1) % 3;
  isolate((*leader() + 2) % 3);
  ASSERT_EQ(say(client, "SET a 1"), "OK");
  const base::Instant began = scheduler_.now();
  EXPECT_EQ(say(client, "WAIT 1 300"), "1");
  EXPECT_LT(scheduler_.now() - began, Duration::milliseconds(300));
  EXPECT_EQ(say(client, "WAIT 2 300"), "1");
  EXPECT_GE(scheduler_.now() - began, Duration::milliseconds(300));
}

TEST_F(ReplyGuarantees, WaitWaitsForAsynchronousBackups) {
  create_and_select(
      R"("replication":"primary-backup","mode":"performance","replicas":3,"shards":1)");
  for (std::size_t client = 0; client < 3; ++client) {
    EXPECT_THAT(pipeline(client, {"SET k 1", "WAIT 2 1000", "WAIT 9 0", "GET k"}),
                ElementsAre("OK", "2", "2", "1"));
  }
}

TEST_F(ReplyGuarantees, WaitDoesNotCountBackupsThatLackTheWrite) {
  create_and_select(R"("replication":"primary-backup","mode":"performance","shards":1)");
  const std::size_t first = primary();
  ASSERT_THAT(pipeline(first, {"SET k kept", "WAIT 1 200"}), ElementsAre("OK", "1"));
  isolate(first);
  const base::Instant began = scheduler_.now();
  EXPECT_THAT(pipeline(first, {"SET k lost", "WAIT 1 200"}), ElementsAre("OK", "0"));
  EXPECT_GE((scheduler_.now() - began).as_milliseconds(), 200);

  // After the failover the replicas agree again, but none of them has the write.
  ASSERT_TRUE(run_until([&] { return say((first + 1) % 3, "GET k") == "kept"; }));
  fabric_.heal_all();
  scheduler_.run_until(scheduler_.now() + Duration::seconds(10));
  EXPECT_EQ(say(first, "WAIT 1 200"), "0");
  EXPECT_THAT(pipeline(first, {"SET k new", "WAIT 1 1000"}), ElementsAre("OK", "1"));
}

TEST_F(ReplyGuarantees, AChainOfOneDoesNotClaimAllReplicas) {
  create_and_select(R"("replication":"chain","replicas":2,"shards":1)");
  const std::size_t head = primary();
  EXPECT_THAT(pipeline(head, {"SET k 1", "OSTRAKA.LAST", "WAIT 1 100"}),
              ElementsAre("OK", HasSubstr("quorum all"), "1"));
  machines_[shard(head).primary_config->tail().value() - 1]->crash();
  ASSERT_TRUE(run_until([&] { return shard(head).primary_config->backups.empty(); }));
  ASSERT_TRUE(run_until([&] { return say(head, "SET k 2") == "OK"; }));
  EXPECT_THAT(pipeline(head, {"OSTRAKA.LAST", "WAIT 1 100"}),
              ElementsAre(HasSubstr("quorum primary"), "0"));
}

TEST_F(ReplyGuarantees, LastKeepsNoFieldOfAnEarlierCommand) {
  create_and_select(R"("replication":"leaderless")");
  ASSERT_EQ(say(0, "SET k 1"), "OK");
  ASSERT_THAT(say(0, "OSTRAKA.LAST"), HasSubstr("copies"));
  ASSERT_EQ(say(0, "SELECT 0"), "OK");
  ASSERT_EQ(say(0, "SET k 1"), "OK");
  EXPECT_THAT(say(0, "OSTRAKA.LAST"), Not(HasSubstr("copies")));
}

// The first phase of this transaction gets no answer, so it is certainly not committed.
TEST_F(ReplyGuarantees, NoQuorumNeverSaysThatTheCommandMayBeDone) {
  const Lines transaction{"MULTI", "SET a 1", "SELECT 0", "SET h 1", "SELECT 17", "EXEC"};
  ASSERT_EQ(pipeline(0, transaction).back(), "OK OK OK OK");
  isolate(0);
  const std::string reply = pipeline(0, transaction).back();
  EXPECT_THAT(reply, StartsWith("-NOQUORUM"));
  EXPECT_THAT(reply, Not(HasSubstr("may or may not")));
}

using UnknownDatabase = RedisWorldTest;

TEST_F(UnknownDatabase, IsRefusedForGoodEvenIfAWriteIsInFlightAtTheFirstQuestion) {
  scheduler_.run_until(scheduler_.now() + Duration::seconds(1));
  const std::size_t leading = leader().value();
  const std::size_t writer = connect(leading);
  fabric_.slow(machines_[leading]->name, machines_[(leading + 1) % 3]->name,
               Duration::milliseconds(50));
  fabric_.slow(machines_[leading]->name, machines_[(leading + 2) % 3]->name,
               Duration::milliseconds(50));
  send(writer, {"SET k v"});
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(10));
  EXPECT_EQ(say(leading, "SELECT 99"), "-ERR DB index is out of range");
}

}  // namespace
}  // namespace ostraka::node::testing
