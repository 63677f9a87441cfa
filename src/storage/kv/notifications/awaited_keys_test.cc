// Tests that a waiter is notified of every kind of write to its key, and of no other key.
#include "codec/types/collection.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using Keys = std::vector<std::uint64_t>;

std::string item(base::ByteView value) {
  std::string list;
  codec::append_item(list, value);
  return list;
}

class Awaited : public ::testing::Test {
 protected:
  // The notifications since the last call.
  Keys told() { return std::exchange(replica_.told.awaited, {}); }
  std::string push(base::ByteView key) {
    return replica_.run(op(OpCode::list_push, key, item("x")));
  }
  std::uint64_t await(base::ByteView key) { return replica_.machine().await(kSpace, key); }

  World world_;
  Replica replica_{world_, model::ShardId(1)};
};

TEST_F(Awaited, EveryWriteOfTheKeyIsReportedAndNoOther) {
  push("k");
  EXPECT_EQ(told(), Keys());
  const std::uint64_t number = await("k");
  push("other");
  EXPECT_EQ(told(), Keys());
  push("k");
  EXPECT_EQ(told(), Keys{number});
  Operation rename = op(OpCode::rename, "other");
  rename.key2 = "k";
  replica_.run(rename);
  EXPECT_EQ(told(), Keys{number});
  push("from");
  Operation copy = op(OpCode::copy, "from");
  copy.keyspace2 = kSpace;
  copy.key2 = "k";
  copy.flags = codec::kCopyReplace;
  replica_.run(copy);
  EXPECT_EQ(told(), Keys{number});
  replica_.machine().forget(number);
  push("k");
  EXPECT_EQ(told(), Keys());
}

TEST_F(Awaited, AKeyIsAwaitedOnAfterItsKeyspaceWasEmptied) {
  const std::uint64_t number = await("k");
  replica_.run(op(OpCode::flush_keyspace));
  EXPECT_EQ(told(), Keys{number}) << "it may have been a stream that a group waits for";
  push("k");
  EXPECT_EQ(told(), Keys{number});
}

TEST_F(Awaited, ManyFlushesOfOneCommandAreReportedOnce) {
  const std::uint64_t number = await("k");
  const Operation flush = op(OpCode::flush_keyspace);
  replica_.run({flush, flush, flush});
  EXPECT_EQ(told(), Keys{number});
}

TEST_F(Awaited, AKeyIsAwaitedInItsKeyspaceWhoseKeysWereSwapped) {
  const std::uint64_t number = await("k");
  Operation swap = op(OpCode::swap_keyspaces);
  swap.keyspace2 = model::KeyspaceId(2);
  replica_.run(swap);
  EXPECT_EQ(told(), Keys{number});  // the key may have a different value now
  push("k");
  EXPECT_EQ(told(), Keys{number});
}

TEST_F(Awaited, TwoWaitForOneKeyUntilBothHaveGone) {
  const std::uint64_t number = await("k");
  EXPECT_EQ(await("k"), number);
  replica_.machine().forget(number);
  push("k");
  EXPECT_EQ(told(), Keys{number});
  replica_.machine().forget(number);
  push("k");
  EXPECT_EQ(told(), Keys());
}

}  // namespace
}  // namespace ostraka::kv::testing
