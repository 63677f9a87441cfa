// Tests the commands that a Redis replica gets. tests/redis/replicaof.py runs them in Redis.
#include "gateway/resp/psync/timestamp_writer.h"

#include "base/prng.h"
#include "codec/resp/resp_parser.h"
#include "codec/types/collection.h"
#include "codec/types/score.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::Change;
using codec::ChangeKind;
using codec::DataType;
using ::testing::ElementsAre;

class TimestampWriterTest : public ::testing::Test {
 protected:
  using Commands = std::vector<std::string>;

  // The commands between the first SELECT and the last EXEC. A script is shown as `*`.
  base::Result<Commands> translate(const std::vector<Change>& changes,
                                   TimestampLimits limits = {}) {
    std::string out;
    TimestampWriter writer("#", out, limits);
    for (const Change& change : changes) {
      OSTRAKA_TRY(writer.add(5, change));
    }
    OSTRAKA_TRY(writer.end_timestamp());
    Commands commands;
    const codec::RespLimits request_limits;
    codec::RespRequestParser parser(request_limits);
    for (base::ByteView rest = out; !rest.empty(); parser.next()) {
      EXPECT_EQ(parser.parse(rest), codec::RespRequestParser::Status::request);
      std::string& line = commands.emplace_back();
      for (const base::ByteView word : parser.arguments()) {
        line.append(line.empty() ? "" : " ").append(word.starts_with("local ") ? "*" : word);
      }
      rest.remove_prefix(parser.consumed());
    }
    EXPECT_THAT((Commands{commands[0], commands[1], commands.back()}),
                ElementsAre("MULTI", "SELECT 5", "EXEC"));
    return Commands(commands.begin() + 2, commands.end() - 1);
  }

  static Change item(std::uint64_t index, std::optional<base::ByteView> old_value,
                     std::optional<base::ByteView> new_value) {
    return {.kind = ChangeKind::element,
            .type = DataType::list,
            .key = "l",
            .offset = index,
            .old_value = old_value,
            .new_value = new_value};
  }
  static Change put(base::ByteView key) { return {.key = key, .new_value = "1"}; }
  static Change flush(base::ByteView lower, base::ByteView upper) {
    return {.kind = ChangeKind::flush,
            .key = lower,
            .name = upper,
            .offset = static_cast<std::uint64_t>(model::Partition::range)};
  }
};

TEST_F(TimestampWriterTest, ExpiriesAreAbsolute) {
  const std::string score = codec::encode_score(0.1);
  EXPECT_THAT(
      *translate({{.key = "k", .new_value = "v", .expiry_ms = 9},
                  {.kind = ChangeKind::patch, .key = "k", .offset = 4, .new_value = "x"},
                  {.kind = ChangeKind::key_expiry, .key = "k", .expiry_ms = 8},
                  {.kind = ChangeKind::key_expiry, .key = "k"},
                  {.kind = ChangeKind::rename, .key = "k", .name = "to"},
                  {.kind = ChangeKind::remove, .key = "to", .is_expired = true},
                  {.kind = ChangeKind::field_expiry, .key = "h", .name = "f", .expiry_ms = 7},
                  {.kind = ChangeKind::element, .type = DataType::hash, .key = "h", .name = "f"},
                  {.kind = ChangeKind::element,
                   .type = DataType::sorted_set,
                   .key = "z",
                   .name = "m",
                   .new_value = score}}),
      ElementsAre("SET k v PXAT 9", "SETRANGE k 4 x", "PEXPIREAT k 8", "PERSIST k", "RENAME k to",
                  "UNLINK to", "HPEXPIREAT h 7 FIELDS 1 f", "HDEL h f",
                  "ZADD z 0.10000000000000001 m"));
}

TEST_F(TimestampWriterTest, ARotatedListIsNeverEmptyEvenBetweenTransactions) {
  EXPECT_THAT(*translate({item(0, {}, "a"), item(1, {}, "b"), item(2, {}, "c"), item(1, {}, "d")}),
              ElementsAre("LPUSH l a", "EVAL * 1 l 1 # b c", "EVAL * 1 l 1 # d"));
  EXPECT_THAT(*translate({item(0, "a", {}), item(0, "b", {}), item(0, {}, "b"), put("k")},
                         {.transaction_bytes = 1}),
              ElementsAre("LPOP l", "LSET l 0 b", "EXEC", "MULTI", "SET k 1"));
}

TEST_F(TimestampWriterTest, MarksRemoveTheRightItemsInAnyOrder) {
  base::Prng prng(1);
  for (int round = 0; round < 200; ++round) {
    std::string wanted = "abcdefghijkl";
    std::string replica = wanted;
    std::vector<Change> changes;
    while (wanted.size() > 5) {
      const std::uint64_t index = prng.next() % wanted.size();
      changes.push_back(item(index, "old", {}));
      wanted.erase(index, 1);
    }
    const Commands commands = *translate(changes);
    for (const std::string& line : commands) {
      if (line.starts_with("LSET l ")) {
        replica.at(std::stoul(line.substr(7))) = '#';
      } else if (line.starts_with("LREM l -")) {
        ASSERT_EQ(std::erase(replica, '#'), std::stoul(line.substr(8)));
      } else {
        ASSERT_EQ(line, "LPOP l");
        replica.erase(0, 1);
      }
    }
    ASSERT_EQ(replica, wanted);
  }
}

TEST_F(TimestampWriterTest, AStreamIsCreatedAndItsLastIdMayBeBelowADeletedId) {
  const std::string state = codec::encode_state(codec::StreamState{{1, 0}, {5, 0}, 3});
  const std::string pending = codec::encode_state(codec::StreamPendingState{"c", 77, 2});
  const std::string id = codec::encode_stream_id({1, 0});
  const Change removal{
      .kind = ChangeKind::element, .type = DataType::stream, .key = "s", .name = id};
  EXPECT_THAT(
      *translate({{.kind = ChangeKind::stream_state, .key = "s", .new_value = state},
                  {.kind = ChangeKind::stream_pending,
                   .key = "s",
                   .group = "g",
                   .name = id,
                   .new_value = pending},
                  removal}),
      ElementsAre("XADD s MAXLEN 0 0-1  ", "EVAL * 1 s 1-0 3 5-0 1-0",
                  "XCLAIM s g c 0 1-0 TIME 77 RETRYCOUNT 2 FORCE JUSTID", "EVAL * 1 s 1-0"));
  EXPECT_EQ(translate({{.kind = ChangeKind::stream_state, .new_value = "\xff"}}).error().code,
            base::ErrorCode::malformed);
}

TEST_F(TimestampWriterTest, TheFlushesOfAllShardsBecomeOneFlushAndTheLaterWrites) {
  EXPECT_THAT(*translate({put("a"), flush("", "m"), put("b"), flush("", "m"), put("c"), put("x"),
                          flush("m", ""), put("y"), flush("m", "t"), put("n")}),
              ElementsAre("SET a 1", "FLUSHDB ASYNC", "SET c 1", "SET y 1", "SET n 1"));
  EXPECT_THAT(*translate({flush("", ""), put("a")}), ElementsAre("FLUSHDB ASYNC", "SET a 1"));
}

TEST_F(TimestampWriterTest, AFlushThatRedisCannotRepeatIsAnError) {
  const auto error_of = [this](const std::vector<Change>& changes) {
    return translate(changes, {.held_bytes = 15}).error().code;
  };
  EXPECT_EQ(error_of({flush("", "m"), flush("n", "")}), base::ErrorCode::unsupported);
  EXPECT_EQ(error_of({flush("m", "")}), base::ErrorCode::unsupported);
  EXPECT_EQ(
      error_of(
          {flush("", "m"), {.kind = ChangeKind::rename, .key = "x", .name = "a"}, flush("m", "")}),
      base::ErrorCode::unsupported);
  EXPECT_EQ(error_of({flush("", "m"), put("a"), put("b"), put("c"), flush("m", "")}),
            base::ErrorCode::too_large);
}

}  // namespace
}  // namespace ostraka::gateway::resp
