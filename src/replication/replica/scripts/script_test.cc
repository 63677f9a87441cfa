// Tests that scripts run once, on the state in which their entry is applied.
#include "base/planted_bug.h"
#include "codec/txn/transaction.h"
#include "replication/replica/scripts/script_runner_test.h"
#include "replication/replica/testing/driver_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace ostraka::replica::testing {
namespace {

class Scripts : public ::testing::Test {
 protected:
  void begin(const Options& options = {}) {
    world.emplace(options, &runner);
    world->lead();
    world->raise_version(3);
    world->register_session();
    world->sessions.told.clear();
  }
  void submit(const std::string& command) {
    ASSERT_TRUE(world->submit(++serial, command).has_value());
  }
  void script(const std::string& text) { submit(script_command(text)); }
  // Makes the whole log durable and runs the resulting work.
  void settle() {
    for (int i = 0; i < 5; ++i) {
      world->run();
      world->log.complete(100);
      world->run();
    }
  }
  // The results in arrival order: texts, or the names of errors.
  std::vector<std::string> answers() {
    std::vector<std::string> texts;
    for (const TestSessionListener::Told& told : world->sessions.told) {
      texts.push_back(told.results.has_value() ? text_of(*told.results)
                                               : std::string(name_of(told.results.error().code)));
    }
    world->sessions.told.clear();
    return texts;
  }
  static std::string text_of(const std::string& results) {
    codec::ResultReader reader(results);
    codec::ResultValue value;
    if (!reader.next(value).value_or(false)) {
      return "nothing";
    }
    if (value.kind == codec::ValueKind::failure) {
      return "!" + std::string(value.bytes);
    }
    return value.kind == codec::ValueKind::ok ? "ok" : std::string(value.bytes);
  }
  std::string value_of(const std::string& key) {
    TestRead read;
    read.kind = ReadKind::stale;
    read.command = base::Buffer::copy(get_command(key));
    world->replica->read(read);
    return text_of(read.value);
  }

  TestScriptRunner runner;
  std::optional<DriverWorld> world;
  std::uint64_t serial = 0;
};

TEST_F(Scripts, SeeWhatWasProposedBeforeThemAndEachOther) {
  begin();
  submit(set_command("n", "40"));
  world->run();
  script("add n 1");
  script("add n 1");
  submit(set_command("m", "7"));
  script("add m 1");
  world->run();
  EXPECT_EQ(runner.begun, 0) << "the SET in front is not applied";
  settle();
  EXPECT_THAT(answers(), ::testing::ElementsAre("ok", "41", "42", "ok", "8"));
  EXPECT_EQ(runner.begun, 3);
  EXPECT_EQ(value_of("n"), "42");
}

// A transaction step cannot be dry-run, so the script after it runs in the next round.
TEST_F(Scripts, SeeWhatATransactionHasCommittedBetweenThem) {
  begin();
  const model::KeyspaceId keyspace(1);
  const std::string name =
      codec::encode_txn_meta({.id = std::string(codec::kTransactionIdBytes, 't'),
                              .primary_key = {.keyspace = keyspace, .key = {}}});
  script("add n 1");
  submit(codec::with_first({.code = codec::OpCode::commit, .keyspace = keyspace, .key2 = name},
                           set_command("n", "40")));
  script("add n 1");
  settle();
  EXPECT_THAT(answers(), ::testing::ElementsAre("1", "ok", "41"));
  EXPECT_EQ(runner.begun, 2);
  EXPECT_EQ(value_of("n"), "41");
}

TEST_F(Scripts, ShareOneEntryAndDoNotWaitWhenNothingIsUnderWay) {
  begin();
  const std::uint64_t entries = world->replica->counters().entries_proposed;
  script("add n 1");
  script("look n");
  world->run();
  EXPECT_EQ(world->replica->counters().entries_proposed, entries + 1);
  settle();
  EXPECT_THAT(answers(), ::testing::ElementsAre("1", "1"));
}

// If the TTL counted from an earlier command's arrival, a lock would expire too early.
TEST_F(Scripts, ATimeToLiveAfterThemBeginsNoEarlierThanItsCommand) {
  begin();
  script("spin");
  while (runner.begun == 0) {
    world->turn();
  }
  submit(set_command("early", "1"));
  const codec::Operation lock{.code = codec::OpCode::set_for,
                              .keyspace = model::KeyspaceId(1),
                              .expiry_ms = 150,
                              .key = "lock",
                              .value = "mine"};
  world->clock().jump_wall(base::Duration::milliseconds(200));  // a script takes no simulated time
  submit(codec::command_of({&lock, 1}));
  settle();
  submit(set_command("late", "1"));
  settle();
  EXPECT_EQ(value_of("lock"), "mine");
}

TEST_F(Scripts, PlainCommandsAfterThemKeepTheirOrderAndAreNotHeldForLong) {
  begin();
  script("add n 1");
  submit(set_command("n", "5"));
  settle();
  submit(set_command("n", "6"));
  settle();
  EXPECT_THAT(answers(), ::testing::ElementsAre("1", "ok", "ok"));
  EXPECT_EQ(value_of("n"), "6");
}

TEST_F(Scripts, WhatIsSentAgainIsDoneOnce) {
  begin();
  script("add n 1");
  const std::string command = script_command("add n 1");
  ASSERT_TRUE(world->submit(1, command).has_value()) << "still waiting";
  settle();
  EXPECT_THAT(answers(), ::testing::ElementsAre("1"));
  ASSERT_TRUE(world->submit(1, command).has_value()) << "done already";
  settle();
  EXPECT_THAT(answers(), ::testing::ElementsAre("1"));
  EXPECT_EQ(runner.begun, 1);
  EXPECT_EQ(value_of("n"), "1");
}

TEST_F(Scripts, ThatDoNotEndAreEndedAndHaveDoneNothing) {
  begin({.script_time_max = base::Duration::milliseconds(20),
         .script_written_time_max = base::Duration::milliseconds(50)});
  submit(set_command("n", "1"));
  script("spin");
  script("touch n");
  script("add n 1");
  settle();
  settle();
  EXPECT_THAT(answers(),
              ::testing::ElementsAre("ok", "!it ran for too long", "!it ran for too long", "2"));
  EXPECT_EQ(world->replica->counters().scripts_ended, 2U);
}

TEST_F(Scripts, OneThatRunsHoldsUpNoReadAndCanBeKilled) {
  begin({.script_written_time_max = base::Duration::seconds(1'000'000)});
  submit(set_command("n", "1"));
  settle();
  EXPECT_FALSE(world->replica->kill_script());
  script("touch n");
  for (int i = 0; i < 10; ++i) {
    world->turn();
    EXPECT_EQ(value_of("n"), "1");
  }
  EXPECT_TRUE(world->replica->kill_script());
  settle();
  EXPECT_THAT(answers(), ::testing::ElementsAre("ok", "!it was killed"));
  EXPECT_EQ(value_of("n"), "1");
}

TEST_F(Scripts, ThatWriteTooMuchAreEnded) {
  begin({.request_bytes_max = 8U << 20});
  script("fill n");
  script("look n");
  settle();
  EXPECT_THAT(answers(),
              ::testing::ElementsAre("!it wrote more than an entry of the log takes", ""));
}

TEST_F(Scripts, AreDroppedWithTheLeadership) {
  begin();
  submit(set_command("n", "1"));
  world->run();
  script("add n 1");
  submit(set_command("m", "1"));
  world->run();
  world->replica->step_down();
  ASSERT_EQ(world->sessions.refused.size(), 1U);
  EXPECT_EQ(world->sessions.refused[0].first_serial, model::Serial(2));
  EXPECT_EQ(world->sessions.refused[0].count, 2U);
  EXPECT_EQ(world->sessions.refused[0].code, base::ErrorCode::not_leader);
  settle();
  EXPECT_EQ(runner.begun, 0);
}

TEST_F(Scripts, RunAgainWhenSomethingElseCameIntoTheLog) {
  begin();
  script("touch n");
  world->turn();
  world->turn();
  EXPECT_EQ(runner.begun, 1);
  world->append_noop();  // as the engine does for a membership change
  EXPECT_TRUE(world->replica->kill_script());
  world->log.complete(1);
  for (int i = 0; i < 20; ++i) {
    world->turn();
  }
  EXPECT_EQ(runner.begun, 2);
  EXPECT_TRUE(world->replica->kill_script());
  settle();
  EXPECT_THAT(answers(), ::testing::ElementsAre("!it was killed"));
}

TEST_F(Scripts, RunAgainAlsoWhenThatIsAppliedAlready) {
  begin();
  script("touch n");
  world->turn();
  world->turn();
  world->append_noop();
  world->log.complete(1);
  for (int i = 0; i < 20; ++i) {
    world->turn();
  }
  EXPECT_TRUE(world->replica->kill_script());
  for (int i = 0; i < 20; ++i) {
    world->turn();
  }
  EXPECT_EQ(runner.begun, 2);
}

TEST_F(Scripts, AreRefusedByNameWithoutARunnerAndBelowVersionThree) {
  DriverWorld without;
  without.lead();
  without.raise_version(3);
  without.register_session();
  EXPECT_EQ(without.submit(1, script_command("add n 1")).error().code,
            base::ErrorCode::unsupported);
  DriverWorld old({}, &runner);
  old.lead();
  old.register_session();
  EXPECT_EQ(old.submit(1, script_command("add n 1")).error().code, base::ErrorCode::unsupported);
  EXPECT_TRUE(old.submit(1, set_command("n", "1")).has_value());
}

}  // namespace
}  // namespace ostraka::replica::testing
