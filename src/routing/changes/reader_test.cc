// Tests the reader, its tracker and its merge against a model of the shards.
#include "routing/changes/reader.h"

#include "base/testing/seeds_test.h"
#include "platform/sim_ports/sim_executor.h"
#include "routing/changes/streams.h"
#include "routing/changes/testing/fake_shards_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <tuple>
#include <vector>

namespace ostraka::changes {
namespace {

using base::Duration;
using ::testing::ElementsAre;
using testing::FakeShards;
using Values = std::vector<std::string>;
using Numbered = std::tuple<codec::Timestamp, std::uint32_t, std::string>;

struct World {
  explicit World(std::uint64_t seed = 1, StreamOptions options = {})
      : executor(scheduler, clock, seed),
        shards(executor, seed),
        streams(executor, shards, options) {}

  void run(std::int64_t ms) { scheduler.run_until(scheduler.now() + Duration::milliseconds(ms)); }
  std::unique_ptr<Reader> open(Start start) { return streams.open(shards.record, start); }
  void split_into(int count) {
    for (int i = 1; i < count; ++i) {
      shards.split(key_in(i));
    }
    shards.refresh_map();
  }
  static std::string key_in(int shard) { return std::to_string(10'000 + shard); }

  // Takes changes until the reader stops loading, for at most `ms`. Only its wakeups drive it.
  base::Result<Progress> take(Reader& reader, Batch& batch, const Limits& limits = {},
                              int ms = 20'000) {
    base::Result<Progress> progress = reader.take(batch, limits);
    std::function<void()> again = [&] {
      progress = reader.take(batch, limits);
      held_max = std::max(held_max, reader.held_bytes());
      if (progress == Progress::loading) {
        reader.wait(again);
      }
    };
    reader.wait(again);
    for (; ms > 0 && progress == Progress::loading; --ms) {
      run(1);
    }
    reader.wait(nullptr);
    return progress;
  }
  // The new values of the acknowledged changes.
  Values values(Reader& reader, const Limits& limits = {}) {
    reader.catch_up();
    Batch batch;
    const base::Result<Progress> progress = take(reader, batch, limits);
    EXPECT_TRUE(progress.has_value() && *progress != Progress::loading);
    Values all;
    for (const Event& event : batch.events) {
      all.emplace_back(*event.change.new_value);
    }
    return all;
  }
  std::optional<base::ErrorCode> error_of(Reader& reader) {
    reader.catch_up();
    Batch batch;
    const base::Result<Progress> progress = take(reader, batch);
    return progress.has_value() ? std::nullopt : std::optional(progress.error().code);
  }

  sim_ports::SimScheduler scheduler;
  sim_ports::SimClock clock;
  sim_ports::SimExecutor executor;
  FakeShards shards;
  Streams streams;
  std::size_t held_max = 0;
};

std::vector<Numbered> expected_stream(const FakeShards& shards) {
  std::vector<Numbered> all;
  for (const auto& [id, writes] : shards.rows) {
    for (const FakeShards::Write& write : writes) {
      const bool continues = !all.empty() && std::get<0>(all.back()) == id.timestamp;
      all.emplace_back(id.timestamp, continues ? std::get<1>(all.back()) + 1 : 1, write.value);
    }
  }
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (i + 1 == all.size() || std::get<0>(all[i + 1]) != std::get<0>(all[i])) {
      std::get<1>(all[i]) = kLastRank;
    }
  }
  return all;
}

// Writes, transactions whose intents are resolved one by one, splits and merges.
class RandomHistory {
 public:
  RandomHistory(FakeShards& shards, std::uint64_t seed) : shards_(shards), prng_(seed) {}

  void step() {
    const std::string key = any_key();
    const std::string other = any_key();
    const std::uint64_t choice = prng_.below(20);
    if (choice == 0) {
      shards_.split(key);
    } else if (choice == 1) {
      shards_.merge(key);
    } else if (choice == 2) {
      shards_.refresh_map();
    } else if (choice < 9) {
      resolve_one();
    } else if (shards_.is_locked(key) || shards_.is_locked(other) || key == other) {
      return;
    } else if (choice < 11) {
      const codec::Timestamp commit = std::max(shards_.prepare(key), shards_.prepare(other));
      unresolved_.emplace_back(key, commit);
      unresolved_.emplace_back(other, commit);
    } else {
      shards_.write({{key, next_value()}, {key, next_value()}});
    }
  }
  bool resolve_one() {
    if (unresolved_.empty()) {
      return false;
    }
    std::swap(unresolved_[prng_.below(unresolved_.size())], unresolved_.back());
    shards_.resolve({unresolved_.back().first, next_value()}, unresolved_.back().second);
    unresolved_.pop_back();
    return true;
  }

 private:
  std::string any_key() { return {static_cast<char>('a' + prng_.below(12))}; }
  std::string next_value() { return std::to_string(++values_); }

  FakeShards& shards_;
  base::Prng prng_;
  std::vector<std::pair<std::string, codec::Timestamp>> unresolved_;
  int values_ = 0;
};

TEST(ChangeReader, YieldsEveryChangeOnceThroughSplitsMergesFailuresAndResumption) {
  for (std::uint64_t seed = 1; seed <= base::testing::seeds_tried(25, 10); ++seed) {
    SCOPED_TRACE(seed);
    base::Prng prng(seed);
    const StreamOptions options{.reader_bytes = std::size_t{64} << prng.below(10)};
    World world(seed, options);
    Streams other_node(world.executor, world.shards, options);
    world.shards.failures_per_100 = prng.below(4);
    RandomHistory history(world.shards, prng.next());
    ChangeId cursor = ChangeId::end_of(world.shards.complete_after);
    std::unique_ptr<Reader> reader = world.open(Start::after(cursor));
    std::vector<Numbered> seen;
    const auto note = [&](const Batch& batch) {
      for (const Event& event : batch.events) {
        seen.emplace_back(event.id.timestamp, event.id.rank, *event.change.new_value);
        cursor = event.id;
      }
    };
    for (int step = 0; step < 1'000; ++step) {
      history.step();
      world.run(static_cast<std::int64_t>(prng.below(4)));
      Batch batch;
      ASSERT_TRUE(reader->take(batch, {.changes = 1 + prng.below(7)}).has_value());
      note(batch);
      if (prng.chance(1, 60)) {
        Streams& node = prng.chance(1, 2) ? world.streams : other_node;
        if (prng.chance(1, 2)) {
          node.park(std::move(reader));
        }
        reader = node.open(world.shards.record, Start::after(cursor));
      }
    }
    EXPECT_FALSE(seen.empty());
    while (history.resolve_one()) {
    }
    reader->catch_up();
    Batch rest;
    ASSERT_EQ(world.take(*reader, rest, {.changes = 10'000}), Progress::caught_up);
    note(rest);
    ASSERT_EQ(seen, expected_stream(world.shards));
  }
}

TEST(ChangeReader, AnIdleStreamCostsNoEntriesAndAStreamWithoutReadersNoRequests) {
  World world;
  world.split_into(4);
  world.shards.write({{"a", "1"}});
  std::unique_ptr<Reader> first = world.open(Start::oldest());
  std::unique_ptr<Reader> second = world.open(Start::oldest());
  EXPECT_THAT(world.values(*first), ElementsAre("1"));
  EXPECT_THAT(world.values(*second), ElementsAre("1"));
  const std::size_t closings = world.shards.closings;
  EXPECT_EQ(world.shards.pages, 2U) << "only the shard with the change is read";
  world.run(2'000);
  const std::size_t before = world.shards.requests;
  world.run(5'000);
  EXPECT_EQ(world.shards.closings, closings);
  EXPECT_LE(world.shards.requests - before, 4 * 5 * 20U) << "20 polls per shard and second";
  ASSERT_EQ(world.streams.status().size(), 1U);
  EXPECT_EQ(world.streams.status().front().readers, 2U);
  EXPECT_LT(world.streams.status().front().lag, Duration::milliseconds(80));

  first.reset();
  world.streams.park(std::move(second));
  world.run(6'000);
  EXPECT_TRUE(world.streams.status().empty());
  const std::size_t requests = world.shards.requests;
  world.run(5'000);
  EXPECT_EQ(world.shards.requests, requests);
}

TEST(ChangeReader, APendingTransactionHoldsTheStreamBackAndIsNamed) {
  World world;
  world.split_into(3);
  const std::unique_ptr<Reader> reader = world.open(Start::now());
  EXPECT_THAT(world.values(*reader), ElementsAre());
  const codec::Timestamp prepared = world.shards.prepare(World::key_in(1));
  world.run(10);
  world.shards.write({{"z", "later"}});
  reader->catch_up();
  Batch batch;
  EXPECT_EQ(world.take(*reader, batch, {}, 2'000), Progress::loading);
  EXPECT_TRUE(batch.events.empty());
  const StreamStatus status = world.streams.status().front();
  ASSERT_TRUE(status.holdup.has_value());
  EXPECT_EQ(status.holdup->to_string(), "shard 3 has a pending transaction");
  EXPECT_GT(status.lag, Duration::milliseconds(1'900));

  world.shards.resolve({World::key_in(1), "earlier"}, prepared);
  EXPECT_THAT(world.values(*reader), ElementsAre("earlier", "later"));
  EXPECT_FALSE(world.streams.status().front().holdup.has_value());
}

TEST(ChangeReader, AnUnavailableShardIsNamedAndWaitedFor) {
  World world;
  world.split_into(3);
  world.shards.shard_of("z").is_down = true;
  world.shards.write({{"0", "1"}});
  const std::unique_ptr<Reader> reader = world.open(Start::oldest());
  Batch batch;
  EXPECT_EQ(world.take(*reader, batch, {}, 3'000), Progress::loading);
  ASSERT_TRUE(reader->holdup().has_value());
  EXPECT_THAT(reader->holdup()->to_string(), ::testing::StartsWith("shard 4 does not answer"));
  world.shards.shard_of("z").is_down = false;
  EXPECT_THAT(world.values(*reader), ElementsAre("1"));
}

TEST(ChangeReader, LargeRowsInManyShardsAreMergedWithinTheBudget) {
  constexpr std::size_t kBudget = 100'000;
  constexpr std::size_t kValue = 30'000;
  World world(1, {.reader_bytes = kBudget});
  world.split_into(50);
  for (int i = 0; i < 150; ++i) {  // all at one timestamp
    world.shards.write({{World::key_in(i % 50), std::string(kValue, 'v') + std::to_string(i)}});
  }
  const std::unique_ptr<Reader> reader = world.open(Start::oldest());
  Values expected;
  for (const Numbered& each : expected_stream(world.shards)) {
    expected.push_back(std::get<2>(each));
  }
  EXPECT_TRUE(world.values(*reader, {.bytes = 200 * kValue}) == expected);
  EXPECT_LT(world.held_max, kBudget + (4 * kValue));
}

TEST(ChangeReader, StopsAtEachLimitAndContinuesThere) {
  World world;
  const codec::Timestamp first = world.shards.write({{"a", "1"}, {"a", "2"}, {"a", "3"}});
  world.run(5);
  const codec::Timestamp second = world.shards.write({{"a", "4"}, {"a", "5"}});
  const std::unique_ptr<Reader> at_the_end = world.open(Start::now());
  EXPECT_THAT(world.values(*at_the_end), ElementsAre());  // the frontier now covers both rows
  std::unique_ptr<Reader> reader = world.open(Start::oldest());
  EXPECT_THAT(world.values(*reader, {.changes = 1}), ElementsAre("1"));
  EXPECT_THAT(world.values(*reader, {.bytes = 1}), ElementsAre("2"));

  const std::size_t pages = world.shards.pages;
  world.streams.park(std::move(reader));
  reader = world.open(Start::after({.timestamp = first, .rank = 2}));
  EXPECT_THAT(world.values(*reader, {.last = ChangeId::end_of(first + 1)}), ElementsAre("3"));
  EXPECT_THAT(world.values(*reader, {.last = {.timestamp = second, .rank = 1}}), ElementsAre("4"));
  EXPECT_THAT(world.values(*reader), ElementsAre("5"));
  EXPECT_EQ(world.shards.pages, pages) << "the parked reader has kept its page";
}

TEST(ChangeReader, OnlyACursorThatHasMissedChangesExpires) {
  World world;
  const codec::Timestamp first = world.shards.write({{"a", "1"}, {"a", "2"}});
  world.run(1'000);
  world.shards.trim(world.shards.time());
  world.shards.write({{"a", "3"}});
  EXPECT_EQ(world.error_of(*world.open(Start::after({.timestamp = first, .rank = 1}))),
            base::ErrorCode::cursor_too_old);
  EXPECT_THAT(world.values(*world.open(Start::after(ChangeId::end_of(first)))), ElementsAre("3"));
  EXPECT_THAT(world.values(*world.open(Start::oldest())), ElementsAre("3"));
}

TEST(ChangeReader, RetentionThatOvertakesAViewFailsACursorButNotAReaderOfTheOldestChange) {
  World world;
  const ChangeId start = ChangeId::end_of(world.shards.complete_after);
  const codec::Timestamp first = world.shards.write({{"a", "1"}});
  world.run(5);
  world.shards.write({{"a", "2"}});
  const std::unique_ptr<Reader> keeps_the_view = world.open(Start::oldest());
  EXPECT_THAT(world.values(*keeps_the_view), ElementsAre("1", "2"));
  const std::unique_ptr<Reader> oldest = world.open(Start::oldest());
  const std::unique_ptr<Reader> fixed = world.open(Start::after(start));
  Batch none;
  EXPECT_EQ(oldest->take(none, {}), Progress::loading);
  EXPECT_EQ(fixed->take(none, {}), Progress::loading);
  world.shards.trim(first);
  EXPECT_THAT(world.values(*oldest), ElementsAre("2"));
  EXPECT_EQ(world.error_of(*fixed), base::ErrorCode::cursor_too_old);
}

TEST(ChangeReader, NowSeparatesEarlierFromLaterWritesWhateverTheNodesClock) {
  for (const std::int64_t skew_ms : {0, -5, -3'600'000, 3'600'000}) {
    World world;
    world.shards.skew_ms = skew_ms;
    world.split_into(3);
    world.shards.shard_of("z").clock += 90'000;  // ahead of the other shards
    world.shards.write({{"z", "before"}});
    const std::unique_ptr<Reader> reader = world.open(Start::now());
    EXPECT_THAT(world.values(*reader, {.changes = 0}), ElementsAre());
    world.shards.write({{"0", "after"}});
    world.run(200);
    EXPECT_THAT(world.values(*reader), ElementsAre("after")) << skew_ms;
  }
}

TEST(ChangeReader, AKeyspaceWithoutAStreamFailsUnlessItsShardsAreStillStartingIt) {
  World world;
  world.shards.retention_ms = 0;
  const std::unique_ptr<Reader> failed = world.open(Start::oldest());
  EXPECT_EQ(world.error_of(*failed), base::ErrorCode::not_found);

  world.shards.record.declares_stream = true;
  const std::unique_ptr<Reader> reader = world.open(Start::oldest());
  world.run(500);
  EXPECT_EQ(reader->holdup().value_or(Holdup()).reason, "has not started to record changes");
  world.shards.retention_ms = 1'000;
  world.shards.write({{"a", "1"}});
  EXPECT_THAT(world.values(*reader), ElementsAre("1"));
}

TEST(ChangeReader, AfterAnUnsafeRecoveryNowWaitsUntilTheLogIsCompleteAgain) {
  World world;
  world.split_into(2);
  const std::unique_ptr<Reader> earlier = world.open(Start::now());
  EXPECT_THAT(world.values(*earlier), ElementsAre());
  world.shards.complete_after = world.shards.time() + codec::kTimestampSkewMax;
  EXPECT_EQ(world.error_of(*earlier), base::ErrorCode::cursor_too_old);

  const std::unique_ptr<Reader> reader = world.open(Start::now());
  Batch batch;
  EXPECT_EQ(world.take(*reader, batch, {}, 10'000), Progress::loading);
  EXPECT_LE(world.shards.shard_of("z").clock, world.shards.time() + 1'000);
  EXPECT_EQ(world.take(*reader, batch), Progress::caught_up);
  world.shards.write({{"a", "1"}});
  EXPECT_THAT(world.values(*reader), ElementsAre("1"));
}

// Writes to one of 1,000 shards for ten seconds. Returns the closing entries per second.
std::size_t closings_per_second(World& world) {
  world.split_into(1'000);
  for (int i = 0; i < 100; ++i) {
    world.shards.write({{"0", "busy"}});
    world.run(100);
  }
  return world.shards.closings / 10;
}

TEST(ChangeReader, IdleShardsAreClosedAheadWhichDelaysTheirFirstWrite) {
  World world;
  const std::unique_ptr<Reader> reader = world.open(Start::oldest());
  EXPECT_LE(closings_per_second(world), 510U);
  EXPECT_LE(world.shards.shard_of("z").clock, world.shards.time() + 2'000'000);
  world.shards.write({{"z", "woken"}});
  world.run(3'000);
  Batch batch;
  EXPECT_EQ(world.take(*reader, batch), Progress::caught_up);
  ASSERT_EQ(batch.events.size(), 101U);
  EXPECT_EQ(batch.events.back().change.new_value, "woken");
}

TEST(ChangeReader, AKeyspaceWithCommitWaitIsNeverClosedAhead) {
  World world;
  world.shards.record.needs_real_time = true;
  const std::unique_ptr<Reader> reader = world.open(Start::oldest());
  EXPECT_THAT(closings_per_second(world),
              ::testing::AllOf(::testing::Gt(600), ::testing::Le(2'100)));
  EXPECT_LE(world.shards.shard_of("z").clock, world.shards.time() + 1);
}

}  // namespace
}  // namespace ostraka::changes
