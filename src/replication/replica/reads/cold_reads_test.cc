// Reads and apply while the data is not in memory.
#include "replication/replica/testing/driver_world_test.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::replica::testing {
namespace {

std::string append_command(base::ByteView key, base::ByteView value) {
  codec::CommandBuilder builder;
  builder.add({.code = codec::OpCode::append,
               .keyspace = model::KeyspaceId(1),
               .key = key,
               .value = value});
  return builder.take();
}

class ColdReads : public ::testing::Test {
 protected:
  ColdReads() {
    world_.lead();
    world_.register_session();
    world_.protocol->lease = true;
    commit(1, set_command("hot", "h"));
    world_.run();
    blocked_before_ = engine().stats().cache.blocking_reads;
  }
  void TearDown() override {
    if (world_.replica != nullptr) {
      EXPECT_EQ(engine().stats().cache.blocking_reads, blocked_before_);
    }
  }

  port::Engine& engine() { return world_.replica->state_machine().engine(); }
  void commit(std::uint64_t serial, const std::string& command) {
    ASSERT_TRUE(world_.submit(serial, command).has_value());
    world_.run();
    world_.log.complete(1);
  }
  void start(TestRead& read, base::ByteView key) {
    read.command = base::Buffer::take(get_command(key));
    world_.replica->read(read);
  }
  void run_until_apply_waits() {
    for (int i = 0; i < 20 && world_.replica->counters().cold_applies == 0; ++i) {
      world_.turn();
    }
    ASSERT_EQ(world_.replica->counters().cold_applies, 1U);
  }

  DriverWorld world_{{}, nullptr, {.keys_max = 100}};
  std::uint64_t blocked_before_ = 0;
};

TEST_F(ColdReads, ACachedKeyDoesNotWaitBehindAColdKey) {
  TestRead cold;
  TestRead hot;
  start(cold, "cold");
  start(hot, "hot");
  EXPECT_FALSE(cold.done);
  EXPECT_TRUE(hot.done);
  world_.run();
  EXPECT_TRUE(cold.done && !cold.error.has_value());
  EXPECT_EQ(world_.replica->counters().cold_reads, 1U);
}

TEST_F(ColdReads, ACancelledReadIsNotCompletedAndTheOthersAre) {
  TestRead reads[3];
  start(reads[0], "a");
  start(reads[1], "b");
  start(reads[2], "c");
  world_.replica->cancel_read(reads[0]);
  world_.run();
  EXPECT_FALSE(reads[0].done);
  EXPECT_TRUE(reads[1].done);
  EXPECT_TRUE(reads[2].done);
}

TEST_F(ColdReads, AStopFailsAWaitingRead) {
  TestRead read;
  start(read, "cold");
  world_.replica->stop();
  EXPECT_EQ(read.error.value_or(base::Error{}).code, base::ErrorCode::shutting_down);
  world_.run();
}

TEST_F(ColdReads, AReadMayOutliveItsReplica) {
  TestRead read;
  start(read, "cold");
  world_.replica.reset();
  world_.run();
  EXPECT_FALSE(read.done);
}

TEST_F(ColdReads, AFetchedReadWaitsWhileTheStateIsReplaced) {
  TestRead read;
  start(read, "cold");
  world_.replica->pause_apply();
  world_.run();
  EXPECT_FALSE(read.done);
  world_.replica->cancel_read(read);
}

TEST_F(ColdReads, ApplyWaitsForItsDataAndKeepsTheOrder) {
  commit(2, append_command("cold", "a"));
  run_until_apply_waits();
  TestRead read;
  start(read, "cold");
  EXPECT_FALSE(read.done);
  commit(3, append_command("cold", "b"));
  world_.run();
  EXPECT_EQ(world_.replica->applied(), world_.last);
  EXPECT_TRUE(read.value.ends_with("a"));
}

TEST_F(ColdReads, APauseDropsTheBatchThatWaits) {
  commit(2, append_command("cold", "a"));
  run_until_apply_waits();
  world_.replica->pause_apply();
  world_.run();
  EXPECT_LT(world_.replica->applied(), world_.last);
}

}  // namespace
}  // namespace ostraka::replica::testing
