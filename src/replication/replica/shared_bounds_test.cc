// Tests of the limits that a replica shares with the other shards of its node.
#include "base/budget.h"
#include "replication/replica/log/log_cache.h"
#include "replication/replica/testing/driver_world_test.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>

namespace ostraka::replica::testing {
namespace {

TEST(SharedBounds, CommandsAreRefusedWhileOtherShardsLeaveNoRoom) {
  DriverWorld world;
  world.lead();
  world.register_session();
  base::BudgetShare others(&world.proposals);
  others.hold(world.proposals.limit() - 4096);
  const base::Status taken = world.submit(1, set_command("k", std::string(3000, 'v')));
  ASSERT_TRUE(taken.has_value()) << taken.error().to_string();
  const base::Status busy = world.submit(2, set_command("k", std::string(3000, 'v')));
  ASSERT_FALSE(busy.has_value());
  EXPECT_EQ(busy.error().code, base::ErrorCode::busy);
  // Applied commands return their budget.
  EXPECT_GT(world.proposals.used(), world.proposals.limit() - 4096);
  world.run();
  world.log.complete(1);
  world.run();
  EXPECT_EQ(world.proposals.used(), world.proposals.limit() - 4096);
  EXPECT_TRUE(world.submit(2, set_command("k", std::string(3000, 'v'))).has_value());
}

TEST(SharedBounds, AWriteLimitDelaysCommandsInsteadOfRefusingThem) {
  DriverWorld world;
  world.lead();
  world.register_session();
  world.throttle.set_limit(100'000);
  const auto write = [&world](std::uint64_t serial, std::size_t bytes) {
    const model::LogIndex before = world.last;
    EXPECT_TRUE(world.submit(serial, set_command("k", std::string(bytes, 'v'))).has_value());
    int waited_ms = 0;
    for (world.run(base::Duration()); world.last == before && waited_ms < 1000; ++waited_ms) {
      world.run(base::Duration::milliseconds(1));
    }
    world.log.complete(1);
    world.run(base::Duration::milliseconds(1));
    return waited_ms;
  };
  EXPECT_LE(write(1, 10'000), 1);
  EXPECT_NEAR(write(2, 100'000), 100, 3);
  EXPECT_NEAR(write(3, 100'000), 250, 3);  // the longest delay
  world.throttle.set_limit(0);
  EXPECT_LE(write(4, 10), 1);
}

TEST(SharedBounds, TheLogCacheGivesWayToOtherShardsButForWhatIsPinned) {
  base::Budget budget(16'000);
  base::BudgetShare others(&budget);
  LogCache cache(1U << 20, &budget);
  const auto put = [&](std::uint64_t index) {
    port::LogEntry made;
    made.meta.index = model::LogIndex(index);
    made.payload = base::Buffer::take(std::string(872, 'x'));  // 1,000 bytes with the overhead
    cache.put(std::move(made));
  };
  for (std::uint64_t i = 1; i <= 20; ++i) {
    cache.pin_from(model::LogIndex(i));
    put(i);
  }
  EXPECT_EQ(cache.bytes(), 14'000U);
  others.hold(10'000);
  cache.trim(model::LogIndex(100), 1U << 20);
  EXPECT_EQ(cache.bytes(), 5'000U);
  EXPECT_EQ(budget.used(), 15'000U);
  cache.pin_from(model::LogIndex(18));
  others.hold(16'000);
  cache.trim(model::LogIndex(100), 1U << 20);
  EXPECT_EQ(cache.bytes(), 3'000U);
  cache.release();
  EXPECT_EQ(budget.used(), 16'000U);
}

}  // namespace
}  // namespace ostraka::replica::testing
