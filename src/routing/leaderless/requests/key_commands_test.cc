// Tests commands with forged contexts, unseen TTL changes and collected tombstones.
#include "routing/leaderless/requests/key_commands.h"

#include "codec/leaderless/siblings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <limits>
#include <string>

namespace ostraka::leaderless {
namespace {

using codec::OpCode;
using ::testing::HasSubstr;

class LeaderlessKeyCommands : public ::testing::Test {
 protected:
  static constexpr std::int64_t kSkewMs = 500;

  // The first non-array value of the result; empty for OK and nil.
  std::string run(Record& record, codec::Operation operation) {
    operation.key = "k";
    std::string encoded;
    codec::ResultWriter results(encoded);
    const Dot dot{std::max(clock(), record.highest_timestamp() + 1), actor_};
    carry_out(operation, {.dot = dot, .now_ms = now_ms_, .rule = rule_, .clock_skew_ms = kSkewMs},
              record, results);
    EXPECT_TRUE(decode_record(encode(record)).has_value());
    codec::ResultReader reader(encoded);
    codec::ResultValue value;
    while (reader.take(value) && value.kind == codec::ValueKind::array) {
    }
    return value.kind == codec::ValueKind::integer ? std::to_string(value.integer)
                                                   : std::string(value.bytes);
  }
  std::string context(Record record) {
    return run(record, {.code = OpCode::get, .flags = codec::kGetSiblings});
  }
  std::string put(Record& record, const std::string& given) {
    return run(record,
               {.code = OpCode::set, .flags = codec::kSetInContext, .key2 = given, .value = "0"});
  }
  std::string get(Record& record) { return run(record, {.code = OpCode::get}); }
  void add(Record& record, std::int64_t amount) {
    run(record, {.code = OpCode::increment, .number = amount});
  }
  void set_for(Record& record, std::int64_t ms) {
    run(record, {.code = OpCode::set_for, .expiry_ms = ms, .value = "5"});
  }
  [[nodiscard]] HlcTimestamp clock() const {
    return static_cast<HlcTimestamp>(now_ms_) * kTimestampsPerMs;
  }

  std::int64_t now_ms_ = 1'000;
  Actor actor_{1};
  model::ConflictRule rule_ = model::ConflictRule::siblings;
  Record here_;
  Record there_;
};

TEST_F(LeaderlessKeyCommands, AContextIsNoFurtherAheadThanAClockOrTheRecord) {
  const HlcTimestamp limit = clock() + kSkewMs * kTimestampsPerMs;
  for (const HlcTimestamp floor : {std::numeric_limits<HlcTimestamp>::max() / 2 - 1, limit + 1}) {
    there_.seen.floor = floor;
    EXPECT_THAT(put(here_, context(there_)), HasSubstr("ahead"));
    EXPECT_EQ(here_, Record());
  }
  there_.seen.floor = limit;
  EXPECT_EQ(put(here_, context(there_)), "");
  EXPECT_EQ(put(here_, context(here_)), "");
}

TEST_F(LeaderlessKeyCommands, AContextCannotAddACounterShareThatOutranksTheNextIncrement) {
  there_.tallies.push_back({.first = {2 * clock(), Actor(2)}, .counted = {1, 1}});
  EXPECT_THAT(put(here_, context(there_)), HasSubstr("counter"));
  add(here_, 1);
  EXPECT_EQ(get(here_), "1");
}

TEST_F(LeaderlessKeyCommands, ContextsDoNotPileUpActors) {
  for (std::uint64_t actor = 1; actor <= kActorsMax; ++actor) {
    there_.seen.add({1, Actor(actor)});
  }
  EXPECT_EQ(put(here_, context(there_)), "");
  there_.seen.latest = {{1, Actor(kActorsMax + 1)}};
  EXPECT_THAT(put(here_, context(there_)), HasSubstr("too many"));
  actor_ = Actor(kActorsMax + 2);
  EXPECT_EQ(put(here_, ""), "");
  EXPECT_EQ(put(here_, context(here_)), "");
}

TEST_F(LeaderlessKeyCommands, ContextsOfACollectedCounterDoNotSpoilTheNextOne) {
  add(here_, 3);
  const std::string at_three = context(here_);
  add(here_, 2);
  const std::string at_five = context(here_);
  EXPECT_EQ(put(here_, at_three), "");
  EXPECT_EQ(get(here_), "2");
  here_ = Record();
  ++now_ms_;
  EXPECT_THAT(put(here_, at_three), HasSubstr("counter"));
  add(here_, 1);
  EXPECT_THAT(put(here_, at_five), HasSubstr("counter"));
  EXPECT_EQ(get(here_), "1");
}

TEST_F(LeaderlessKeyCommands, AnIncrementLeavesAnExpiryThatItHasNotSeen) {
  set_for(there_, 1);
  Record expired = there_;
  ++now_ms_;
  set_for(there_, 10);
  now_ms_ += 2;
  actor_ = Actor(2);
  for (Record* const stale : {&here_, &expired}) {
    add(*stale, 1);
    merge(*stale, there_, rule_);
    EXPECT_EQ(get(*stale), "6");
    EXPECT_EQ(stale->lifetime.expiry_ms, 1'011);
  }
}

TEST_F(LeaderlessKeyCommands, ANotedExpiryHoldsByEveryClockAndUndoesNoWriteThatItHasMissed) {
  set_for(here_, 10);
  const Record unaware = here_;
  Record persisted = here_;
  run(persisted, {.code = OpCode::persist});
  EXPECT_FALSE(note_expiry(here_, now_ms_ + 10));
  EXPECT_TRUE(note_expiry(here_, now_ms_ + 11));
  EXPECT_FALSE(note_expiry(here_, now_ms_ + 11));
  const auto merged_with = [this](Record other) {
    merge(other, here_, rule_);
    return get(other);
  };
  EXPECT_EQ(merged_with(unaware), "");
  EXPECT_EQ(merged_with(persisted), "5");
  now_ms_ += 20;
  Record counted_anew = unaware;
  add(counted_anew, 1);
  EXPECT_EQ(merged_with(counted_anew), "1");
}

TEST_F(LeaderlessKeyCommands, AnExpiredValueIsNotRevivedByTheTtlOfAConcurrentWrite) {
  set_for(here_, 10);
  add(here_, 95);
  // Written before the expiry, and merged after it.
  ++now_ms_;
  actor_ = Actor(2);
  run(there_, {.code = OpCode::set, .value = "fresh"});
  run(there_, {.code = OpCode::remove});
  now_ms_ += 20;
  Record other_way = there_;
  merge_at(other_way, here_, rule_, now_ms_);
  merge_at(here_, there_, rule_, now_ms_);
  EXPECT_EQ(here_, other_way);
  EXPECT_FALSE(here_.has_content());
  add(here_, 1);
  EXPECT_EQ(get(here_), "1");
}

TEST_F(LeaderlessKeyCommands, AReplicaThatMissedAnExtensionOfTheTtlLosesNothing) {
  set_for(here_, 10);
  add(here_, 1);
  there_ = here_;
  actor_ = Actor(2);
  add(here_, 100);
  ++now_ms_;
  run(there_, {.code = OpCode::persist});
  now_ms_ += 20;
  merge_at(here_, there_, rule_, now_ms_);
  EXPECT_EQ(get(here_), "106");
}

TEST_F(LeaderlessKeyCommands, ACounterThatBeginsAgainHasNoExpiredShareThatItsWriterMissed) {
  add(here_, 60);
  run(here_, {.code = OpCode::expire_in, .expiry_ms = 10});
  there_ = here_;
  actor_ = Actor(2);
  add(there_, 40);
  now_ms_ += 20;
  actor_ = Actor(1);
  add(here_, 1);
  merge_at(here_, there_, rule_, now_ms_);
  EXPECT_EQ(get(here_), "1");
}

TEST_F(LeaderlessKeyCommands, ATombstoneThatReturnsBringsNoExpiry) {
  set_for(there_, 10);
  const Record before = there_;
  run(there_, {.code = OpCode::remove});
  EXPECT_TRUE(write_tombstone(there_));
  merge(there_, before, rule_);
  EXPECT_FALSE(write_tombstone(there_));
  now_ms_ += 100;
  add(here_, 1);
  merge(here_, there_, rule_);
  EXPECT_EQ(get(here_), "1");
}

TEST_F(LeaderlessKeyCommands, ATombstoneIsBehindTheClockOnlyWhenABlindWriteOutvotesIt) {
  rule_ = model::ConflictRule::last_writer_wins;
  actor_ = Actor(2);
  run(there_, {.code = OpCode::remove});
  actor_ = Actor(1);
  for (now_ms_ = 998; now_ms_ < 1'003; ++now_ms_) {
    here_ = Record();
    run(here_, {.code = OpCode::set, .value = "v"});
    merge(here_, there_, rule_);
    EXPECT_EQ(is_behind_clock(there_, now_ms_), get(here_) == "v") << now_ms_;
  }
}

}  // namespace
}  // namespace ostraka::leaderless
