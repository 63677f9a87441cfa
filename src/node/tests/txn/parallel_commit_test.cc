// Tests parallel commit while one participant does not answer.
#include "codec/txn/transaction.h"
#include "node/tests/fixtures/redis_world_test.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>

namespace ostraka::node::testing {
namespace {

class ParallelCommitTest : public RedisWorldTest {
 protected:
  // A key in the machine's only shard of database 18; empty while it has no such shard.
  std::string key_at(std::size_t machine) {
    const auto database = machines_[machine]->node->router()->database(18);
    for (const model::ShardId shard : pieces(machine)) {
      const auto& bounds = machines_[machine]->node->store()->find(shard)->state_machine().bounds();
      if (database.has_value() && bounds.has_value() && bounds->keyspace == database->keyspace) {
        return bounds->lower + "!";
      }
    }
    return {};
  }
};

TEST_F(ParallelCommitTest, OneRefusalFreesWhatIsPreparedThoughAnotherShardIsSilent) {
  create(R"("name":"lone","database":18,"partition":"range","split_at":["b","c"],"replicas":1)");
  ASSERT_TRUE(
      run_until([this] { return !key_at(0).empty() && !key_at(1).empty() && !key_at(2).empty(); }));
  const std::string free = key_at(0);
  const std::string taken = key_at(1);
  const std::string silent = key_at(2);
  ASSERT_EQ(say(0, "SELECT 18"), "OK");
  ASSERT_EQ(say(1, "SELECT 18"), "OK");
  ASSERT_EQ(say(0, fmt::format("EXISTS {} {} {}", free, taken, silent)), "0");
  ASSERT_EQ(say(0, fmt::format("SET {} old", taken)), "OK");

  fabric_.partition("n1", "n3");
  send(0, {fmt::format("MSETNX {} new {} new {} new", free, taken, silent)});
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(50));
  const base::Instant requested_at = scheduler_.now();
  EXPECT_EQ(say(1, fmt::format("GET {}", free)), "");
  EXPECT_LT((scheduler_.now() - requested_at).as_milliseconds(), codec::kLockLeaseMs / 2);

  fabric_.heal_all();
  EXPECT_EQ(answers(0, 1).front(), "0");
  EXPECT_EQ(say(0, fmt::format("EXISTS {} {} {}", free, taken, silent)), "1");
}

}  // namespace
}  // namespace ostraka::node::testing
