// Tests of stream operations: IDs, groups and pending entries, packed and row-encoded. Restarts,
// batching and garbage collection must not change any result.
#include "codec/types/stream.h"

#include "base/prng.h"
#include "codec/types/collection.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using codec::StreamId;
using codec::StreamStart;

std::string list(const std::vector<std::string>& items) {
  std::string encoded;
  for (const std::string& item : items) {
    codec::append_item(encoded, item);
  }
  return encoded;
}

std::string id(std::uint64_t ms, std::uint64_t number = 0) {
  return codec::encode_stream_id({.ms = ms, .number = number});
}

std::string behind(std::uint64_t ms) {
  return codec::make_stream_start(StreamStart::behind, id(ms));
}

const std::string kNew = codec::make_stream_start(StreamStart::group);
const std::string kFields = list({"f", "v"});

struct Given {
  std::int64_t number = 0;
  std::int64_t number2 = 0;
  std::uint32_t flags = 0;
};

class Streams : public ::testing::Test {
 protected:
  std::string run(OpCode code, base::ByteView key, base::ByteView key2 = {},
                  base::ByteView value = {}, Given given = {}) {
    Operation operation = op(code, key, value);
    operation.key2 = key2;
    operation.number = given.number;
    operation.number2 = given.number2;
    operation.flags = given.flags;
    return codec::is_read(code) ? replica.read(operation) : replica.run(operation);
  }
  std::string add(base::ByteView key, base::ByteView given_id = {}, Given given = {}) {
    return run(OpCode::stream_add, key, given_id, kFields, given);
  }
  std::string read_group(const std::string& consumer, const std::string& mark = kNew,
                         std::int64_t count = 0) {
    return run(OpCode::stream_read_group, "s", list({"g", consumer, mark}), {}, {.number = count});
  }
  std::string summary() { return run(OpCode::stream_pending, "s", "g"); }
  std::string length(base::ByteView key) {
    return run(OpCode::element_count, key, {}, {},
               {.flags = codec::flags_for(codec::DataType::stream)});
  }

  World world;
  Replica replica{world, model::ShardId(1)};
};

TEST_F(Streams, AnIdIsMadeFromTheLogTimeAndNeverGoesBack) {
  replica.now_ms = 5000;
  EXPECT_EQ(add("s"), "\"5000-0\"");
  EXPECT_EQ(add("s"), "\"5000-1\"");
  replica.now_ms = 5001;
  EXPECT_EQ(add("s"), "\"5001-0\"");
  EXPECT_EQ(add("s", id(9000, 3)), "\"9000-3\"");
  EXPECT_EQ(add("s"), "\"9000-4\"");
  EXPECT_EQ(add("s", id(9000, 4)), "!id_not_above");
  EXPECT_EQ(add("s", id(9000), {.flags = codec::kStreamMakeNumber}), "\"9000-5\"");
  EXPECT_EQ(add("s", id(8999), {.flags = codec::kStreamMakeNumber}), "!id_not_above");
  EXPECT_EQ(add("s", codec::encode_stream_id(codec::kStreamIdMax)).size(), 43U);
  EXPECT_EQ(add("s"), "!no_more_ids");
  EXPECT_EQ(length("s"), "7");
}

TEST_F(Streams, TrimmingLeavesTheNewestAndNearlyGoesByHundreds) {
  constexpr std::uint32_t kNearly = codec::kStreamTrimLength | codec::kStreamTrimApproximate;
  for (std::uint64_t i = 1; i <= 350; ++i) {
    add("s", id(i));
  }
  const auto trim = [this](Given given, base::ByteView lowest = {}) {
    return run(OpCode::stream_trim, "s", lowest, {}, given);
  };
  EXPECT_EQ(trim({.number = 60, .number2 = 99, .flags = kNearly}), "0");
  EXPECT_EQ(trim({.number = 60, .number2 = 100, .flags = kNearly}), "100");
  EXPECT_EQ(trim({.number = 60, .flags = kNearly}), "100");
  EXPECT_EQ(trim({.number = 149, .flags = codec::kStreamTrimLength}), "1");
  EXPECT_EQ(trim({.flags = codec::kStreamTrimId}, id(300)), "98");
  EXPECT_EQ(run(OpCode::stream_range, "s", id(0) + id(301)),
            "[[\"300-0\", [\"f\", \"v\"]], [\"301-0\", [\"f\", \"v\"]]]");
  EXPECT_EQ(trim({.flags = codec::kStreamTrimLength}), "51");
  EXPECT_EQ(length("s"), "0");
  EXPECT_EQ(run(OpCode::exists, "s"), "1");
  EXPECT_EQ(add("s", id(350)), "!id_not_above");
}

TEST_F(Streams, AConsumerHasWhatItGotUntilItAcknowledges) {
  add("s", id(1));
  add("s", id(2));
  add("s", id(3));
  EXPECT_EQ(read_group("anna"), "!no_such_group");
  EXPECT_EQ(run(OpCode::stream_group_create, "s", "g", id(0), {.number = -1}), "ok");
  EXPECT_EQ(run(OpCode::stream_group_create, "s", "g", id(0), {.number = -1}), "!group_exists");
  replica.now_ms = 2'000'000;
  EXPECT_EQ(read_group("anna", kNew, 2),
            "[\"s\", [[\"1-0\", [\"f\", \"v\"]], [\"2-0\", [\"f\", \"v\"]]]]");
  EXPECT_EQ(read_group("ben"), "[\"s\", [[\"3-0\", [\"f\", \"v\"]]]]");
  EXPECT_EQ(read_group("ben"), "nil");
  EXPECT_EQ(summary(), "[3, \"1-0\", \"3-0\", [[\"anna\", \"2\"], [\"ben\", \"1\"]]]");
  EXPECT_EQ(run(OpCode::stream_acknowledge, "s", "g", id(1) + id(9) + id(1)), "1");
  EXPECT_EQ(run(OpCode::stream_remove, "s", {}, id(2)), "1");
  EXPECT_EQ(read_group("anna", behind(0)), "[\"s\", [[\"2-0\", nil]]]");
  replica.now_ms = 2'001'000;
  const std::string all = list({id(0) + codec::encode_stream_id(codec::kStreamIdMax)});
  EXPECT_EQ(run(OpCode::stream_claim, "s", list({"g", "anna"}), id(2) + id(3), {.number = 1001}),
            "[]");
  EXPECT_EQ(run(OpCode::stream_claim, "s", list({"g", "anna"}), id(3), {.number = 1000}),
            "[[\"3-0\", [\"f\", \"v\"]]]");
  EXPECT_EQ(run(OpCode::stream_pending, "s", "g", all, {.number = 10}),
            "[[\"3-0\", \"anna\", 0, 2]]");
  EXPECT_EQ(run(OpCode::stream_consumer_remove, "s", "g", "anna"), "1");
  EXPECT_EQ(summary(), "[0, nil, nil, nil]");
}

// Later edits delete a large group's rows, and a new group does not inherit them.
TEST_F(Streams, AGroupIsGoneAtOnceHoweverMuchIsPending) {
  for (std::uint64_t i = 1; i <= 700; ++i) {
    add("s", id(i));
  }
  run(OpCode::stream_group_create, "s", "g", id(0), {.number = -1});
  read_group("anna");
  EXPECT_EQ(run(OpCode::stream_group_remove, "s", "g"), "1");
  EXPECT_EQ(run(OpCode::stream_group_create, "s", "g", {}, {.number = -1}), "ok");
  EXPECT_EQ(summary(), "[0, nil, nil, nil]");
  for (std::uint64_t i = 701; i <= 710; ++i) {
    add("s", id(i));
  }
  run(OpCode::stream_group_remove, "s", "g");
  run(OpCode::stream_trim, "s", {}, {}, {.flags = codec::kStreamTrimLength});
  World fresh_world;
  Replica fresh(fresh_world, model::ShardId(1));
  const auto rows = [](World& of) {
    const auto it = of.engine().iterate(
        {.family = port::Family::history, .lower = std::string(1, '\0'), .upper = {}});
    std::size_t count = 0;
    for (it->seek_first(); it->valid(); it->next()) {
      ++count;
    }
    return count;
  };
  EXPECT_EQ(rows(world), rows(fresh_world));
}

// Random commands on one stream. Times come from the log, so any replica has the same answers.
class Commands {
 public:
  explicit Commands(base::Prng& prng) : prng_(prng) {}

  Operation draw() {
    Operation drawn = choose();
    drawn.keyspace = kSpace;
    drawn.key2 = key2_;
    drawn.value = value_;
    return drawn;
  }

 private:
  std::string ids() {
    std::string ids;
    for (std::uint64_t i = prng_.below(4); i <= 3; ++i) {
      ids += id(1 + prng_.below(last_));
    }
    return ids;
  }
  std::string consumer() { return std::string(1, static_cast<char>('a' + prng_.below(3))); }

  Operation choose() {
    key2_ = "g";
    value_.clear();
    const auto count = static_cast<std::int64_t>(prng_.below(5));
    switch (prng_.below(12)) {
      case 0:
      case 1:
      case 2:
        key2_ = id(++last_);
        value_ = list({"f", std::to_string(prng_.next())});
        return {.code = OpCode::stream_add};
      case 3:
        key2_ = list({"g", consumer(), prng_.below(3) == 0 ? behind(prng_.below(last_)) : kNew});
        return {.code = OpCode::stream_read_group, .number = count};
      case 4:
      case 5:
        value_ = ids();
        return {.code = OpCode::stream_acknowledge};
      case 6:
        value_ = ids();
        key2_.clear();
        return {.code = OpCode::stream_remove};
      case 7:
        key2_ = list({"g", consumer()});
        value_ = ids();
        return {.code = OpCode::stream_claim,
                .flags = static_cast<std::uint32_t>(prng_.below(4)),
                .number = count};
      case 8:
        key2_ = list({"g", consumer(), id(prng_.below(last_))});
        return {.code = OpCode::stream_claim_idle,
                .flags = static_cast<std::uint32_t>(prng_.below(2)),
                .number = count,
                .number2 = 1 + count};
      case 9:
        value_ = prng_.below(2) == 0 ? std::string()
                                     : list({id(0) + codec::encode_stream_id(codec::kStreamIdMax)});
        return {.code = OpCode::stream_pending, .number = 1000};
      case 10:
        value_ = consumer();
        return {.code = prng_.below(8) == 0 ? OpCode::stream_consumer_remove
                                            : OpCode::stream_consumer_create};
      default:
        return rarely();
    }
  }

  Operation rarely() {
    switch (prng_.below(6)) {
      case 0:
        return {.code = OpCode::stream_group_remove};
      case 1:
        key2_.clear();
        return {.code = OpCode::stream_trim,
                .flags = codec::kStreamTrimLength,
                .number = static_cast<std::int64_t>(prng_.below(40))};
      case 2:
        value_ = id(prng_.below(last_));
        return {.code = OpCode::stream_group_set, .number = -1};
      case 3:
        key2_.clear();
        return {.code = OpCode::stream_info, .flags = codec::kStreamFull, .number = 10};
      default:
        value_ = id(prng_.below(last_));
        return {.code = OpCode::stream_group_create, .flags = codec::kStreamMake, .number = -1};
    }
  }

  base::Prng& prng_;
  std::uint64_t last_ = 1;
  std::string key2_;
  std::string value_;
};

// A long name makes one of the two streams row-encoded from the start.
TEST(StreamModel, SmallAndLargeRestartedOrNotTheAnswersAreTheSame) {
  for (std::uint64_t seed = 1; seed <= 8 && !::testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    base::Prng prng(seed);
    World steady_world;
    World world;
    Replica steady(steady_world, model::ShardId(3));
    Replica shaken(world, model::ShardId(3), {},
                   {.write_behind_bytes = prng.below(20'000), .cache_bytes = prng.below(9000)});
    Commands commands(prng);
    for (Replica* replica : {&steady, &shaken}) {
      for (const base::ByteView key : {"small", "large"}) {
        Operation change = op(OpCode::stream_group_create, key);
        change.flags = codec::kStreamMake;
        change.key2 = "z";
        replica->run(change);
        const std::string name(key == "large" ? 5000 : 1, 'x');
        change = op(OpCode::stream_consumer_create, key, name);
        change.key2 = "z";
        replica->run(change);
        change = op(OpCode::stream_group_remove, key);
        change.key2 = "z";
        replica->run(change);
      }
    }
    for (int i = 0; i < 400; ++i) {
      steady.now_ms = shaken.now_ms = shaken.now_ms + prng.between(0, 2);
      Operation drawn = commands.draw();
      std::vector<std::string> answers;
      for (const base::ByteView key : {"small", "large"}) {
        drawn.key = key;
        answers.push_back(steady.run(drawn));
        EXPECT_EQ(shaken.run(drawn), answers.back());
      }
      // A reply may begin with the key's name.
      const std::size_t name = answers[0].starts_with("[\"small") ? 8 : 0;
      EXPECT_EQ(answers[0].substr(name), answers[1].substr(name)) << static_cast<int>(drawn.code);
      if (prng.chance(1, 40)) {
        shaken.stop();
        world.crash();
        shaken.restart(1 + prng.below(5));
      } else if (prng.chance(1, 20)) {
        world.checkpoint();
      } else if (prng.chance(1, 20)) {
        static_cast<void>(shaken.machine().collect_garbage(5));
      }
    }
    EXPECT_EQ(steady.hash(), shaken.hash());
  }
}

}  // namespace
}  // namespace ostraka::kv::testing
