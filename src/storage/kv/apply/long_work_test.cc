// Long entries, reads and dry runs take several turns, and give the results of a single turn.
#include "codec/types/collection.h"
#include "platform/engine_memory/engine_memory.h"
#include "port/cold_read.h"
#include "storage/kv/dry_run.h"
#include "storage/kv/test_world.h"
#include "storage/kv/unresolved_txns.h"

#include <gtest/gtest.h>

#include <memory>
#include <span>
#include <string>
#include <tuple>
#include <vector>

namespace ostraka::kv::testing {
namespace {

class LongWorkTest : public ::testing::Test {
 protected:
  static constexpr int kMembers = 1000;
  static constexpr Operation kCopy = {
      .code = OpCode::copy, .keyspace = kSpace, .key = "set", .key2 = "copy"};
  static constexpr Operation kDirectory = {
      .code = OpCode::get, .keyspace = model::kDirectoryKeyspace, .key = "head"};

  LongWorkTest() {
    told_.is_patient = true;
    EXPECT_TRUE(machine_.load().has_value());
    std::string members;
    for (int i = 0; i < kMembers; ++i) {
      codec::append_item(members, "a member of a set " + std::to_string(i));
    }
    leader_.run({on_set(OpCode::element_put, "set", members), set_directory("old")});
    catch_up();
  }

  static Operation on_set(OpCode code, base::ByteView key, base::ByteView value = {}) {
    return {.code = code,
            .keyspace = kSpace,
            .flags = static_cast<std::uint32_t>(codec::DataType::set),
            .key = key,
            .value = value};
  }
  static Operation set_directory(base::ByteView value) {
    return {.code = OpCode::set, .keyspace = kDirectory.keyspace, .key = "head", .value = value};
  }
  static Operation members_of(base::ByteView key) {
    Operation all = on_set(OpCode::element_all, key);
    all.flags |= codec::kElementNames;
    return all;
  }

  // One turn of the apply loop. Returns true if the whole log is applied.
  bool apply_turn() {
    const base::Status status =
        machine_.apply(std::span(leader_.log()).subspan(machine_.applied().value()), told_);
    EXPECT_TRUE(status.has_value() || status.error().code == base::ErrorCode::busy);
    return status.has_value();
  }
  int catch_up() {
    int turns = 1;
    for (; !apply_turn(); ++turns) {
      executor_.drain();
    }
    return turns;
  }
  // One attempt, as a reader makes it. Returns true if its outcome counts.
  template <typename Run>
  bool attempt(Run run) {
    port::EngineMisses misses;
    const port::EngineCache::TableMissScope scope(&misses);
    const base::Status status = run();
    EXPECT_EQ(status.has_value(), misses.empty());
    return misses.empty();
  }
  bool read_turn(const std::string& read, std::string& results) {
    return attempt([&] { return machine_.read(read, results); });
  }
  std::string read_directly(const Operation& operation) {
    std::string results;
    const base::Status status = machine_.read(command({operation}), results);
    return status.has_value() ? text_of(results) : "refused";
  }

  World world_;
  Replica leader_{world_, model::kMetaShard};
  TestFiles files_;
  TestExecutor executor_;
  std::unique_ptr<port::Engine> memory_ = engine_memory::open(files_, executor_, {}).value();
  FaultyEngine engine_{*memory_};
  base::Instant now_;
  StateMachine machine_{
      model::kMetaShard, engine_, {}, {.write_behind_bytes = 1024, .now = [this] { return now_; }}};
  Notification told_;
};

TEST_F(LongWorkTest, AnEntryIsInvisibleUntilItsLastTurn) {
  leader_.run(op(OpCode::set, "before", "1"));
  const model::LogIndex before = leader_.last();
  ASSERT_EQ(leader_.run({op(OpCode::set, "marker", "1"), kCopy}), "ok 1");
  told_.results.clear();
  int turns = 1;
  for (; !apply_turn(); ++turns) {
    ASSERT_EQ(machine_.applied(), before);
    ASSERT_LE(machine_.stored(), before);
    ASSERT_EQ(told_.results, std::vector<std::string>{"ok"});
    ASSERT_EQ(read_directly(op(OpCode::get, "marker")), "refused");
    ASSERT_EQ(read_directly(kDirectory), "\"old\"");
    ASSERT_FALSE(machine_.write_out().has_value());
    ASSERT_FALSE(machine_.erase().has_value());
    ASSERT_TRUE(machine_.collect_garbage(100));
    ASSERT_TRUE(machine_.unresolved_txns({}, 1).has_unresolved);  // so recovery asks again
    executor_.drain();
  }
  EXPECT_GT(turns, kMembers / 16);
  EXPECT_EQ(told_.results, (std::vector<std::string>{"ok", "ok 1"}));
  EXPECT_EQ(machine_.stored(), leader_.last());
  EXPECT_EQ(machine_.state_hash(), leader_.hash());
}

TEST_F(LongWorkTest, AFewReadsOfALargeValueTakeSeveralTurns) {
  const std::string value(100'000, 'v');
  leader_.run(op(OpCode::set, "large", value));
  catch_up();
  const Operation exists = op(OpCode::exists, "large");
  leader_.run({exists, exists, exists, exists});
  EXPECT_GE(catch_up(), 4);
}

TEST_F(LongWorkTest, ReturningOrCopyingAFewLargeMembersTakesSeveralTurns) {
  std::string member;
  codec::append_item(member, std::string(60'000, 'm'));
  leader_.run(on_set(OpCode::element_put, "large", member));
  catch_up();
  const Operation all = members_of("large");
  leader_.run({all, all, all, all});
  EXPECT_GE(catch_up(), 4);
  leader_.run({.code = OpCode::copy, .keyspace = kSpace, .key = "large", .key2 = "copy"});
  EXPECT_GE(catch_up(), 2);
  EXPECT_EQ(machine_.state_hash(), leader_.hash());
}

TEST_F(LongWorkTest, AReloadAtAnyTurnLeavesNoPartOfTheEntry) {
  leader_.run({op(OpCode::increment, "counter"), kCopy});
  for (int turns = 1; machine_.applied() < leader_.last(); turns += 37) {
    for (int turn = 0; turn < turns && !apply_turn(); ++turn) {
      executor_.drain();
    }
    ASSERT_TRUE(machine_.reload().has_value());
    ASSERT_EQ(read_directly(op(OpCode::exists, "counter")),
              machine_.applied() == leader_.last() ? "1" : "0");
  }
  EXPECT_EQ(machine_.state_hash(), leader_.hash());
}

TEST_F(LongWorkTest, AnEntryFailsIfTheEngineReopensBetweenItsTurns) {
  leader_.run(kCopy);
  ASSERT_FALSE(apply_turn());
  ++engine_.reopened;
  const base::Status status =
      machine_.apply(std::span(leader_.log()).subspan(machine_.applied().value()), told_);
  ASSERT_FALSE(status.has_value());
  EXPECT_EQ(status.error().code, base::ErrorCode::io_error);
  ASSERT_TRUE(machine_.reload().has_value());
  catch_up();
  EXPECT_EQ(machine_.state_hash(), leader_.hash());
}

TEST_F(LongWorkTest, AnEntryThatWasFinishedForAnIngestStillReportsItsResult) {
  leader_.run(kCopy);
  told_.results.clear();
  ASSERT_FALSE(apply_turn());
  machine_.wait_for_write();
  EXPECT_TRUE(apply_turn());
  EXPECT_EQ(told_.results, std::vector<std::string>{"1"});
}

TEST_F(LongWorkTest, AReadSeesOneStateAndThenLetsTheWaitingEntryGoFirst) {
  const std::string all = command({members_of("set")});
  const std::string again = command({members_of("set")});  // of another reader
  const std::string expected = leader_.read(members_of("set"));
  std::string results;
  ASSERT_FALSE(read_turn(all, results));
  ASSERT_FALSE(read_turn(all, results));
  leader_.run(op(OpCode::remove, "set"));
  int turns = 0;
  for (; !read_turn(all, results); ++turns) {
    ASSERT_FALSE(apply_turn());
  }
  EXPECT_GT(turns, kMembers / 32);
  EXPECT_EQ(text_of(results), expected);
  results.clear();
  for (int i = 0; i < 3; ++i) {
    ASSERT_FALSE(read_turn(again, results));
  }
  EXPECT_TRUE(apply_turn());
  ASSERT_TRUE(read_turn(again, results));
  EXPECT_EQ(text_of(results), "[]");
}

TEST_F(LongWorkTest, AnAbandonedReadDoesNotHoldTheShard) {
  const std::string all = command({members_of("set")});
  std::string results;
  ASSERT_FALSE(read_turn(all, results));
  ASSERT_FALSE(read_turn(all, results));
  leader_.run(op(OpCode::remove, "set"));
  ASSERT_FALSE(apply_turn());
  now_ = now_ + base::Duration::seconds(1);
  EXPECT_TRUE(apply_turn());
}

TEST_F(LongWorkTest, AReadThatStopsAnAbandonedDryRunKeepsItsClock) {
  struct LateClock final : ReadClock {
    base::WallTime log_time() override { return base::WallTime::from_milliseconds(9'000'000); }
  } clock;
  Operation expiring = op(OpCode::set, "brief", "1");
  expiring.expiry_ms = 2'000'000;
  leader_.run(expiring);
  catch_up();
  const std::unique_ptr<DryRun> dry_run = machine_.begin_dry_run(machine_.log_time()).value();
  const std::string copy = command({kCopy});
  std::string results;
  ASSERT_FALSE(attempt([&] { return dry_run->execute(copy, results); }));
  now_ = now_ + base::Duration::seconds(1);
  const base::Status read = machine_.read(command({op(OpCode::get, "brief")}), results, &clock);
  ASSERT_FALSE(read.has_value());
  EXPECT_EQ(read.error().code, base::ErrorCode::too_stale);
}

TEST_F(LongWorkTest, ADryRunContinuesAndShowsNobodyItsWrites) {
  const std::unique_ptr<DryRun> dry_run = machine_.begin_dry_run(machine_.log_time()).value();
  const std::string writes = command({set_directory("tentative"), kCopy});
  std::string results;
  int turns = 0;
  for (; !attempt([&] { return dry_run->execute(writes, results); }); ++turns) {
    ASSERT_TRUE(dry_run->is_paused());
    ASSERT_EQ(read_directly(kDirectory), "\"old\"");
    ASSERT_EQ(read_directly(op(OpCode::exists, "copy")), "refused");
  }
  EXPECT_GT(turns, kMembers / 16);
  EXPECT_EQ(text_of(results), "ok 1");
  EXPECT_EQ(read_directly(op(OpCode::exists, "copy")), "0");
}

TEST_F(LongWorkTest, ADryRunThatWasStoppedInsideACommandIsOver) {
  const std::unique_ptr<DryRun> dry_run = machine_.begin_dry_run(machine_.log_time()).value();
  const std::string copy = command({kCopy});
  std::string results;
  ASSERT_FALSE(attempt([&] { return dry_run->execute(copy, results); }));
  machine_.wait_for_write();
  EXPECT_EQ(dry_run->execute(copy, results).error().code, base::ErrorCode::stale_epoch);
  EXPECT_EQ(machine_.state_hash(), leader_.hash());
}

}  // namespace
}  // namespace ostraka::kv::testing
