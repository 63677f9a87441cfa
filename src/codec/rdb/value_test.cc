// Tests reading each value encoding, including old ones, and round trips of written values.
#include "codec/rdb/value.h"

#include "codec/rdb/encoding.h"
#include "codec/rdb/file.h"
#include "codec/rdb/internal/packed.h"
#include "codec/types/score.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <iterator>
#include <limits>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::rdb {
namespace {

constexpr std::size_t kBytesMax = std::numeric_limits<std::size_t>::max();

struct Heard final : Visitor {
  void on_item(std::string item) override { items.push_back(std::move(item)); }
  void on_expiry(std::int64_t ms) override { items.push_back("@" + std::to_string(ms)); }
  void on_entry(StreamEntry entry) override { entries.push_back(std::move(entry)); }
  void on_stream(StreamState rest) override { state = std::move(rest); }

  std::vector<std::string> items;
  std::vector<StreamEntry> entries;
  StreamState state;
};

bool read(base::ByteView value, Heard& heard, std::size_t bytes_max = kBytesMax) {
  base::Reader in(value);
  const std::uint8_t form = in.u8();
  return read_value(form, in, bytes_max, heard) && in.finished();
}

std::vector<std::string> items_of(base::ByteView value) {
  Heard heard;
  EXPECT_TRUE(read(value, heard));
  return heard.items;
}

std::string with_string(std::uint8_t form, base::ByteView text) {
  std::string value(1, static_cast<char>(form));
  append_string(text, value);
  return value;
}

using Words = std::vector<std::string>;

// Each item is preceded by the previous item's length and its own.
TEST(Values, ZiplistsOfRedis6) {
  using namespace std::string_literals;
  const std::string list =
      "\0\0\0\0\0\0\0\0\x09\0"
      "\x00\x01"
      "a"
      "\x03\xc0\xd4\xfe"
      "\x04\xfe\x80"
      "\x03\xf1"
      "\x02\xfd"
      "\x02\xf0\x00\x00\x80"
      "\x05\xd0\x70\x11\x01\x00"
      "\x06\xe0\x00\x00\x00\x00\x01\x00\x00\x00"
      "\xfe\x0a\x00\x00\x00\x40\x02xy"
      "\xff"s;
  const Words expected = {"a", "-300", "-128", "0", "12", "-8388608", "70000", "4294967296", "xy"};
  EXPECT_EQ(items_of(with_string(10, list)), expected);
  std::string nodes = "\x0e\x02"s;
  append_string(list, nodes);
  append_string("\0\0\0\0\0\0\0\0\0\0\x00\xf2\xff"s, nodes);
  Words more = expected;
  more.emplace_back("1");
  EXPECT_EQ(items_of(nodes), more);
  const std::string pairs =
      "\0\0\0\0\0\0\0\0\0\0\x00\x01m\x03\x03"
      "1.5\xff"s;
  EXPECT_EQ(items_of(with_string(13, pairs)), (Words{"m", "1.5"}));
  EXPECT_EQ(items_of(with_string(12, pairs)), (Words{"m", codec::encode_score(1.5)}));
}

TEST(Values, ScoresAsTextOfRedis5) {
  using namespace std::string_literals;
  const std::string value =
      "\x03\x03\x01"
      "a\x03"
      "2.5\x01"
      "b\xfe\x01"
      "c\xff"s;
  constexpr double kInfinite = std::numeric_limits<double>::infinity();
  EXPECT_EQ(items_of(value),
            (Words{"a", codec::encode_score(2.5), "b", codec::encode_score(kInfinite), "c",
                   codec::encode_score(-kInfinite)}));
}

TEST(Values, WhatIsWrittenIsReadAgain) {
  const std::string long_one(70'000, 'x');
  const std::string score = codec::encode_score(-0.1);
  const std::vector<base::ByteView> items = {"", long_one, "\r\n", "3"};
  for (const auto type : {codec::DataType::list, codec::DataType::set, codec::DataType::hash}) {
    EXPECT_EQ(items_of(write_value(type, items)), Words(items.begin(), items.end()));
  }
  EXPECT_EQ(items_of(write_value(codec::DataType::sorted_set, {"a", score})), (Words{"a", score}));
  EXPECT_EQ(items_of(write_value(codec::DataType::string, {"a"})), Words{"a"});
}

TEST(Values, AStreamWithGroupsIsReadAgain) {
  std::vector<StreamEntry> entries;
  for (std::uint64_t i = 1; i <= 250; ++i) {
    entries.push_back({.id = {.ms = 1'600'000'000'000 + i * i, .number = 250 - i},
                       .fields = {"a", std::to_string(i), i % 50 == 0 ? "other" : "b", ""}});
  }
  entries[7].fields = {"alone", std::string(5000, 'x')};
  StreamGroup group{.name = "group", .last = entries[9].id, .read = 10};
  group.consumers = {{.name = "c", .seen_ms = 5}, {.name = "d", .seen_ms = 6}};
  group.pending = {{.id = entries[3].id, .delivered_ms = 77, .times = 2, .consumer = 1},
                   {.id = entries[4].id, .delivered_ms = 78, .times = 300, .consumer = 0}};
  const StreamState state{.last = {.ms = 1'700'000'000'000},
                          .removed = {.ms = 3, .number = 4},
                          .added = 300,
                          .groups = {group, {.name = ""}}};
  Heard heard;
  ASSERT_TRUE(read(write_stream(entries, state), heard));
  ASSERT_EQ(heard.entries.size(), entries.size());
  for (std::size_t i = 0; i < entries.size(); ++i) {
    EXPECT_EQ(heard.entries[i].id, entries[i].id);
    EXPECT_EQ(heard.entries[i].fields, entries[i].fields);
  }
  EXPECT_EQ(heard.state.last, state.last);
  EXPECT_EQ(heard.state.removed, state.removed);
  EXPECT_EQ(heard.state.added, 300U);
  ASSERT_EQ(heard.state.groups.size(), 2U);
  EXPECT_EQ(heard.state.groups[1].read, -1);
  const StreamGroup& again = heard.state.groups[0];
  EXPECT_EQ(again.last, group.last);
  EXPECT_EQ(again.consumers[1].name, "d");
  ASSERT_EQ(again.pending.size(), 2U);
  EXPECT_EQ(again.pending[0].consumer, 1U);
  EXPECT_EQ(again.pending[1].times, 300U);
}

TEST(Values, DamagedOnesAndTooLongOnesAreRefused) {
  using namespace std::string_literals;
  Heard heard;
  EXPECT_FALSE(read("\x01\x00"s, heard)) << "an empty list";
  EXPECT_FALSE(read("\x04\x81\xff\xff\xff\xff\xff\xff\xff\xff"s, heard)) << "a huge count";
  EXPECT_FALSE(read("\x07"s, heard)) << "of a module";
  EXPECT_FALSE(read("\x05\x01\x01m\0\0\0\0\0\0\xf8\x7f"s, heard)) << "a score that is no number";
  const std::string value = write_value(codec::DataType::string, {"four"});
  EXPECT_FALSE(read(value, heard, 3));
  EXPECT_TRUE(read(value, heard, 4));
}

TEST(Values, FieldsKeepTheirExpiries) {
  const std::vector<base::ByteView> items = {"a", "1", "b", "2", "c", "3", "d", "4"};
  EXPECT_EQ(items_of(write_hash(items, {4'102'444'800'000, 0, 7})),
            (Words{"@4102444800000", "a", "1", "@0", "b", "2", "@7", "c", "3", "@0", "d", "4"}));
  EXPECT_EQ(write_hash(items, {0, 0}), write_value(codec::DataType::hash, items));
}

TEST(Values, ExpiriesInBothFormsOfRedis) {
  std::ifstream in("testdata/redis_7_4.rdb", std::ios::binary);
  const std::string file(std::istreambuf_iterator<char>(in), {});
  FileReader reader(file, /*compares=*/true);
  for (int i = 0; i < 2; ++i) {
    const FileItem piece = reader.next().value().value();
    EXPECT_EQ(piece.form, piece.key == "packed" ? 25 : 24);
    const Words items = items_of(static_cast<char>(piece.form) + std::string(piece.value));
    for (const Words& field :
         {Words{"@4102444800000", "a"}, Words{"@4102444800500", "b", "2"}, Words{"@0", "c", "3"}}) {
      EXPECT_FALSE(std::ranges::search(items, field).empty()) << piece.key << field[0];
    }
  }
}

TEST(Values, ExpiriesThatNoFieldCanHaveAreDamage) {
  const auto packed = [](const Words& words) {
    ListpackWriter pack;
    for (const std::string& word : words) {
      pack.add(word);
    }
    return with_string(25, pack.finish()).insert(1, 8, '\0');
  };
  EXPECT_EQ(items_of(packed({"a", "1", "5"})), (Words{"@5", "a", "1"}));
  std::string wraps = write_hash({"a", "1"}, {1});
  wraps.replace(1, 8, 8, '\xff');
  wraps[10] = 9;  // eight more than the earliest
  for (const std::string& value :
       {packed({"a", "1", "-5"}), packed({"a", "1", "x"}), packed({"a", "1", "5", "b", "2"}),
        write_hash({"a", "1"}, {std::int64_t{1} << 48}), wraps}) {
    Heard heard;
    EXPECT_FALSE(read(value, heard));
  }
}

}  // namespace
}  // namespace ostraka::rdb
