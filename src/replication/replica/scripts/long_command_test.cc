// Tests commands that take several turns. Those of scripts run on a dry run that pauses on request.
#include "replication/replica/scripts/script_round.h"
#include "replication/replica/scripts/script_runner_test.h"
#include "replication/replica/testing/driver_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::replica::testing {
namespace {

// A command with "long" in it takes five turns. The first attempt of "cold" is left half done.
class PausingDryRun final : public kv::DryRun {
 public:
  std::optional<model::Serial> begin_entry(model::SessionId, model::Serial first,
                                           std::uint32_t) override {
    return first.prev();
  }
  base::Status execute(base::ByteView command, std::string& results) override {
    if (command.contains("long") && ++turns_ < 5) {
      return later();
    }
    turns_ = 0;
    if (command == "cold" && !std::exchange(is_fetched_, true)) {
      effects.emplace_back("half");
      return later();
    }
    if (command == "unreadable") {
      port::EngineCache::table_misses()->push_back(
          {.kind = port::EngineMiss::Kind::table_block, .lower = "table"});
      return base::fail(base::ErrorCode::not_in_memory);
    }
    effects.emplace_back(command);
    codec::ResultWriter(results).ok();
    return {};
  }
  [[nodiscard]] bool is_paused() const override { return turns_ > 0; }
  void rewind() override {
    effects.clear();
    turns_ = 0;
  }
  void try_on_applied_state(base::ByteView) override {}

  std::vector<std::string> effects;

 private:
  static base::Status later() {
    port::EngineCache::table_misses()->push_back({.lower = {}, .is_pause = true});
    return base::fail(base::ErrorCode::not_in_memory);
  }

  int turns_ = 0;
  bool is_fetched_ = false;
};

// Repeats one write until it has been executed, and then ends.
class OneWrite final : public port::ScriptRun, public port::ScriptRunner {
 public:
  explicit OneWrite(port::ScriptState* state = nullptr) : state_(state) {}

  std::unique_ptr<port::ScriptRun> begin(model::KeyspaceId, base::ByteView,
                                         port::ScriptState& state) override {
    return std::make_unique<OneWrite>(&state);
  }
  bool advance() override {
    std::string results;
    return !state_->execute(set_command("long", "v"), results).has_value() || !state_->is_waiting();
  }
  std::string take_answer() override { return "the answer"; }

 private:
  port::ScriptState* state_;
};

class LongCommands : public ::testing::Test {
 protected:
  LongCommands() {
    auto pausing = std::make_unique<PausingDryRun>();
    effects_ = &pausing->effects;
    dry_run_ = std::make_unique<SuspendingDryRun>(
        std::move(pausing), world_.replica->state_machine().engine().cache(), [] {});
  }

  // Returns the number of turns.
  int write(base::ByteView command) {
    constexpr int kTurnsMax = 100;
    int turns = 0;
    do {
      std::string results;
      EXPECT_TRUE(
          dry_run_->execute(command, SuspendingDryRun::Access::may_write, results).has_value());
      EXPECT_EQ(results.empty(), dry_run_->is_suspended());
      world_.run();
    } while (++turns < kTurnsMax && dry_run_->is_suspended());
    return turns;
  }

  DriverWorld world_{{}, nullptr, {.keys_max = 100}};
  const std::vector<std::string>* effects_;
  std::unique_ptr<SuspendingDryRun> dry_run_;
};

TEST_F(LongCommands, AReplayContinuesWhereItHasPaused) {
  EXPECT_EQ(write("first"), 1);
  EXPECT_EQ(write("long"), 5);
  EXPECT_EQ(write("third"), 1);
  EXPECT_EQ(write("cold"), 6);  // its first attempt, and the replay of the long command
  EXPECT_THAT(*effects_, ::testing::ElementsAre("first", "long", "third", "cold"));
}

TEST_F(LongCommands, AnUnreadableTableIsAnErrorOfTheStore) {
  EXPECT_EQ(write(std::string(std::size_t{1} << 20, 'x')), 1);  // too much for a replay
  std::string results;
  const base::Status status =
      dry_run_->execute("unreadable", SuspendingDryRun::Access::may_write, results);
  ASSERT_FALSE(status.has_value());
  EXPECT_EQ(status.error().code, base::ErrorCode::store_unavailable);
}

TEST(LongEntries, AReadIsServedBetweenTwo) {
  DriverWorld world({}, nullptr, {}, {.write_behind_bytes = 4096});
  world.lead();
  world.register_session();
  world.sessions.told.clear();
  constexpr std::uint64_t kEntries = 3;
  for (std::uint64_t serial = 1; serial <= kEntries; ++serial) {
    codec::CommandBuilder command;
    for (int i = 0; i < 500; ++i) {
      const std::string key = std::to_string(i);
      command.add({.code = codec::OpCode::append, .keyspace = model::KeyspaceId(1), .key = key});
    }
    ASSERT_TRUE(world.submit(serial, command.take()).has_value());
    world.run();
  }
  world.log.complete(kEntries);
  std::string results;
  for (int turns = 0; world.replica->state_machine().read(get_command("k"), results); ++turns) {
    ASSERT_LT(turns, 1000) << "the entry is not long";
    world.turn();
  }
  TestRead read;
  read.kind = ReadKind::stale;
  read.command = base::Buffer::copy(get_command("k"));
  world.replica->read(read);
  for (int turns = 0; turns < 1000 && !read.done; ++turns) {
    world.turn();
  }
  EXPECT_TRUE(read.done && !read.error.has_value());
  EXPECT_EQ(world.sessions.told.size(), 1U);
}

TEST_F(LongCommands, TheTimeLimitOfAScriptDoesNotEndACommandThatHasBegun) {
  OneWrite runner;
  Counters counters;
  const Options options;
  ScriptRound round({world_.executor(), runner, counters, options}, std::move(dry_run_), {});
  auto asked = std::make_unique<OpenEntry>();
  asked->header = {.type = codec::EntryType::commands,
                   .session = model::SessionId(1),
                   .first_serial = model::Serial(1)};
  asked->builder.begin(asked->header);
  asked->add(script_command("script"));
  asked->scripts = 1;
  round.add(std::move(asked));
  int turns = 1;
  for (; turns < 100 && !round.advance().value(); ++turns) {
    world_.run(options.script_written_time_max);
  }
  EXPECT_EQ(turns, 5);
  EXPECT_EQ(counters.scripts_ended, 0U);
  EXPECT_THAT(round.take().front().entry->bytes, ::testing::HasSubstr("the answer"));
}

}  // namespace
}  // namespace ostraka::replica::testing
