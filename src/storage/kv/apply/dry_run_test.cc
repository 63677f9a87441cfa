// Tests that a dry run predicts the next entries and leaves no effect.
#include "storage/kv/dry_run.h"

#include "base/prng.h"
#include "codec/types/collection.h"
#include "codec/types/score.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using codec::DataType;

constexpr std::uint64_t kSession = 7;

base::WallTime at(std::int64_t ms) { return base::WallTime::from_milliseconds(ms); }

std::string tried(DryRun& dry_run, const std::string& command) {
  std::string results;
  const base::Status status = dry_run.execute(command, results);
  return status.has_value() ? text_of(results)
                            : "error " + std::string(name_of(status.error().code));
}

class DryRuns : public ::testing::Test {
 protected:
  DryRuns() { replica.register_session(kSession); }
  std::unique_ptr<DryRun> begin() {
    return replica.machine().begin_dry_run(at(replica.now_ms)).value();
  }

  World world;
  Replica replica{world, model::ShardId(1), {}, {}};
};

TEST_F(DryRuns, SeesItsOwnWritesAndNobodyElseDoes) {
  replica.run(op(OpCode::set, "a", "1"));
  const auto dry_run = begin();
  EXPECT_EQ(dry_run->begin_entry(model::SessionId(kSession), model::Serial(1), 1),
            model::Serial(0));
  EXPECT_EQ(tried(*dry_run, command({op(OpCode::append, "a", "2")})), "2");
  EXPECT_EQ(replica.read(op(OpCode::get, "a")), "\"1\"");
  EXPECT_EQ(tried(*dry_run, command({op(OpCode::get, "a")})), "\"12\"");
  EXPECT_EQ(tried(*dry_run, command({op(OpCode::flush_keyspace)})), "ok");
  EXPECT_EQ(tried(*dry_run, command({op(OpCode::get, "a")})), "nil");
  EXPECT_EQ(replica.read(op(OpCode::get, "a")), "\"1\"");
  EXPECT_EQ(replica.run(op(OpCode::get, "a")), "\"1\"");
}

TEST_F(DryRuns, EndsWhenTheStateMovesOn) {
  const auto dry_run = begin();
  EXPECT_TRUE(dry_run->begin_entry(model::SessionId(kSession), model::Serial(1), 1).has_value());
  replica.run(op(OpCode::touch));
  EXPECT_EQ(tried(*dry_run, command({op(OpCode::get, "a")})), "error stale_epoch");
}

TEST_F(DryRuns, KnowsWhichCommandsOfASessionWillBeExecuted) {
  const model::SessionId session(kSession);
  replica.run_in(kSession, 1, {command({op(OpCode::touch)}), command({op(OpCode::touch)})});
  const auto dry_run = begin();
  EXPECT_EQ(dry_run->begin_entry(session, model::Serial(2), 3), model::Serial(2));
  EXPECT_EQ(dry_run->begin_entry(session, model::Serial(5), 1), model::Serial(4));
  EXPECT_EQ(dry_run->begin_entry(session, model::Serial(7), 1), std::nullopt);  // a gap
  EXPECT_EQ(dry_run->begin_entry(model::SessionId(99), model::Serial(1), 1), std::nullopt);
  replica.now_ms += SessionLimits().expiry_ms;
  EXPECT_EQ(begin()->begin_entry(session, model::Serial(3), 1), std::nullopt);  // expires with it
}

// An engine write takes tens of milliseconds, and scripts must be able to run meanwhile.
TEST_F(DryRuns, SeesWhatTheEngineIsJustTaking) {
  world.hold_jobs();
  Replica busy(world, model::ShardId(2), {}, {.write_behind_bytes = 1000});
  busy.run({op(OpCode::set, "a", std::string(1000, '1')), op(OpCode::set, "b", "1"),
            op(OpCode::set, "c", "1"), op(OpCode::set, "d", "1")});
  busy.run({op(OpCode::set, "b", "2"), op(OpCode::remove, "c")});
  const auto dry_run = busy.machine().begin_dry_run(at(0)).value();
  std::string results;
  ASSERT_TRUE(dry_run
                  ->execute(command({op(OpCode::remove, "a"), op(OpCode::get, "b"),
                                     op(OpCode::get, "d"), op(OpCode::count)}),
                            results)
                  .has_value());
  EXPECT_EQ(text_of(results), "1 \"2\" \"1\" 2");
  EXPECT_EQ(busy.machine().stored(), model::LogIndex());
}

// Generates commands for all value types on a few keys.
class Commands {
 public:
  explicit Commands(base::Prng& prng) : prng_(prng) {}

  std::string draw(std::int64_t now_ms) {
    codec::CommandBuilder builder;
    for (std::uint64_t i = 1 + prng_.below(2); i > 0; --i) {
      add(builder, now_ms);
    }
    return builder.take();
  }

 private:
  void add(codec::CommandBuilder& builder, std::int64_t now_ms) {
    constexpr std::array kKeys = {"a", "b", "ab", "c"};
    constexpr std::array kCodes = {
        OpCode::get,          OpCode::key_version,    OpCode::scan,         OpCode::random_key,
        OpCode::set,          OpCode::increment,      OpCode::append,       OpCode::remove,
        OpCode::expire_at,    OpCode::rename,         OpCode::rename,       OpCode::copy,
        OpCode::element_put,  OpCode::element_put,    OpCode::element_take, OpCode::sorted_put,
        OpCode::sorted_put,   OpCode::sorted_range,   OpCode::list_push,    OpCode::list_push,
        OpCode::list_pop,     OpCode::element_remove, OpCode::list_range,   OpCode::check_version,
        OpCode::element_count};
    Operation operation = op(kCodes[prng_.below(kCodes.size())], kKeys[prng_.below(kKeys.size())]);
    if (prng_.chance(1, 60)) {
      operation.code = OpCode::flush_keyspace;
    }
    operation.key2 = kKeys[prng_.below(kKeys.size())];
    operation.number = prng_.between(0, 5);
    std::string value = std::to_string(prng_.below(9));
    if (operation.code == OpCode::expire_at || operation.code == OpCode::set) {
      operation.expiry_ms = prng_.chance(1, 2) ? now_ms + prng_.between(1, 4) : 0;
    } else if (operation.code == OpCode::copy) {
      operation.flags = codec::kCopyReplace;
    } else if (operation.code >= OpCode::element_put || operation.code == OpCode::element_count ||
               operation.code == OpCode::sorted_range || operation.code == OpCode::list_range) {
      value = elements(operation);
    }
    operation.value = value;
    builder.add(operation);
  }

  // Generates enough elements that a collection sometimes becomes row-encoded.
  std::string elements(Operation& operation) {
    const bool is_sorted =
        operation.code == OpCode::sorted_put || operation.code == OpCode::sorted_range;
    const DataType type = is_sorted                            ? DataType::sorted_set
                          : codec::is_on_lists(operation.code) ? DataType::list
                          : prng_.chance(1, 2)                 ? DataType::set
                                                               : DataType::sorted_set;
    operation.flags = is_sorted || type == DataType::list ? 0 : codec::flags_for(type);
    operation.key2 = {};
    if (operation.code == OpCode::sorted_range || operation.code == OpCode::list_range) {
      operation.flags |= codec::kElementNames;
      operation.number2 = -1;
      return {};
    }
    std::string list;
    const std::uint64_t first = prng_.below(300);
    for (std::uint64_t i = first; i <= first + prng_.below(150); ++i) {
      if (operation.code == OpCode::sorted_put) {
        codec::append_item(list, codec::encode_score(static_cast<double>(i % 7)));
      }
      codec::append_item(list, std::to_string(i));
    }
    return list;
  }

  base::Prng& prng_;
};

// One replica does dry runs between its entries and is restarted; the other does neither.
TEST(DryRunModel, WhatWasTriedIsWhatIsDoneAndNothingElseChanges) {
  for (std::uint64_t seed = 1; seed <= 40 && !::testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    base::Prng prng(seed);
    World steady_world;
    World world;
    Replica steady(steady_world, model::ShardId(3));
    Replica trying(world, model::ShardId(3), {},
                   {.write_behind_bytes = prng.below(20'000), .cache_bytes = prng.below(9000)});
    Commands commands(prng);
    steady.register_session(kSession);
    trying.register_session(kSession);
    std::uint64_t serial = 1;
    for (int i = 0; i < 60; ++i) {
      steady.now_ms = trying.now_ms = trying.now_ms + prng.between(0, 2);
      {  // this dry run must have no effect
        const auto dry_run = trying.machine().begin_dry_run(at(trying.now_ms + 3)).value();
        static_cast<void>(
            dry_run->begin_entry(model::SessionId(kSession), model::Serial(serial), 5));
        for (int n = 0; n < 5; ++n) {
          tried(*dry_run, commands.draw(trying.now_ms));
        }
      }
      std::vector<std::vector<std::string>> entries(1 + prng.below(2));
      std::vector<std::string> expected;
      const auto dry_run = trying.machine().begin_dry_run(at(trying.now_ms)).value();
      for (std::vector<std::string>& entry : entries) {
        entry.resize(1 + prng.below(3));
        static_cast<void>(dry_run->begin_entry(model::SessionId(kSession), model::Serial(serial),
                                               static_cast<std::uint32_t>(entry.size())));
        for (std::string& command : entry) {
          command = commands.draw(trying.now_ms);
          expected.push_back(tried(*dry_run, command));
          if (prng.chance(1, 5)) {
            ASSERT_TRUE(trying.machine().write_out().has_value());
          } else if (prng.chance(1, 5)) {
            static_cast<void>(trying.machine().collect_garbage(5));
          }
        }
        serial += entry.size();
      }
      serial -= expected.size();
      std::vector<std::string> told;
      for (const std::vector<std::string>& entry : entries) {
        const std::vector<std::string> results = trying.run_in(kSession, serial, entry);
        told.insert(told.end(), results.begin(), results.end());
        EXPECT_EQ(steady.run_in(kSession, serial, entry), results);
        serial += entry.size();
      }
      EXPECT_EQ(told, expected);
      if (prng.chance(1, 10)) {
        trying.stop();
        world.crash();
        trying.restart(1 + prng.below(5));
      } else if (prng.chance(1, 5)) {
        world.checkpoint();
      }
    }
    EXPECT_EQ(steady.hash(), trying.hash());
  }
}

}  // namespace
}  // namespace ostraka::kv::testing
