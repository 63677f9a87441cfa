// Tests of hash field expiry: reads on an idle shard, space reclamation, and that expiries move
// with their keys. field_expiry_model_test.cc tests the results of the operations.
#include "codec/types/field_expiry.h"

#include "codec/types/collection.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <limits>
#include <string>

namespace ostraka::kv::testing {
namespace {

class FieldExpiry : public ::testing::Test, public ReadClock {
 protected:
  static constexpr model::ShardId kFirst{2};
  static constexpr model::ShardId kSecond{3};
  static constexpr std::int64_t kForEver = 0;

  FieldExpiry() {
    replica.define({.keyspace = model::kPartitionedFirst,
                    .partition = model::Partition::range,
                    .lower = {},
                    .upper = {},
                    .epoch = model::Epoch(1)});
  }

  static Operation on(OpCode code, base::ByteView key, base::ByteView list = {}) {
    return {.code = code,
            .keyspace = model::kPartitionedFirst,
            .flags = codec::flags_for(codec::DataType::hash),
            .key = key,
            .value = list};
  }
  static std::string field(int number) {
    std::string list;
    codec::append_item(list, std::to_string(number));
    return list;
  }
  // Fields [first, end), each with its name as value.
  void put(base::ByteView key, int first, int end, std::int64_t for_ms) {
    std::string list;
    for (int i = first; i < end; ++i) {
      list += field(i) + field(i);
    }
    Operation operation = on(OpCode::field_put, key, list);
    operation.flags = for_ms == kForEver ? 0 : codec::kFieldSetsExpiry | codec::kFieldFromNow;
    operation.expiry_ms = for_ms;
    ASSERT_EQ(replica.run(operation), "1");
  }
  // One expiry step of the leader, for up to 100 fields. Returns false if nothing was due.
  static bool step(Replica& leader) {
    while (leader.machine().collect_garbage(100)) {
    }
    const std::string removal =
        leader.machine().expired_command(base::WallTime::from_milliseconds(leader.now_ms), 25);
    return !removal.empty() && !leader.apply({}, {removal}).empty();
  }
  int rows(port::Family family = port::Family::history) {
    int count = 0;
    const auto it = world.engine().iterate({.family = family, .lower = {}, .upper = {}});
    for (it->seek_first(); it->valid(); it->next()) {
      ++count;
    }
    return count;
  }
  // Reads with a clock that is `ms` ahead of the log time.
  std::string read_later(std::int64_t ms, const Operation& operation) {
    ahead_ms = ms;
    std::string results;
    const base::Status status = replica.machine().read(command({operation}), results, this);
    return !status && status.error().code == base::ErrorCode::too_stale ? "waits"
                                                                        : text_of(results);
  }
  base::WallTime log_time() override {
    return base::WallTime::from_milliseconds(replica.now_ms + ahead_ms);
  }

  std::int64_t ahead_ms = 0;
  const StateMachineOptions options{.learns_bounds = true, .write_behind_bytes = 0};
  World world;
  Replica replica{world, kFirst, {}, options};
};

TEST_F(FieldExpiry, AReadWaitsForTheLogOnlyWhenItsAnswerIsOverByItsClock) {
  for (const int size : {3, 300}) {
    put("h", 2, size, 30);
    put("h", 1, 2, 20);
    put("h", 0, 1, 10);
    replica.advance_time(10);
    for (const OpCode code : {OpCode::element_get, OpCode::field_expiries, OpCode::element_count,
                              OpCode::element_all, OpCode::element_random, OpCode::key_version}) {
      EXPECT_NE(read_later(9, on(code, "h", field(1))), "waits") << static_cast<int>(code);
      EXPECT_EQ(read_later(10, on(code, "h", field(1))), "waits") << static_cast<int>(code);
    }
    EXPECT_EQ(read_later(19, on(OpCode::element_get, "h", field(2))), "[\"2\"]");
    EXPECT_EQ(read_later(19, on(OpCode::exists, "h")), "1");
    EXPECT_EQ(read_later(20, on(OpCode::exists, "h")), "waits");
    EXPECT_EQ(read_later(20, on(OpCode::count, "")), "waits");
  }
}

TEST_F(FieldExpiry, SpaceComesBackInBoundedStepsThatHashesShare) {
  for (const char* const key : {"a", "b"}) {
    put(key, 0, 1, kForEver);
    put(key, 1, 501, 10);
  }
  EXPECT_FALSE(step(replica));
  EXPECT_EQ(replica.machine().idle_until().as_milliseconds(), replica.now_ms + 10);
  replica.advance_time(10);
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(replica.read(on(OpCode::element_count, "a")), "1");
    EXPECT_EQ(rows(port::Family::expiry), 2);
    EXPECT_TRUE(step(replica));
  }
  EXPECT_EQ(rows(), 2);
  EXPECT_EQ(rows(port::Family::expiry), 0);
}

TEST_F(FieldExpiry, AHashThatHasNoFieldLeftGoesInOneStep) {
  put("h", 0, 500, 5);
  put("h", 500, 1000, 10);
  replica.advance_time(10);
  EXPECT_TRUE(step(replica));
  EXPECT_FALSE(step(replica));
  EXPECT_EQ(rows() + rows(port::Family::data), 0);
}

TEST_F(FieldExpiry, AHashDoesNotGrowWhenTheLeaderFallsBehind) {
  put("h", 0, 1, kForEver);
  put("h", 100, 200, 1);
  const int at_first = rows();
  for (int i = 2; i < 10; ++i) {
    replica.advance_time(1);
    put("h", i * 100, i * 100 + 100, 1);
  }
  EXPECT_EQ(rows(), at_first);
}

TEST_F(FieldExpiry, ExpiriesGoThroughASplitAndAMerge) {
  put("z", 0, 1, kForEver);
  put("z", 1, 51, 10);
  put("z", 51, 101, 20);
  replica.split(kSecond, "m");
  Replica right(world, kSecond, {}, options);
  right.advance_time(10);
  EXPECT_EQ(right.read(on(OpCode::element_count, "z")), "51");
  EXPECT_TRUE(step(right));
  const model::Epoch epoch = replica.machine().bounds()->epoch;
  right.merge({.step = codec::MergeStep::freeze, .other = kFirst, .epoch = epoch});
  replica.told.others[kSecond] = &right.machine();
  replica.merge({.step = codec::MergeStep::absorb,
                 .other = kSecond,
                 .epoch = epoch,
                 .frozen_at = right.last(),
                 .bounds = *right.machine().bounds(),
                 .log_time = right.machine().log_time(),
                 .version = right.machine().newest_version()});
  EXPECT_EQ(replica.read(on(OpCode::element_count, "z")), "51");
  replica.advance_time(20);
  EXPECT_TRUE(step(replica));
  EXPECT_EQ(rows(), 1);
}

TEST_F(FieldExpiry, ASnapshotCarriesExpiries) {
  put("h", 0, 1, kForEver);
  put("h", 1, 101, 10);
  const auto ranges = replica.machine().ranges();
  const auto tables = world.engine().export_ranges(*world.engine().snapshot(), ranges, "out");
  ASSERT_TRUE(tables.has_value());
  ASSERT_TRUE(replica.machine().erase().has_value());
  ASSERT_EQ(rows(), 0);
  ASSERT_TRUE(world.engine().ingest_replacing(ranges, *tables, *world.engine().new_batch()));
  ASSERT_TRUE(replica.machine().reload().has_value());
  EXPECT_EQ(replica.read(on(OpCode::element_count, "h")), "101");
  replica.advance_time(10);
  EXPECT_TRUE(step(replica));
  EXPECT_EQ(rows(), 1);
}

TEST_F(FieldExpiry, WhatNoGatewaySendsDoesNoHarm) {
  put("h", 0, 1, std::numeric_limits<std::int64_t>::max());
  put("h", 1, 2, std::numeric_limits<std::int64_t>::min());
  const std::string both = field(0) + field(1);
  EXPECT_EQ(replica.read(on(OpCode::field_expiries, "h", both)),
            "[" + std::to_string(codec::kFieldExpiryMax) + ", -2]");
  EXPECT_EQ(replica.run(on(OpCode::field_put, "h", field(0))), "!bad_arguments");
  EXPECT_EQ(replica.run(on(OpCode::field_expire, "h", "\x7f")), "!bad_arguments");
  Operation short_expiry = on(OpCode::field_put, "h", both);
  short_expiry.key2 = "1234567";
  EXPECT_EQ(replica.run(short_expiry), "!bad_arguments");
}

}  // namespace
}  // namespace ostraka::kv::testing
