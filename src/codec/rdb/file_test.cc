// Tests with complete RDB files: one written by Redis 7.0, and files from FileWriter.
#include "codec/rdb/file.h"

#include "codec/rdb/encoding.h"
#include "codec/rdb/value.h"

#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::rdb {
namespace {

std::string file_of_redis() {
  std::ifstream in("testdata/redis_7_0.rdb", std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

// The last error, or nothing.
std::string read_all(base::ByteView file, std::vector<FileItem>& pieces) {
  FileReader reader(file, /*compares=*/true);
  for (;;) {
    auto piece = reader.next();
    if (!piece.has_value()) {
      return piece.error().context;
    }
    if (!piece->has_value()) {
      return {};
    }
    pieces.push_back(**std::move(piece));
  }
}

TEST(Files, OfRedis) {
  const std::string file = file_of_redis();
  std::vector<FileItem> pieces;
  ASSERT_EQ(read_all(file, pieces), "");
  ASSERT_EQ(pieces.size(), 12U);
  EXPECT_EQ(pieces[0].kind, FileItem::Kind::library);
  EXPECT_TRUE(pieces[0].code.starts_with("#!lua name=lib")) << pieces[0].code;
  std::map<std::string, FileItem> keys;
  for (const FileItem& piece : pieces) {
    keys.emplace(piece.key, piece);
  }
  EXPECT_EQ(keys.at("other").database, 3U);
  EXPECT_EQ(keys.at("text").database, 0U);
  EXPECT_EQ(keys.at("gone").expires_ms, 4'102'444'800'000);
  EXPECT_EQ(keys.at("text").expires_ms, std::nullopt);
  EXPECT_EQ(type_of(keys.at("stream").form), codec::DataType::stream);
}

TEST(Files, WhatIsWrittenIsReadAgain) {
  const std::string file = file_of_redis();
  std::vector<FileItem> pieces;
  ASSERT_EQ(read_all(file, pieces), "");
  std::string copy;
  FileWriter writer([&copy](base::ByteView bytes) {
    copy += bytes;
    return base::Status();
  });
  for (const FileItem& piece : pieces) {
    ASSERT_TRUE(
        (piece.kind == FileItem::Kind::key ? writer.add_key(piece) : writer.add_library(piece.code))
            .has_value());
  }
  ASSERT_TRUE(writer.finish().has_value());
  std::vector<FileItem> again;
  ASSERT_EQ(read_all(copy, again), "");
  ASSERT_EQ(again.size(), pieces.size());
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    EXPECT_EQ(again[i].key, pieces[i].key);
    EXPECT_EQ(again[i].database, pieces[i].database);
    EXPECT_EQ(again[i].expires_ms, pieces[i].expires_ms);
    EXPECT_EQ(again[i].form, pieces[i].form);
    EXPECT_EQ(again[i].value, pieces[i].value);
  }
}

TEST(Files, EveryDamageIsFoundAndItsPlaceNamed) {
  const std::string file = file_of_redis();
  for (std::size_t i = 0; i < file.size(); ++i) {
    std::vector<FileItem> pieces;
    std::string damaged = file;
    damaged[i] = static_cast<char>(damaged[i] ^ 0x10);
    EXPECT_NE(read_all(damaged, pieces), "") << i;
    const std::string error = read_all(base::ByteView(file).substr(0, i), pieces);
    EXPECT_NE(error.find("at byte "), std::string::npos) << i << error;
  }
}

TEST(Files, WhatIsNotKnownIsNamed) {
  std::vector<FileItem> pieces;
  EXPECT_EQ(read_all("PK\x03\x04", pieces), "this is no dump of Redis, at byte 0 of 4");
  EXPECT_EQ(read_all("REDIS0099\xff", pieces),
            "the version '0099' of the format is not known: 1 to 14 are, at byte 0 of 10");
  EXPECT_EQ(read_all("REDIS0012\x07\x04json....", pieces),
            "key 'json' of database 0 has the value of a module, at byte 9 of 19");
}

}  // namespace
}  // namespace ostraka::rdb
