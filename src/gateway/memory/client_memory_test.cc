// The client memory budget: reservations, their order, and eviction.
#include "gateway/memory/client_memory.h"

#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"

#include <gtest/gtest.h>

#include <optional>

namespace ostraka::gateway {
namespace {

using base::Duration;

constexpr std::size_t kMega = std::size_t{1} << 20;

class Holder final : public MemoryConsumer {
 public:
  Holder(port::Executor& executor, ClientMemory& memory)
      : executor_(executor), share(std::in_place, memory, *this) {
    touch();
  }
  void touch() { progress_ = executor_.now(); }
  base::Instant last_progress() override { return progress_; }
  void on_memory_reserved() override { ++served; }
  void evict_for_memory() override {
    was_disconnected = true;
    share.reset();
  }

 private:
  port::Executor& executor_;
  base::Instant progress_;

 public:
  std::optional<MemoryShare> share;
  int served = 0;
  bool was_disconnected = false;
};

class ClientMemoryTest : public ::testing::Test {
 protected:
  void run(Duration duration) { scheduler.run_until(scheduler.now() + duration); }

  sim_ports::SimScheduler scheduler;
  sim_ports::SimClock clock;
  sim_ports::SimExecutor executor{scheduler, clock, 1};
  ClientMemory memory{executor, 10 * kMega};
  Holder a{executor, memory};
  Holder b{executor, memory};
  Holder c{executor, memory};
};

TEST_F(ClientMemoryTest, SmallThingsAreNotCounted) {
  a.share->hold(MemoryShare::kUncountedBytes);
  EXPECT_EQ(memory.status().used_bytes, 0U);
  b.share->hold(20 * kMega);  // a connection that is alone may exceed the budget
  EXPECT_TRUE(memory.is_full());
  EXPECT_TRUE(a.share->reserve(MemoryShare::kUncountedBytes));
  EXPECT_FALSE(b.was_disconnected);
}

TEST_F(ClientMemoryTest, WhoAsksForMoreThanThereIsWaitsForItsTurn) {
  EXPECT_TRUE(a.share->reserve(8 * kMega));
  EXPECT_TRUE(a.share->reserve(8 * kMega));
  EXPECT_FALSE(b.share->reserve(4 * kMega));
  EXPECT_FALSE(c.share->reserve(1 * kMega));  // would fit, but b asked first
  EXPECT_EQ(memory.status().waiting, 2U);
  a.share->hold(0);
  EXPECT_EQ(b.served, 0);  // granted in a separate turn
  run(Duration::milliseconds(1));
  EXPECT_EQ(b.served, 1);
  EXPECT_EQ(c.served, 1);
  EXPECT_EQ(memory.status().used_bytes, 5 * kMega);
  EXPECT_EQ(memory.status().waiting, 0U);
  EXPECT_EQ(memory.status().evicted, 0U);
}

TEST_F(ClientMemoryTest, AnIdleClientIsEvictedWhileOthersWait) {
  a.share->hold(5 * kMega);
  b.share->hold(5 * kMega);
  run(Duration::seconds(10));
  EXPECT_FALSE(a.was_disconnected);  // nobody waits
  EXPECT_FALSE(c.share->reserve(2 * kMega));
  b.touch();
  run(Duration::seconds(1));
  EXPECT_TRUE(a.was_disconnected);
  EXPECT_FALSE(b.was_disconnected);
  EXPECT_EQ(c.served, 1);
}

TEST_F(ClientMemoryTest, WhoProgressesIsLeftAlone) {
  a.share->hold(9 * kMega);
  EXPECT_FALSE(c.share->reserve(2 * kMega));
  for (int i = 0; i < 20; ++i) {
    a.touch();
    run(Duration::seconds(1));
  }
  EXPECT_FALSE(a.was_disconnected);
  EXPECT_EQ(c.served, 0);
}

TEST_F(ClientMemoryTest, WhatIsHeldAlreadyTakesTheRoomOfTheLongestIdle) {
  a.share->hold(4 * kMega);
  run(Duration::milliseconds(1));
  b.share->hold(4 * kMega);
  b.touch();
  run(Duration::milliseconds(1));
  c.touch();
  c.share->hold(4 * kMega);
  EXPECT_TRUE(a.was_disconnected);
  EXPECT_FALSE(b.was_disconnected);
  EXPECT_EQ(memory.status().used_bytes, 8 * kMega);
  EXPECT_EQ(memory.status().evicted, 1U);
}

TEST_F(ClientMemoryTest, OneClientIsEvictedWhenAllWaitForMemory) {
  EXPECT_TRUE(a.share->reserve(5 * kMega));
  EXPECT_TRUE(b.share->reserve(5 * kMega));
  EXPECT_FALSE(a.share->reserve(6 * kMega));
  EXPECT_FALSE(b.share->reserve(6 * kMega));
  run(Duration::seconds(1));
  EXPECT_NE(a.was_disconnected, b.was_disconnected);
  EXPECT_EQ(a.served + b.served, 1);
}

TEST_F(ClientMemoryTest, AShareThatEndsGivesEverythingBack) {
  EXPECT_TRUE(a.share->reserve(9 * kMega));
  EXPECT_FALSE(b.share->reserve(5 * kMega));
  EXPECT_FALSE(c.share->reserve(5 * kMega));
  b.share.reset();
  a.share.reset();
  run(Duration::milliseconds(1));
  EXPECT_EQ(c.served, 1);
  EXPECT_EQ(memory.status().used_bytes, 5 * kMega);
}

}  // namespace
}  // namespace ostraka::gateway
