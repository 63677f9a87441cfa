// Encodings of the oldest and the newest servers, built byte by byte.
#include "codec/rdb/back_length.h"
#include "codec/rdb/encoding.h"
#include "codec/rdb/file.h"
#include "codec/rdb/value.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::rdb {
namespace {

using namespace std::string_literals;
using Texts = std::vector<std::string>;

struct Collected final : Visitor {
  void on_item(std::string item) override { items.push_back(std::move(item)); }
  void on_expiry(std::int64_t /*ms*/) override {}
  void on_entry(StreamEntry entry) override {
    items.insert(items.end(), entry.fields.begin(), entry.fields.end());
  }
  void on_stream(StreamState /*state*/) override {}
  Texts items;
};

// Empty if the value is refused.
Texts texts_in(std::uint8_t form, base::ByteView value) {
  base::Reader in(value);
  Collected collected;
  return read_value(form, in, 1U << 24, collected) && in.finished() ? collected.items : Texts();
}

std::string as_string(base::ByteView bytes) {
  std::string out;
  append_string(bytes, out);
  return out;
}

// The hash {a: value, b: c} as a listpack.
std::string packed_hash(const std::string& value, const std::string& back_length) {
  std::string pack =
      "\0\0\0\0\4\0\x81"
      "a\2\xf0"s;
  base::Writer(pack).u32(static_cast<std::uint32_t>(value.size()));
  return as_string(pack + value + back_length +
                   "\x81"
                   "b\2\x81"
                   "c\2\xff");
}

// The keys of a file, then the error if there is one.
Texts keys_in(FileReader& reader) {
  for (Texts keys;;) {
    const auto piece = reader.next();
    if (!piece.has_value()) {
      keys.push_back(piece.error().context);
    }
    if (!piece.has_value() || !piece->has_value()) {
      return keys;
    }
    keys.push_back((*piece)->key);
  }
}

struct Boundary {
  std::size_t value_bytes;
  std::string minimal;
};
const Boundary kBoundaries[] = {{16'378, "\x7f\xff"}, {2'097'146, "\x7f\xff\xff"}};

TEST(BackLengths, BothEncodingsAreRead) {
  for (const auto& [size, minimal] : kBoundaries) {
    const std::string value(size, 'v');
    const Texts expected = {"a", value, "b", "c"};
    EXPECT_TRUE(texts_in(16, packed_hash(value, minimal)) == expected) << size;
    EXPECT_TRUE(texts_in(16, packed_hash(value, "\0\xff"s + minimal.substr(1))) == expected)
        << size;
  }
}

TEST(BackLengths, AWrongOneIsDamage) {
  EXPECT_TRUE(texts_in(16, packed_hash(std::string(16'378, 'v'), "\0\xff\xfe"s)).empty());
}

TEST(BackLengths, AStreamIsRecodedOnlyAtABoundary) {
  for (const auto& [size, minimal] : kBoundaries) {
    for (const std::size_t bytes : {size - 1, size, size + 1}) {
      const std::vector<StreamEntry> entries = {
          {.id = {.ms = 1}, .fields = {"f", std::string(5000, 'u')}},
          {.id = {.ms = 2}, .fields = {"f", std::string(bytes, 'v'), "g", "w"}},
          {.id = {.ms = 3}, .fields = {"f", "x"}}};
      const std::string padded = write_stream(entries, {.last = {.ms = 3}}).substr(1);
      const auto recoded = recode_stream(padded, BackLength::minimal);
      ASSERT_EQ(recoded.has_value(), bytes == size) << bytes;
      if (recoded.has_value()) {
        EXPECT_TRUE(recoded->contains("v" + minimal + "\x81w"));
        EXPECT_EQ(texts_in(19, *recoded).size(), 8U);
        EXPECT_TRUE(recode_stream(*recoded, BackLength::padded) == padded);
      }
    }
  }
}

TEST(OldFiles, HaveNoChecksumBeforeVersionFive) {
  for (const char* const head : {"REDIS0001", "REDIS0002", "REDIS0003", "REDIS0004"}) {
    const std::string file = head + "\xfe\0\0\1k\1v\xff"s;
    FileReader reader(file, /*compares=*/true);
    EXPECT_EQ(keys_in(reader), Texts{"k"}) << head;
    EXPECT_EQ(reader.offset(), file.size());
  }
}

TEST(OldFiles, HaveAChecksumFromVersionFive) {
  std::string file = "REDIS0005\xfe\0\0\1k\1v\xff"s;
  const std::uint64_t sum = checksum(file);
  base::Writer(file).u64(sum);
  FileReader intact(file, /*compares=*/true);
  EXPECT_EQ(keys_in(intact), Texts{"k"});
  EXPECT_EQ(intact.offset(), file.size());

  file[file.find('v')] = 'w';
  FileReader damaged(file, /*compares=*/true);
  EXPECT_TRUE(keys_in(damaged).back().contains("checksum"));
}

TEST(OldFiles, ZipmapsAreRead) {
  const std::string large(300, 'v');
  const std::string map = "\2\1a\1\2x--\1b\xfe\x2c\1\0\0\0"s + large + "\xff";
  EXPECT_EQ(texts_in(9, as_string(map)), (Texts{"a", "x", "b", large}));
  for (std::size_t size = 0; size < map.size(); ++size) {
    EXPECT_EQ(texts_in(9, as_string(map.substr(0, size))), Texts()) << size;
  }
}

TEST(OldFiles, EmptyCollectionsAreSkippedAsRedisDoes) {
  const std::string file = "REDIS0004\xfd\1\0\0\0\2\1s\0\0\1k\1v\xff"s;
  FileReader reader(file, /*compares=*/true);
  const auto piece = reader.next();
  ASSERT_TRUE(piece.has_value() && piece->has_value());
  EXPECT_EQ((*piece)->key, "k");
  EXPECT_EQ((*piece)->expires_ms, std::nullopt);
}

TEST(ModuleData, IsSkippedByName) {
  // The identifier of "ReJSON-RL" in version 3, when it is loaded, and one string.
  const std::string file =
      "REDIS0009\xf7\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\2\2\5\1x\0\0\1k\1v\xff"s +
      std::string(8, '\0');
  FileReader reader(file, /*compares=*/true);
  EXPECT_EQ(keys_in(reader), Texts{"k"});
  EXPECT_EQ(reader.skipped_modules(), std::set<std::string>{"ReJSON-RL"});
}

}  // namespace
}  // namespace ostraka::rdb
