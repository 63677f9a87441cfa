// Tests with files that Redis 8.6.2, Redis 8.8.0 and Valkey 9.1.0 saved after the commands shown.
#include "codec/rdb/encoding.h"
#include "codec/rdb/file.h"
#include "codec/rdb/hash_with_expiries.h"
#include "codec/rdb/value.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <fstream>
#include <iterator>
#include <limits>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::rdb {
namespace {

using namespace std::string_literals;

constexpr std::size_t kBytesMax = 1000;
constexpr std::int64_t kFar = 4'102'444'800'000;

struct Stream final : Visitor {
  void on_item(std::string /*item*/) override {}
  void on_expiry(std::int64_t /*ms*/) override {}
  void on_entry(StreamEntry /*entry*/) override { ++entries; }
  void on_stream(StreamState rest) override { state = std::move(rest); }

  std::size_t entries = 0;
  StreamState state;
};

std::string saved(const std::string& name) {
  std::ifstream in("testdata/" + name + ".rdb", std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

FileItem only_key(const std::string& file) {
  FileReader reader(file, /*compares=*/true);
  const auto piece = reader.next();
  const auto end = reader.next();
  EXPECT_TRUE(end.has_value() && !end->has_value());
  return piece.value_or(std::nullopt).value_or(FileItem());
}

std::string refusal(const std::string& file) {
  const auto piece = FileReader(file, /*compares=*/false).next();
  return piece.has_value() ? "" : piece.error().context;
}

void read(const std::string& file, Stream& stream) {
  const FileItem piece = only_key(file);
  base::Reader in(piece.value);
  EXPECT_TRUE(read_value(piece.form, in, kBytesMax, stream));
}

// XADD i 1-1 f v; XCFGSET i IDMP-DURATION 86400 IDMP-MAXSIZE 50; twice XADD i IDMP prod id1 * f v
TEST(NewerServers, StreamWithProducers) {
  Stream stream;
  read(saved("redis_8_6_idmp"), stream);
  EXPECT_EQ(stream.entries, 2U);
}

// Three entries, of which consumer c reads two; XNACK s g FAIL IDS 1 2-1; XNACK s g FATAL IDS 1 1-1
TEST(NewerServers, ReleasedEntriesBelongToAConsumerWithoutAName) {
  Stream stream;
  read(saved("redis_8_8_nack"), stream);
  ASSERT_EQ(stream.state.groups.size(), 1U);
  const StreamGroup& group = stream.state.groups[0];
  ASSERT_EQ(group.consumers.size(), 2U);
  EXPECT_EQ(group.consumers[1].name, "");
  ASSERT_EQ(group.pending.size(), 2U);
  EXPECT_EQ(group.pending[0].consumer, 1U);
  EXPECT_EQ(group.pending[1].consumer, 1U);
  EXPECT_EQ(group.pending[0].times, std::uint64_t{std::numeric_limits<std::int64_t>::max()});
}

// HSET h a 1 b 2; HPEXPIREAT h 4102444800000 FIELDS 1 a
TEST(NewerServers, FieldsOfValkeyThatExpire) {
  const std::string file = saved("valkey_9_1_fields");
  const FileItem piece = only_key(file);
  const auto later = rewrite_hash_with_expiries(piece.form, piece.value, piece.dialect, kBytesMax,
                                                [](std::int64_t ms) { return ms + 1; });
  EXPECT_TRUE(later == write_hash({"a", "1", "b", "2"}, {kFar + 1, 0}) ||
              later == write_hash({"b", "2", "a", "1"}, {0, kFar + 1}));
  EXPECT_FALSE(rewrite_hash_with_expiries(piece.form, piece.value, Dialect::redis, kBytesMax));
}

TEST(NewerServers, PayloadsIdentifyTheirDialect) {
  std::string payload = "x";
  append_footer(payload, kVersionOfValkey);
  EXPECT_EQ(read_footer(payload), "x");
  EXPECT_EQ(dialect_of(payload), Dialect::valkey);
  append_footer(payload, kVersionOfValkey + 1);
  EXPECT_FALSE(read_footer(payload));
  append_footer(payload, kVersionNewest);
  EXPECT_EQ(dialect_of(payload), Dialect::redis);
}

// The array: ARSET a 0 hi 7 3.5 a-longer-string; ARINSERT a x
TEST(NewerServers, EachDialectHasItsOwnNumbers) {
  EXPECT_TRUE(refusal(saved("redis_8_8_array")).contains("has an array"));
  EXPECT_TRUE(refusal("REDIS0014\xf3....").contains("metadata of a module"));
  EXPECT_EQ(refusal("VALKEY080\xf3\x01j\x01\x02\x03\x00\x01k\x01v"s), "");
  EXPECT_TRUE(refusal("VALKEY080\x18\x01k....").contains("a form that is not known"));
  EXPECT_TRUE(refusal("VALKEY081\xff").contains("80 of Valkey is"));
}

}  // namespace
}  // namespace ostraka::rdb
