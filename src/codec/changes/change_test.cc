// Tests the encodings of changes, and of the change log's requests and replies.
#include "codec/changes/change.h"

#include "codec/changes/change_log.h"
#include "codec/cluster/position.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::codec {
namespace {

using namespace std::string_literals;

base::Result<std::vector<Change>> changes_in(base::ByteView encoded) {
  std::vector<Change> changes;
  ChangeReader reader(encoded);
  for (Change change;; changes.push_back(change)) {
    OSTRAKA_ASSIGN(const bool more, reader.next(change));
    if (!more) {
      return changes;
    }
  }
}

TEST(Change, HasTheDocumentedBytes) {
  const std::vector<Change> changes = {
      {.key = "k", .old_value = "", .new_value = "v", .expiry_ms = 1},
      {.kind = ChangeKind::element,
       .type = DataType::list,
       .key = "k",
       .offset = 3,
       .is_old_value_omitted = true}};
  std::string encoded;
  append_change(encoded, changes[0]);
  append_change(encoded, changes[1], /*repeats_key=*/true);
  EXPECT_EQ(encoded, "\x01\x59\1k\0\1v\2\x86\x84\2\3"s);
  EXPECT_EQ(changes_in(encoded).value(), changes);
  encoded.pop_back();
  EXPECT_EQ(changes_in(encoded).error().code, base::ErrorCode::malformed);
}

TEST(Change, UnknownAndInvalidChangesAreRefused) {
  for (const std::string& unknown : {"\x0e\0"s, "\0\0"s, "\xc3\0"s, "\3\x80\x08"s}) {
    EXPECT_EQ(changes_in(unknown).error().code, base::ErrorCode::format_unknown);
  }
  for (const Change& invalid :
       {Change{.kind = ChangeKind::put}, Change{.kind = ChangeKind::flush, .offset = 3},
        Change{.kind = ChangeKind::stream_pending, .name = "short"},
        Change{.kind = ChangeKind::element, .type = DataType::sorted_set, .new_value = "1"}}) {
    std::string encoded;
    append_change(encoded, invalid);
    EXPECT_EQ(changes_in(encoded).error().code, base::ErrorCode::malformed);
  }
}

TEST(Change, AFlushCoversPositions) {
  const std::string lower = slot_begin(slot_of("k"));
  const std::string upper = slot_begin(slot_of("k") + 1U);
  const Change flush{.kind = ChangeKind::flush,
                     .key = lower,
                     .name = upper,
                     .offset = static_cast<std::uint64_t>(model::Partition::slots)};
  EXPECT_TRUE(is_flushed_by(flush, "{k}1"));
  EXPECT_FALSE(is_flushed_by(flush, "l"));
  EXPECT_TRUE(is_flushed_by({.kind = ChangeKind::flush}, "l"));
}

std::string page_with(const std::vector<ChangeRowId>& ids, bool has_more) {
  std::string rows;
  for (const ChangeRowId& id : ids) {
    append_change_row(rows, {.id = id, .count = 1, .changes = "\3\0x"});
  }
  std::string result;
  ResultWriter out(result);
  write_change_page({.upper = "u", .now = 9, .oldest_pending = 7}, rows, has_more, out);
  return result;
}

TEST(ChangePage, MustLetTheReaderAdvance) {
  const ChangeRowId first{.timestamp = 5, .epoch = 1, .anchor = "z", .sequence = 9};
  const ChangeRowId second{.timestamp = 5, .epoch = 2, .anchor = "a", .sequence = 1};
  const std::string result = page_with({first, second}, true);
  const ChangePage page = read_change_page(result).value();
  EXPECT_EQ(page.rows.at(1).id, second);
  EXPECT_EQ(page.status.resolved(), 6);
  EXPECT_TRUE(page.has_more);
  EXPECT_FALSE(read_change_page(page_with({second, first}, false)).has_value());
  EXPECT_FALSE(read_change_page(page_with({}, true)).has_value());
}

}  // namespace
}  // namespace ostraka::codec
