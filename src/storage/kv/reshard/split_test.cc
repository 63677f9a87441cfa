// Tests of shard splits: the child's initial state, and that a crash at any step loses nothing from
// either shard.
#include "codec/log/configuration.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv::testing {
namespace {

constexpr model::KeyspaceId kCut = model::kPartitionedFirst;
constexpr model::ShardId kParent{2};
constexpr model::ShardId kChild{3};

Operation at(OpCode code, base::ByteView key = {}, base::ByteView value = {}) {
  return {.code = code, .keyspace = kCut, .key = key, .value = value};
}

Operation all(base::ByteView from = {}) {
  Operation scan = at(OpCode::scan, from);
  scan.number = 100;
  scan.flags = codec::kScanWithValues;
  return scan;
}

// Writes reach the engine only on request.
std::unique_ptr<Replica> open(World& world, model::ShardId shard) {
  return std::make_unique<Replica>(
      world, shard, SessionLimits(),
      StateMachineOptions{.learns_bounds = true, .write_behind_bytes = 1U << 20});
}

model::ShardBounds between(const std::string& lower, const std::string& upper,
                           std::uint64_t epoch) {
  return {.keyspace = kCut,
          .partition = model::Partition::range,
          .lower = lower,
          .upper = upper,
          .epoch = model::Epoch(epoch)};
}

class Split : public ::testing::Test {
 protected:
  Split() {
    parent->define(between("", "", 1));
    parent->run({at(OpCode::set, "a", "1"), at(OpCode::set, "z", "1")});
  }
  void write_out(Replica& replica) { ASSERT_TRUE(replica.machine().write_out().has_value()); }
  std::vector<model::ShardId> stored() { return shards_in(world.engine()).value(); }

  World world;
  std::unique_ptr<Replica> parent = open(world, kParent);
};

TEST_F(Split, TheUpperPartIsAShardOfItsOwnAsSoonAsTheEngineHasIt) {
  parent->register_session(9);
  parent->split(kChild, "m");
  const model::LogIndex index = parent->last();
  EXPECT_EQ(parent->told.splits, std::vector<model::ShardId>{kChild});
  EXPECT_EQ(parent->machine().bounds(), between("", "m", 2));
  EXPECT_EQ(parent->read(at(OpCode::get, "z")), "!wrong_shard");
  EXPECT_EQ(stored(), std::vector<model::ShardId>{kParent});
  write_out(*parent);
  EXPECT_EQ(stored(), (std::vector<model::ShardId>{kParent, kChild}));

  const auto child = open(world, kChild);
  EXPECT_EQ(child->machine().bounds(), between("m", "", 2));
  EXPECT_EQ(child->machine().applied(), index);
  EXPECT_EQ(child->machine().applied_term(), model::Term(1));
  EXPECT_EQ(child->machine().log_time(), parent->machine().log_time());
  EXPECT_EQ(child->read(all("m")), "[nil, [\"z\", \"1\"]]");
  // A client that watches a key sees its next write.
  const std::string version = child->read(at(OpCode::key_version, "z"));
  child->run(at(OpCode::set, "z", "2"));
  EXPECT_GT(std::stoi(child->read(at(OpCode::key_version, "z"))), std::stoi(version));
  EXPECT_EQ(child->run_in(9, 1, {command({at(OpCode::set, "z", "3")})}),
            std::vector<std::string>{"error session_expired"});
}

TEST_F(Split, TheMembersAreThoseOfTheFirst) {
  model::Configuration configuration;
  configuration.voters = {{model::NodeId(1), model::Incarnation(3), "a", "h:1"}};
  std::string payload;
  codec::encode_configuration(configuration, payload);
  const port::LogEntry entry{.meta = {.index = model::LogIndex(1),
                                      .term = model::Term(4),
                                      .kind = protocol::EntryKind::configuration},
                             .payload = base::Buffer::copy(payload)};
  World other;
  const auto fresh = open(other, kParent);
  ASSERT_TRUE(fresh->machine().apply({&entry, 1}, fresh->told).has_value());
  ASSERT_TRUE(fresh->machine().write_out().has_value());
  const auto again = open(other, kParent);
  again->define(between("", "", 1));
  again->split(kChild, "m");
  write_out(*again);
  const auto child = open(other, kChild);
  ASSERT_NE(child->machine().configuration(), nullptr);
  EXPECT_EQ(*child->machine().configuration(), configuration);
}

TEST_F(Split, ASuccessorHasAllOfItAtOnceAndNothingIsLeftOfTheFirst) {
  parent->register_session(9);
  write_out(*parent);
  parent->run(at(OpCode::set, "b", "2"));  // stays buffered
  const auto alone = std::make_shared<model::Configuration>();
  alone->voters = {{model::NodeId(1), model::Incarnation(3), "", ""}};
  ASSERT_TRUE(parent->machine().recover_as(kChild, alone).has_value());
  EXPECT_EQ(stored(), std::vector<model::ShardId>{kChild});
  const model::LogIndex index = parent->last();
  parent->stop();

  const auto child = open(world, kChild);
  EXPECT_EQ(child->machine().bounds(), between("", "", 2));
  EXPECT_EQ(child->machine().applied(), index);
  ASSERT_NE(child->machine().configuration(), nullptr);
  EXPECT_EQ(*child->machine().configuration(), *alone);
  EXPECT_EQ(child->read(all()), "[nil, [\"a\", \"1\", \"b\", \"2\", \"z\", \"1\"]]");
  // Deleting the remains of the old shard does not affect its successor.
  const auto rest = open(world, kParent);
  ASSERT_TRUE(rest->machine().erase().has_value());
  EXPECT_EQ(child->read(at(OpCode::get, "z")), "\"1\"");
}

// Two leaders may have proposed it.
TEST_F(Split, APositionThatIsNotInsideAnyMoreChangesNothing) {
  parent->split(kChild, "m");
  const model::ShardBounds bounds = between("", "m", 2);
  for (const std::string position : {"m", "x", ""}) {
    parent->split(model::ShardId(4), position);
    EXPECT_EQ(parent->machine().bounds(), bounds);
  }
  parent->split(kParent, "b");
  parent->split(model::kMetaShard, "b");
  EXPECT_EQ(parent->machine().bounds(), bounds);
  EXPECT_EQ(parent->told.splits, std::vector<model::ShardId>{kChild});
}

// The child's keys are still buffered when the parent flushes its own range.
TEST_F(Split, AFlushAfterTheSplitLeavesTheOtherPart) {
  parent->split(kChild, "m");
  parent->run(at(OpCode::flush_keyspace));
  write_out(*parent);
  EXPECT_EQ(parent->read(all()), "[\"m\", []]");
  EXPECT_EQ(open(world, kChild)->read(all("m")), "[nil, [\"z\", \"1\"]]");
}

TEST_F(Split, KeysOfTheNewShardExpireThoughNothingWasCopied) {
  for (const std::string key : {"p", "q", "r"}) {
    Operation set = at(OpCode::set, key, "1");
    set.expiry_ms = parent->now_ms + 10;
    parent->run(set);
  }
  parent->split(kChild, "m");
  write_out(*parent);
  auto child = open(world, kChild);
  const auto due = base::WallTime::from_milliseconds(parent->now_ms + 10);
  EXPECT_EQ(child->machine().expired_command(due, 10), "");
  // One key at a time, with a restart between.
  int calls = 1;
  while (child->machine().collect_garbage(1)) {
    child = open(world, kChild);
    ++calls;
  }
  EXPECT_EQ(calls, 4);
  child->now_ms = due.as_milliseconds();
  EXPECT_EQ(child->apply({}, {child->machine().expired_command(due, 10)}),
            std::vector<std::string>{"1 1 1"});
  parent->now_ms = due.as_milliseconds();
  EXPECT_EQ(parent->machine().expired_command(due, 10), "");
}

// After each step, the node crashes and restarts from its last checkpoint and its logs.
TEST(SplitCrash, NothingIsLostWhicheverStepWasTheLast) {
  constexpr int kSteps = 8;
  for (int last = 0; last < kSteps; ++last) {
    for (int checkpoint = -1; checkpoint <= last; ++checkpoint) {
      SCOPED_TRACE(std::to_string(checkpoint) + " " + std::to_string(last));
      World world;
      const auto parent = open(world, kParent);
      std::unique_ptr<Replica> child;
      const std::vector<std::function<void()>> steps = {
          [&] { parent->define(between("", "", 1)); },
          [&] { parent->run({at(OpCode::set, "a", "1"), at(OpCode::set, "y", "1")}); },
          [&] { parent->split(kChild, "m"); },
          [&] { parent->run(at(OpCode::set, "a", "2")); },
          [&] {
            ASSERT_TRUE(parent->machine().write_out().has_value());
            child = open(world, kChild);
          },
          [&] { child->run({at(OpCode::set, "y", "2"), at(OpCode::set, "z", "2")}); },
          [&] { static_cast<void>(child->machine().collect_garbage(1)); },
          [&] { parent->run(at(OpCode::flush_keyspace)); }};
      for (int step = 0; step <= last; ++step) {
        steps[static_cast<std::size_t>(step)]();
        if (step == checkpoint) {
          // Like the store, write out all applied state before the checkpoint.
          ASSERT_TRUE(parent->machine().write_out().has_value());
          ASSERT_TRUE(child == nullptr || child->machine().write_out().has_value());
          world.checkpoint();
        }
      }
      parent->stop();
      if (child != nullptr) {
        child->stop();
      }
      world.crash();
      parent->restart();
      ASSERT_TRUE(parent->machine().write_out().has_value());
      const std::vector<model::ShardId> stored = shards_in(world.engine()).value();
      ASSERT_EQ(stored.size(), last >= 2 ? 2U : 1U);
      if (last < 2) {
        EXPECT_EQ(parent->read(at(OpCode::get, "y")), last == 1 ? "\"1\"" : "nil");
        continue;
      }
      if (child != nullptr) {
        child->restart();
      } else {
        child = open(world, kChild);
      }
      EXPECT_EQ(parent->read(at(OpCode::get, "a")),
                last >= 7 ? "nil" : (last >= 3 ? "\"2\"" : "\"1\""));
      EXPECT_EQ(child->read(all("m")),
                last >= 5 ? "[nil, [\"y\", \"2\", \"z\", \"2\"]]" : "[nil, [\"y\", \"1\"]]");
    }
  }
}

}  // namespace
}  // namespace ostraka::kv::testing
