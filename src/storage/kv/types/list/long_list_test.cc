// Tests of operations on long lists, with limits so small that a few hundred items are many.
#include "base/prng.h"
#include "codec/types/collection.h"
#include "platform/engine_memory/engine_memory.h"
#include "port/cold_read.h"
#include "storage/kv/dry_run.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace ostraka::kv::testing {
namespace {

constexpr std::size_t kCachedKeys = 5000;
constexpr const char* kTooMany = "!too_many_elements";

StateMachineOptions options(bool has_segments) {
  StateMachineOptions all = written_at_once();
  all.lists = {.items_max = 300,
               .examined_max = 1500,
               .segmented_above = has_segments ? 100U : 1'000'000U,
               .segment_items = 16,
               .step_items = 64};
  return all;
}

// Every command runs on two replicas. `plain` reads item by item. `segmented` uses segments, on an
// engine with a cache, so that its scans pause. Both must agree.
class LongLists : public ::testing::Test {
 protected:
  LongLists() { EXPECT_TRUE(segmented.load().has_value()); }

  // Runs `run` until its outcome counts.
  template <typename Run>
  void in_steps(Run run) {
    port::ColdRead cold;
    for (runs = 1; !cold.attempt(*engine, run, [] {}); ++runs) {
      executor.drain();
    }
  }
  // Applies the commands as one entry.
  std::vector<std::string> apply(const std::vector<std::string>& commands) {
    std::vector<std::string> expected = plain.apply({}, commands);
    const auto entries = std::span(plain.log()).subspan(segmented.applied().value());
    in_steps([&] { EXPECT_TRUE(segmented.prefetch(entries).has_value()); });
    Notification told;
    EXPECT_TRUE(segmented.apply(entries, told).has_value());
    EXPECT_EQ(told.results, expected);
    return expected;
  }
  std::string run(const Operation& operation) {
    if (!codec::is_read(operation.code)) {
      return apply({command({operation})}).at(0);
    }
    std::string results;
    in_steps([&] {
      results.clear();
      static_cast<void>(segmented.read(command({operation}), results));
    });
    EXPECT_EQ(text_of(results), plain.read(operation));
    return text_of(results);
  }
  static Operation on(OpCode code, base::ByteView value, std::int64_t number = 0,
                      std::int64_t number2 = 0) {
    Operation operation = op(code, "l", value);
    operation.flags = codec::kListLong;
    operation.number = number;
    operation.number2 = number2;
    return operation;
  }
  static Operation as_released(Operation operation) {
    operation.flags &= ~codec::kListLong;
    return operation;
  }
  template <typename ValueOf>
  void push(int count, ValueOf value_of) {
    std::string items;
    for (int i = 0; i < count; ++i) {
      codec::append_item(items, value_of(i));
    }
    run(op(OpCode::list_push, "l", items));
  }
  void push_numbers(int count) {
    push(count, [](int i) { return std::to_string(i); });
  }
  std::string range(std::int64_t first, std::int64_t last) {
    return run(on(OpCode::list_range, {}, first, last));
  }
  void evict_engine_cache() {
    std::string value;
    for (std::size_t i = 0; i < kCachedKeys; ++i) {
      EXPECT_TRUE(engine->get(port::Family::expiry, std::to_string(++filler), value).has_value());
    }
  }
  std::uint64_t blocking_reads() { return engine->stats().cache.blocking_reads; }

  World world;
  Replica plain{world, model::ShardId(1), {}, options(false)};
  TestFiles files;
  TestExecutor executor;
  std::unique_ptr<port::Engine> engine =
      engine_memory::open(files, executor, {.cache = {.keys_max = kCachedKeys}}).value();
  StateMachine segmented{model::ShardId(1), *engine, {}, options(true)};
  int runs = 0;  // of the last read or prefetch
  std::uint64_t filler = 0;
};

TEST_F(LongLists, EntriesOfReleasedVersionsKeepTheirLimit) {
  push_numbers(1000);
  EXPECT_EQ(run(as_released(on(OpCode::list_remove, "5"))), kTooMany);
  EXPECT_EQ(run(as_released(on(OpCode::list_remove, "300", 1))), kTooMany);
  EXPECT_EQ(run(as_released(on(OpCode::list_find, "300", 1, 1))), kTooMany);
  EXPECT_EQ(run(as_released(on(OpCode::list_find, "299", 1, 1))), "[299]");
  EXPECT_EQ(run(as_released(on(OpCode::list_range, {}, 0, 300))), kTooMany);
  Operation insert = as_released(on(OpCode::list_insert, "new"));
  insert.key2 = "301";
  EXPECT_EQ(run(insert), kTooMany);
  insert.key2 = "300";
  EXPECT_EQ(run(insert), "1001");
  EXPECT_EQ(run(as_released(on(OpCode::list_remove, "299", 1))), "1");
  EXPECT_EQ(run(as_released(on(OpCode::list_index, {}, 301))), kTooMany);
  EXPECT_EQ(run(as_released(on(OpCode::list_index, {}, 300))), "\"new\"");
}

TEST_F(LongLists, SearchesAndRangesReachEveryItem) {
  push_numbers(1200);
  EXPECT_EQ(run(on(OpCode::list_remove, "600")), "1");
  EXPECT_EQ(run(on(OpCode::list_remove, "1100", 1)), "1");
  EXPECT_EQ(run(on(OpCode::list_remove, "50", -1)), "1");
  EXPECT_EQ(run(on(OpCode::list_remove, "absent")), "0");
  EXPECT_EQ(run(on(OpCode::list_find, "1101", 1)), "[1098]");
  EXPECT_EQ(range(598, 599), "[\"599\", \"601\"]");
  EXPECT_EQ(std::ranges::count(range(0, -1), ','), 1196);
}

TEST_F(LongLists, AScanPausesAndApplyDoesNotRepeatIt) {
  push_numbers(1200);
  EXPECT_EQ(run(on(OpCode::list_find, "1199", 1)), "[1199]");
  EXPECT_GE(runs, 1200 / 80);
  EXPECT_EQ(run(on(OpCode::list_find, "1198", 1)), "[1198]");
  EXPECT_EQ(runs, 1);
  range(0, -1);
  EXPECT_GE(runs, 1200 / 80);

  ASSERT_TRUE(segmented.reload().has_value());
  evict_engine_cache();
  const std::uint64_t before = blocking_reads();
  EXPECT_EQ(run(on(OpCode::list_remove, "absent")), "0");
  EXPECT_GE(runs, 1200 / 80);
  EXPECT_EQ(blocking_reads(), before);
}

// A push and a pop change both ends after every second run. After every run, the scan would always
// miss the newest row, because this engine does not keep what it writes in memory.
TEST_F(LongLists, AScanEndsOnABusyQueue) {
  push_numbers(1200);
  const std::string find = command({on(OpCode::list_find, "absent", 1)});
  Operation pop = op(OpCode::list_pop, "l");
  pop.flags = codec::kListLeft | codec::kElementSingle;
  port::ColdRead cold;
  std::string results;
  int attempts = 0;
  while (!cold.attempt(*engine, [&] { static_cast<void>(segmented.read(find, results)); }, [] {})) {
    ASSERT_LT(++attempts, 60);
    executor.drain();
    if (attempts % 2 == 0) {
      push_numbers(1);
      run(pop);
    }
  }
  EXPECT_EQ(text_of(results), "[]");
}

TEST_F(LongLists, AListThatLosesMostItemsIsRewritten) {
  push(1200, [](int i) { return i % 500 == 7 ? std::to_string(i) : "x"; });
  Operation expire = op(OpCode::expire_at, "l");
  expire.expiry_ms = plain.now_ms + 5000;
  run(expire);
  EXPECT_EQ(run(on(OpCode::list_remove, "x", -1195)), "1195");
  EXPECT_EQ(range(0, -1), "[\"x\", \"x\", \"7\", \"507\", \"1007\"]");
  EXPECT_EQ(run(op(OpCode::expiry_of, "l")), std::to_string(expire.expiry_ms));
  run(op(OpCode::remove, "l"));
  push(1200, [](int) { return "x"; });
  EXPECT_EQ(run(on(OpCode::list_remove, "x")), "1200");
  EXPECT_EQ(run(op(OpCode::exists, "l")), "0");
}

TEST_F(LongLists, WhatExceedsTheLimitsIsRefusedWithoutEffect) {
  push(1200, [](int i) { return i % 2 == 0 ? "x" : "y"; });
  const std::string before = range(0, -1);
  EXPECT_TRUE(run(on(OpCode::list_remove, "x")).starts_with("!refused"));
  EXPECT_EQ(run(on(OpCode::list_find, "x", 1)), kTooMany);
  EXPECT_EQ(range(0, -1), before);
  EXPECT_EQ(run(on(OpCode::list_remove, "x", 300)), "300");
  push_numbers(700);
  EXPECT_EQ(run(on(OpCode::list_remove, "5")), kTooMany);
  EXPECT_LE(runs, 2) << "known without a scan";
  EXPECT_EQ(run(on(OpCode::list_remove, "699", 1)), kTooMany);
  EXPECT_EQ(run(on(OpCode::list_remove, "699", -1)), "1");
  EXPECT_EQ(range(0, -1), kTooMany);
}

class LongListModel : public LongLists, public ::testing::WithParamInterface<int> {
 protected:
  // Some values are frequent, some rare, and a few long enough to end a segment early.
  const std::string& value() {
    const std::uint64_t number = prng.below(prng.chance(1, 3) ? 3 : 300);
    return texts.emplace_back(std::to_string(number) + std::string(number == 5 ? 9000 : 0, '.'));
  }
  Operation random_read() {
    const std::int64_t index = prng.between(-700, 700);
    switch (prng.below(4)) {
      case 0:
        return on(OpCode::list_range, {}, index, index + prng.between(0, 200));
      case 1:
        return on(OpCode::list_index, {}, index);
      default:
        Operation find = on(OpCode::list_find, value(), prng.between(-9, 9), prng.between(0, 5));
        if (prng.chance(1, 3)) {
          find.key2 = texts.emplace_back(std::to_string(prng.below(600)));
        }
        return find;
    }
  }
  Operation random_push() {
    std::string items;
    for (std::uint64_t left = 1 + prng.below(40); left > 0; --left) {
      codec::append_item(items, value());
    }
    return on(OpCode::list_push, texts.emplace_back(items));
  }
  Operation random_write() {
    switch (prng.below(8)) {
      case 0:
        return random_push();
      case 1:
        return on(OpCode::list_pop, {}, prng.between(1, 6));
      case 2:
        return on(OpCode::list_set, value(), prng.between(-700, 700));
      case 3:
        return on(OpCode::list_trim, {}, prng.between(0, 3), prng.between(-3, -1));
      case 4:
      case 5: {
        Operation insert = on(OpCode::list_insert, value());
        insert.key2 = value();
        return insert;
      }
      default:
        return on(OpCode::list_remove, value(), prng.between(-4, 4));
    }
  }
  std::vector<std::string> random_commands() {
    std::vector<std::string> commands;
    for (std::uint64_t left = 1 + prng.below(5); left > 0; --left) {
      Operation operation = prng.chance(1, 3) ? random_read() : random_write();
      operation.flags |= prng.chance(1, 2) ? codec::kListLeft : 0;
      commands.push_back(command({operation}));
    }
    return commands;
  }
  static std::string dry_run(StateMachine& machine, const std::vector<std::string>& commands) {
    const auto layer = machine.begin_dry_run(machine.log_time()).value();
    std::string results;
    for (const std::string& each : commands) {
      EXPECT_TRUE(layer->execute(each, results).has_value());
    }
    return text_of(results);
  }

  base::Prng prng{static_cast<std::uint64_t>(GetParam())};
  std::deque<std::string> texts;
};

TEST_P(LongListModel, SegmentsChangeNoResult) {
  push(600, [this](int) { return value(); });
  for (int i = 0; i < 250 && !HasFailure(); ++i) {
    apply(random_commands());
    run(random_read());
    const std::vector<std::string> tried = random_commands();
    EXPECT_EQ(dry_run(segmented, tried), dry_run(plain.machine(), tried));
    if (prng.chance(1, 50)) {
      segmented.release_memory();
      run(random_read());
      segmented.use_memory();
    }
  }
  EXPECT_EQ(segmented.state_hash(), plain.hash());
}

INSTANTIATE_TEST_SUITE_P(Seeds, LongListModel, ::testing::Range(1, 5));

}  // namespace
}  // namespace ostraka::kv::testing
