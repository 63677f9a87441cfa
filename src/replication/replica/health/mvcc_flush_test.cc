// Tests FLUSHDB on a full disk, in a shard that retains old versions (MVCC).
#include "codec/txn/transaction.h"
#include "replication/replica/testing/driver_world_test.h"

#include <gtest/gtest.h>

namespace ostraka::replica::testing {
namespace {

TEST(DriverFullDisk, NoFlushBeginsThatWouldHaveToKeepItsKeys) {
  DriverWorld world;
  world.lead();
  world.register_session();
  const auto submit = [&world](std::uint64_t serial, const codec::Operation& operation) {
    return world.submit(serial, codec::command_of({&operation, 1})).has_value();
  };
  world.replica->set_space(Space::low);
  EXPECT_TRUE(submit(1, {.code = codec::OpCode::shard_lock}));
  EXPECT_TRUE(submit(2, {.code = codec::OpCode::retain_history, .number = 60'000}));
  world.run();
  world.log.complete(1);
  world.run();
  EXPECT_FALSE(submit(3, {.code = codec::OpCode::shard_lock}));
  EXPECT_TRUE(submit(3, {.code = codec::OpCode::shard_lock, .flags = codec::kShardLockEnds}));
}

}  // namespace
}  // namespace ostraka::replica::testing
