#include "gateway/resp/psync/snapshot_encoder.h"

#include "codec/rdb/stream.h"
#include "codec/rdb/value.h"
#include "codec/types/collection.h"
#include "codec/types/score.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::ChangeKind;
using codec::DataType;

class SnapshotEncoderTest : public ::testing::Test {
 protected:
  void add(const codec::Change& change) { codec::append_change(changes_.emplace_back(), change); }

  // `value` begins with its type byte.
  void expect(const std::string& key, const std::string& value,
              std::optional<std::int64_t> expiry = {}) {
    ASSERT_TRUE(expected_file_.add_key({.database = 3,
                                        .key = key,
                                        .expires_ms = expiry,
                                        .form = static_cast<std::uint8_t>(value.front()),
                                        .value = base::ByteView(value).substr(1)}));
  }

  void add_stream(std::uint64_t entries) {
    codec::Change change{.kind = ChangeKind::element, .type = DataType::stream, .key = "stream"};
    const auto add_with = [&](ChangeKind kind, const std::string& name, const std::string& value) {
      change.kind = kind;
      change.name = name;
      change.new_value = value;
      add(change);
    };
    std::string fields;
    codec::append_item(fields, "f");
    codec::append_item(fields, "v");
    std::vector<rdb::StreamEntry> all;
    for (std::uint64_t ms = 1; ms <= entries; ++ms) {
      all.push_back({.id = {ms, 0}, .fields = {"f", "v"}});
      add_with(ChangeKind::element, codec::encode_stream_id({ms, 0}), fields);
    }
    add_with(ChangeKind::stream_state, "",
             codec::encode_state(codec::StreamState{{900, 1}, {800, 0}, 700}));
    change.group = "g";
    add_with(ChangeKind::stream_group, "", codec::encode_state(codec::StreamGroupState{{2, 0}, 2}));
    add_with(ChangeKind::stream_pending, codec::encode_stream_id({1, 0}),
             codec::encode_state(codec::StreamPendingState{"ben", 11, 4}));
    add_with(ChangeKind::stream_consumer, "anna", encode_state(codec::StreamConsumerState{5}));
    add_with(ChangeKind::stream_consumer, "ben", encode_state(codec::StreamConsumerState{6}));
    const rdb::StreamGroup group{.name = "g",
                                 .last = {2, 0},
                                 .read = 2,
                                 .consumers = {{"anna", 5}, {"ben", 6}},
                                 .pending = {{{1, 0}, 11, 4, 1}}};
    expect("stream", rdb::write_stream(all, {{900, 1}, {800, 0}, 700, {group}}));
  }

  // Pages have between 0 and `page_max` changes, and differ when they are read again.
  base::Result<std::string> encode(std::size_t page_max, SnapshotLimits limits) {
    std::string bytes;
    rdb::FileWriter file([&bytes](base::ByteView more) {
      bytes += more;
      return base::Status();
    });
    SnapshotEncoder encoder(file, 3, limits);
    for (std::size_t pages = 1; !encoder.is_done(); ++pages) {
      const std::size_t first = encoder.wanted().cursor.size();
      const std::size_t end = std::min(changes_.size(), first + (pages * 5 % (page_max + 1)));
      std::string page;
      for (std::size_t i = first; i < end; ++i) {
        page += changes_[i];
      }
      OSTRAKA_TRY(encoder.add_page(
          {.is_last = end == changes_.size(), .cursor = std::string(end, 'x'), .changes = page}));
      held_max_ = std::max(held_max_, encoder.held_bytes());
    }
    return bytes;
  }

  std::vector<std::string> changes_;
  std::size_t held_max_ = 0;
  std::string expected_;
  rdb::FileWriter expected_file_{[this](base::ByteView more) {
    expected_ += more;
    return base::Status();
  }};
};

TEST_F(SnapshotEncoderTest, TheFileDoesNotDependOnPagesOrOnTheBuffer) {
  add({.key = "", .new_value = "one, ", .expiry_ms = 7});
  add({.kind = ChangeKind::patch, .key = "", .offset = 5, .new_value = "two"});
  add({.kind = ChangeKind::patch, .key = "", .offset = 10, .new_value = "!"});
  expect("", rdb::write_value(DataType::string, {base::ByteView("one, two\0\0!", 11)}), 7);
  const auto element = [this](DataType type, base::ByteView key, base::ByteView name,
                              base::ByteView value) {
    add({.kind = ChangeKind::element, .type = type, .key = key, .name = name, .new_value = value});
  };
  element(DataType::hash, "hash", "f", "v");
  add({.kind = ChangeKind::field_expiry, .type = DataType::hash, .key = "hash", .expiry_ms = 8});
  element(DataType::hash, "hash", "g", "");
  add({.kind = ChangeKind::key_expiry, .type = DataType::hash, .key = "hash", .expiry_ms = 9});
  expect("hash", rdb::write_value(DataType::hash, {"f", "v", "g", ""}), 9);
  element(DataType::set, "set", "m", "");
  expect("set", rdb::write_value(DataType::set, {"m"}));
  add_stream(250);
  const std::string score = codec::encode_score(1.5);
  element(DataType::sorted_set, "zset", "m", score);
  expect("zset", rdb::write_value(DataType::sorted_set, {"m", score}));

  for (const std::size_t page_max : {1U, 2U, 7U, 1000U}) {
    for (const std::size_t buffered : {0U, 6U, 100'000U}) {
      EXPECT_EQ(encode(page_max, {.buffered_bytes = buffered}), expected_)
          << page_max << " " << buffered;
    }
  }
}

TEST_F(SnapshotEncoderTest, ALargeCollectionIsNotHeldInMemory) {
  const std::string item(100, 'x');
  for (std::uint64_t index = 0; index < 500; ++index) {
    add({.kind = ChangeKind::element,
         .type = DataType::list,
         .key = "list",
         .offset = index,
         .new_value = item});
  }
  expect("list", rdb::write_value(DataType::list, std::vector<base::ByteView>(500, item)));
  EXPECT_EQ(encode(7, {.buffered_bytes = 1000}), expected_);
  EXPECT_LE(held_max_, 1000U);
}

TEST_F(SnapshotEncoderTest, RefusesTooManyPendingEntriesAndALongGapInAString) {
  add_stream(0);
  EXPECT_EQ(encode(7, {}), expected_);
  EXPECT_EQ(encode(7, {.group_bytes = 100}).error().code, base::ErrorCode::too_large);
  add({.key = "text", .new_value = "a"});
  add({.kind = ChangeKind::patch,
       .key = "text",
       .offset = 2 + codec::kExportSpanBytesMax,
       .new_value = "c"});
  EXPECT_EQ(encode(7, {}).error().code, base::ErrorCode::malformed);
}

}  // namespace
}  // namespace ostraka::gateway::resp
