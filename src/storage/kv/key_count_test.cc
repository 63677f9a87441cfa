// Tests of the background key counter and the count operation.
#include "storage/kv/key_count.h"

#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::kv {
namespace {

using namespace testing;

class KeyCountTest : public ::testing::Test {
 protected:
  void fill(int keys, model::KeyspaceId keyspace = kSpace) {
    for (int i = 0; i < keys; ++i) {
      Operation set = op(OpCode::set, "", "v");
      const std::string key = "key:" + std::to_string(i);
      set.key = key;
      set.keyspace = keyspace;
      replica.run(set);
    }
  }
  void run(base::Duration duration) { scheduler.run_until(scheduler.now() + duration); }

  World world;
  Replica replica{world, model::ShardId(1)};
  sim_ports::SimScheduler scheduler;
  sim_ports::SimClock clock;
  sim_ports::SimExecutor executor{scheduler, clock, 1};
  StateMachine* machine = &replica.machine();
  KeyCounter counter{executor, {{.keyspace = kSpace}, {.keyspace = model::KeyspaceId(2)}}, [this] {
                       return machine;
                     }};
};

TEST_F(KeyCountTest, SmallKeyspacesAreCountedWhenAsked) {
  EXPECT_EQ(counter.counts()[0].keys, 0U);
  fill(10);
  fill(3, model::KeyspaceId(2));
  Operation expiring = op(OpCode::set, "key:0", "v");
  expiring.expiry_ms = replica.now_ms + 5000;
  replica.run(expiring);
  const std::vector<KeyCount> counts = counter.counts();
  EXPECT_EQ(counts[0].keys, 10U);
  EXPECT_EQ(counts[0].expiring, 1U);
  EXPECT_EQ(counts[0].mean_remaining_ms(), 5000U);
  EXPECT_EQ(counts[1].keys, 3U);
  EXPECT_EQ(counts[1].mean_remaining_ms(), 0U);
  replica.advance_time(6000);
  EXPECT_EQ(counter.counts()[0].keys, 9U);
}

TEST_F(KeyCountTest, PartsOfAKeyspaceAreCountedSeparately) {
  fill(30);
  KeyCounter parts(executor,
                   {{.keyspace = kSpace, .lower = "key:1", .upper = "key:2"},
                    {.keyspace = kSpace, .lower = "key:8"}},
                   [this] { return machine; });
  EXPECT_EQ(parts.counts()[0].keys, 11U);
  EXPECT_EQ(parts.counts()[1].keys, 2U);
}

TEST_F(KeyCountTest, AKeyspaceThatHasJustGrownIsNotShownAsSmall) {
  fill(4);
  run(base::Duration::seconds(1));
  fill(3000);
  EXPECT_GE(counter.counts()[0].keys, 1000U);
}

TEST_F(KeyCountTest, LargeOnesAreCountedInTheBackground) {
  fill(3000);
  fill(1, model::KeyspaceId(2));
  run(base::Duration::milliseconds(50));
  const std::uint64_t partly = counter.counts()[0].keys;
  EXPECT_GT(partly, 0U);
  EXPECT_LT(partly, 3000U);
  run(base::Duration::seconds(1));
  EXPECT_EQ(counter.counts()[0].keys, 3000U);
  EXPECT_EQ(counter.counts()[1].keys, 1U);
  replica.run(op(OpCode::set, "one more", "v"));
  EXPECT_EQ(counter.counts()[0].keys, 3000U);  // the previous count
  run(base::Duration::seconds(10));
  EXPECT_EQ(counter.counts()[0].keys, 3001U);
}

TEST_F(KeyCountTest, WithoutAStateTheLastCountStands) {
  fill(3000);
  run(base::Duration::seconds(1));
  machine = nullptr;
  run(base::Duration::seconds(10));
  EXPECT_EQ(counter.counts()[0].keys, 3000U);
}

// A DBSIZE step passes a limit; a transaction does not.
TEST_F(KeyCountTest, AStepIsBoundedInKeysAndBytes) {
  fill(20);
  Operation step = op(OpCode::count);
  step.number = 15;
  EXPECT_EQ(replica.read(step), "[\"key:5\", 15]");
  step.key = "key:5";
  EXPECT_EQ(replica.read(step), "5");
  const std::string large(std::size_t{600} << 10, 'x');
  replica.run({op(OpCode::flush_keyspace), op(OpCode::set, "a", large), op(OpCode::set, "b", large),
               op(OpCode::set, "c", large)});
  step.key = {};
  EXPECT_EQ(replica.read(step), "[\"c\", 2]");
  EXPECT_EQ(replica.read(op(OpCode::count)), "3");
}

}  // namespace
}  // namespace ostraka::kv
