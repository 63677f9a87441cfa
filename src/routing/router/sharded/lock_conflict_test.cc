// Tests pipelines in which a command meets a transaction's lock: the command is retried, dependent
// commands follow it, and none fails.
#include "codec/txn/transaction.h"
#include "routing/router/cluster_world_test.h"
#include "routing/router/sharded/command_route.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::router::testing {
namespace {

class LockConflictTest : public ClusterRouterTest {
 protected:
  static std::string locked() {
    std::string results;
    codec::ResultWriter out(results);
    codec::write_lock_conflict({.refusals = 1, .key = "a"}, out);
    return results;
  }
  // Another key of the second shard with the same KeyBits bit as `key`.
  std::string twin_of(const std::string& key) {
    RouteFinder finder;
    const KeyBits bit = finder.find(router_->map(), set(key))->keys;
    for (int i = 0;; ++i) {
      std::string twin = "z" + std::to_string(i);
      if (finder.find(router_->map(), set(twin))->keys == bit) {
        return twin;
      }
    }
  }
};

TEST_F(LockConflictTest, AReadOfAnotherKeyIsNotDoneAgain) {
  const std::string twin = twin_of("a");
  shards_[3].answer_reads = false;
  Session& session = open();
  const TestCall& first = submit(session, set("a"));
  const TestCall& read = submit(session, get(twin), true);
  submit(session, set(twin));
  register_at(2);
  answer(2, 1, locked());
  ASSERT_EQ(shards_[3].reads.size(), 1U);
  shards_[3].reads.front()->complete(base::ByteView(text("old")));
  register_at(3);
  answer(3, 1, nil());
  run(Duration::milliseconds(5));
  answer(2, 2, nil());
  EXPECT_EQ(read.text, text("old"));
  EXPECT_EQ(first.text, nil());
}

TEST_F(LockConflictTest, ACommandThatWaitsForARefusedWriteRunsAfterIt) {
  const std::string both =
      command_of({{.code = codec::OpCode::element_all, .keyspace = kRange, .key = "a"},
                  {.code = codec::OpCode::get, .keyspace = kRange, .key = "b"}});
  Session& session = open();
  submit(session, set("a"));
  const TestCall& read = submit(session, both, true);
  submit(session, set("b"));
  register_at(2);
  answer(2, 1, locked());
  run(Duration::milliseconds(5));
  EXPECT_EQ(given(2), (std::vector{set("a"), set("a")}));
  answer(2, 2, nil());
  run();
  EXPECT_EQ(read.text, "read");
  EXPECT_EQ(given(2).back(), set("b"));
}

TEST_F(LockConflictTest, AWriteWaitsForAReadThatWasRefused) {
  shards_[2].answer_reads = false;
  Session& session = open();
  const TestCall& read = submit(session, get("a"), true);
  submit(session, set("a"));
  shards_[2].reads.back()->complete(base::ByteView(locked()));
  run(Duration::milliseconds(5));
  EXPECT_TRUE(shards_[2].registered.empty());
  ASSERT_EQ(shards_[2].reads.size(), 2U);
  shards_[2].reads.back()->complete(base::ByteView(text("before")));
  register_at(2);
  EXPECT_EQ(read.text, text("before"));
  EXPECT_EQ(given(2), std::vector{set("a")});
}

// A backup locks the shard. An etcd keyspace has no key locks, for which a transaction would ask.
TEST_F(LockConflictTest, AnEtcdCommandIsResentUntilTheLockEnds) {
  model::Directory directory = map_of({{.shard = 2, .lower = ""}})->directory();
  directory.keyspaces.front().api = model::KeyspaceApi::etcd;
  router_->set_map(std::make_shared<ShardMap>(std::move(directory)));
  const TestCall& write =
      submit(open(), command_of({{.code = codec::OpCode::etcd_write, .keyspace = kRange}}));
  register_at(2);
  for (std::uint64_t serial = 1; serial <= 10; ++serial) {
    answer(2, serial, locked());
    run(Duration::milliseconds(20));
  }
  ASSERT_EQ(given(2).size(), 11U);
  answer(2, 11, nil());
  EXPECT_EQ(write.text, nil());
}

TEST_F(LockConflictTest, AScriptOfAnotherShardDoesNotOvertake) {
  Session& session = open();
  const TestCall& first = submit(session, set("a"));
  submit(session,
         command_of({{.code = codec::OpCode::run_script, .keyspace = kRange, .key = "z"}}));
  register_at(2);
  register_at(3);
  answer(2, 1, locked());
  answer(3, 1, nil());
  run(Duration::milliseconds(5));
  answer(2, 2, nil());
  EXPECT_EQ(first.text, nil());
}

}  // namespace
}  // namespace ostraka::router::testing
