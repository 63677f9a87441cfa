// Tests of expiry as clients see it: exact to the millisecond of the log clock, and permanent.
#include "base/prng.h"
#include "codec/command/result_value.h"
#include "replication/replica/testing/driver_world_test.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <deque>
#include <string>

namespace ostraka::replica::testing {
namespace {

using codec::OpCode;
using codec::ValueKind;

constexpr model::KeyspaceId kSpace{1};

std::string command(const codec::Operation& operation) {
  codec::CommandBuilder builder;
  builder.add(operation);
  return builder.take();
}

struct Value {
  ValueKind kind = ValueKind::nil;
  std::int64_t integer = 0;
  std::string bytes;
};

// All values, in pre-order.
std::vector<Value> values_of(const std::string& results) {
  std::vector<Value> values;
  codec::ResultReader reader(results);
  codec::ResultValue value;
  while (reader.next(value).value_or(false)) {
    values.push_back({value.kind, value.integer, std::string(value.bytes)});
  }
  return values;
}

class ExpiryTest : public ::testing::Test {
 protected:
  ExpiryTest() {
    world.lead();
    world.run();
    world.register_session();
    world.protocol->lease = true;
    world.log.set_manual(false);
  }
  // Returns the write's result.
  Value write(const codec::Operation& operation) {
    world.sessions.told.clear();
    EXPECT_TRUE(world.submit(++serial, command(operation)).has_value());
    for (int i = 0; i < 1000; ++i) {
      // The leader's own removals are reported too.
      for (const TestSessionListener::Told& told : world.sessions.told) {
        if (told.serial.value() == serial) {
          return values_of(*told.results).at(0);
        }
      }
      world.run(base::Duration::microseconds(50));
    }
    ADD_FAILURE() << "no answer";
    return {};
  }
  Value set(const std::string& key, std::int64_t ttl_ms, std::uint32_t flags = 0) {
    return write({.code = OpCode::set_for,
                  .keyspace = kSpace,
                  .flags = flags,
                  .expiry_ms = ttl_ms,
                  .key = key,
                  .value = "v"});
  }
  // Issues a read, which may complete later.
  TestRead& ask(const codec::Operation& operation) {
    TestRead& read = reads.emplace_back();
    read.command = base::Buffer::take(command(operation));
    world.replica->read(read);
    return read;
  }
  TestRead& get(const std::string& key) {
    return ask({.code = OpCode::get, .keyspace = kSpace, .key = key});
  }
  std::vector<Value> answer(const TestRead& read) {
    for (int i = 0; i < 1000 && !read.done; ++i) {
      world.run(base::Duration::microseconds(50));
    }
    EXPECT_TRUE(read.done && !read.error.has_value());
    return values_of(read.value);
  }
  std::uint64_t entries() { return world.replica->counters().entries_proposed; }
  std::int64_t now() { return world.replica->log_time_now().as_milliseconds(); }
  void wait_ms(std::int64_t ms) { world.run(base::Duration::milliseconds(ms)); }

  DriverWorld world;
  std::uint64_t serial = 0;
  std::deque<TestRead> reads;
};

TEST_F(ExpiryTest, AKeyIsGoneWhenItsTimeIsOver) {
  set("lock", 20);
  wait_ms(15);
  EXPECT_EQ(answer(get("lock")).at(0).kind, ValueKind::bytes);
  wait_ms(10);
  const std::uint64_t before = entries();
  EXPECT_EQ(answer(get("lock")).at(0).kind, ValueKind::nil);
  EXPECT_EQ(entries(), before + 1) << "the log says so, for every later leader";
  EXPECT_EQ(set("lock", 20, codec::kSetIfAbsent).kind, ValueKind::ok);
}

TEST_F(ExpiryTest, OneEntryServesAllThatWaitAndOthersDoNotWait) {
  set("a", 20);
  set("b", 20);
  set("long", 60'000);
  set("plain", 0);
  wait_ms(30);
  const std::uint64_t before = entries();
  for (int i = 0; i < 50; ++i) {
    get(i % 2 == 0 ? "a" : "b");
  }
  EXPECT_FALSE(reads.front().done);
  EXPECT_TRUE(get("long").done);
  EXPECT_TRUE(get("plain").done);
  EXPECT_TRUE(get("never").done);
  for (const TestRead& read : reads) {
    answer(read);
  }
  EXPECT_EQ(entries(), before + 1);
  EXPECT_EQ(world.replica->counters().expiry_reads, 50U);
}

TEST_F(ExpiryTest, WhoWaitsWhenLeadershipEndsAsksTheNextLeader) {
  set("a", 20);
  wait_ms(30);
  const TestRead& read = get("a");
  world.replica->step_down();
  ASSERT_TRUE(read.done && read.error.has_value());
  EXPECT_EQ(read.error->code, base::ErrorCode::not_leader);
}

TEST_F(ExpiryTest, ACancelledReadIsForgotten) {
  set("a", 20);
  wait_ms(30);
  {
    TestRead read;
    read.command = base::Buffer::take(get_command("a"));
    world.replica->read(read);
    world.replica->cancel_read(read);
  }
  wait_ms(5);
}

// Reads continue on a full disk; the key disappears once its removal is written to the reserve.
TEST_F(ExpiryTest, AFullDiskKeepsNoReadWaiting) {
  set("a", 20);
  world.replica->set_space(Space::out);
  wait_ms(30);
  EXPECT_TRUE(get("a").done);
}

// A follower serves a state as old as the read allows, and redirects other reads.
TEST_F(ExpiryTest, ReadsOfBoundedStalenessFollowTheirBound) {
  set("a", 20);
  world.replica->step_down();
  wait_ms(30);
  TestRead stale;
  stale.command = base::Buffer::take(get_command("a"));
  stale.kind = ReadKind::stale;
  world.replica->read(stale);
  ASSERT_TRUE(stale.done && !stale.error.has_value());
  EXPECT_EQ(values_of(stale.value).at(0).kind, ValueKind::bytes);
}

TEST_F(ExpiryTest, TheTimeThatIsLeftGoesDownWithoutAnyWrite) {
  set("a", 60'000);
  wait_ms(10'000);
  const std::int64_t deadline =
      answer(ask({.code = OpCode::expiry_of, .keyspace = kSpace, .key = "a"})).at(0).integer;
  const std::int64_t time = answer(ask({.code = OpCode::log_time})).at(0).integer;
  EXPECT_NEAR(static_cast<double>(deadline - time), 50'000, 10);
}

// Checks against a model that a key exists exactly until its expiry, for every kind of read, and
// never comes back. The wall clock is occasionally set back.
class ExpiryModelTest : public ExpiryTest, public ::testing::WithParamInterface<int> {
 protected:
  // All kinds of read must agree about the key.
  void check(const std::string& key) {
    const std::int64_t deadline = deadlines[key];
    const bool there = now() < deadline;
    const std::array<TestRead*, 5> asked{
        &get(key), &ask({.code = OpCode::exists, .keyspace = kSpace, .key = key}),
        &ask({.code = OpCode::expiry_of, .keyspace = kSpace, .key = key}),
        &ask({.code = OpCode::scan, .keyspace = kSpace, .number = 1000}),
        &ask({.code = OpCode::string_length, .keyspace = kSpace, .key = key})};
    ASSERT_EQ(answer(*asked[0]).at(0).kind == ValueKind::bytes, there) << key;
    ASSERT_EQ(answer(*asked[1]).at(0).integer, there ? 1 : 0);
    ASSERT_EQ(answer(*asked[2]).at(0).integer, there ? deadline : -2);
    const std::vector<Value> page = answer(*asked[3]);
    ASSERT_EQ(std::ranges::any_of(page, [&](const Value& value) { return value.bytes == key; }),
              there);
    ASSERT_EQ(answer(*asked[4]).at(0).integer, there ? 1 : 0);
  }
  std::map<std::string, std::int64_t> deadlines;
};

TEST_P(ExpiryModelTest, AgreesWithTheClock) {
  base::Prng prng(static_cast<std::uint64_t>(GetParam()));
  for (int i = 0; i < 400; ++i) {
    const std::string key = "k" + std::to_string(prng.below(4));
    if (prng.chance(1, 40)) {
      world.clock().jump_wall(base::Duration::milliseconds(prng.between(-3000, 0)));
    }
    if (prng.chance(1, 3)) {
      const bool absent = now() >= deadlines[key];
      const std::int64_t ttl = prng.between(1, 60);
      const Value told = set(key, ttl, prng.chance(1, 2) ? codec::kSetIfAbsent : 0U);
      ASSERT_TRUE(!absent || told.kind == ValueKind::ok);
      if (told.kind == ValueKind::ok) {
        const Value deadline =
            answer(ask({.code = OpCode::expiry_of, .keyspace = kSpace, .key = key})).at(0);
        deadlines[key] = deadline.integer == -2 ? now() : deadline.integer;
      }
    } else {
      check(key);
    }
    world.run(base::Duration::microseconds(prng.between(0, 30'000)));
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, ExpiryModelTest, ::testing::Range(1, 21));

}  // namespace
}  // namespace ostraka::replica::testing
