// The limits and refusals of an export. change_log_model_test.cc tests its content.
#include "base/prng.h"
#include "codec/standby/export_changes.h"
#include "codec/types/field_expiry.h"
#include "storage/kv/change_log/consumer_test.h"
#include "storage/kv/mvcc/mvcc_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::kv::testing::mvcc {
namespace {

class ExportPages : public ::testing::Test {
 protected:
  struct Page {
    std::string position;  // of the step that returned it
    std::string cursor;
    std::size_t bytes = 0;
  };

  ExportPages() { set_retention(*shard_, kHourMs); }

  void add_elements(const std::string& key, codec::DataType type, int first, int count) {
    std::string items;
    for (int i = first; i < first + count; ++i) {
      codec::append_item(items, std::to_string(i));
      codec::append_item(items, "value");
    }
    Operation put = op(OpCode::element_put, key, items);
    put.flags = codec::flags_for(type);
    ASSERT_EQ(shard_->run(put), std::to_string(count));
  }
  void choose_timestamp() {
    timestamp_ = status_of(*shard_).now;
    close(*shard_, timestamp_);
  }
  std::string ask(base::ByteView position, base::ByteView cursor) {
    const codec::ExportChangesStep step{kSpace, timestamp_, position, cursor, page_bytes_};
    return results_of(*shard_, {step.encode()});
  }
  std::vector<Page> export_all() {
    std::vector<Page> pages(1);
    for (;;) {
      const std::string results = ask(pages.back().position, pages.back().cursor);
      const codec::ExportPage page = codec::read_export_page(results).value();
      pages.back().bytes = page.changes.size();
      codec::ChangeReader reader(page.changes);
      for (codec::Change change; reader.next(change).value();) {
        EXPECT_TRUE(copy_.apply(change));
      }
      if (page.is_last) {
        return pages;
      }
      pages.push_back({std::string(page.position), std::string(page.cursor)});
    }
  }

  World world_;
  std::unique_ptr<Replica> shard_ = open_shard(world_, 1);
  codec::Timestamp timestamp_ = 0;
  std::size_t page_bytes_ = 1000;
  changes::Consumer copy_;
};

TEST_F(ExportPages, IncludeKeysAndFieldsThatHaveExpired) {
  const std::int64_t began_ms = shard_->now_ms;
  shard_->run({.code = OpCode::set_for, .keyspace = kSpace, .expiry_ms = 5, .key = "s"});
  add_elements("h", codec::DataType::hash, 0, 1);
  std::string field;
  codec::append_item(field, "0");
  shard_->run({.code = OpCode::field_expire,
               .keyspace = kSpace,
               .flags = codec::kFieldSetsExpiry | codec::kFieldFromNow,
               .expiry_ms = 7,
               .key = "h",
               .value = field});
  shard_->advance_time(100);
  ASSERT_EQ(shard_->read(op(OpCode::exists, "s")) + shard_->read(op(OpCode::exists, "h")), "00");
  choose_timestamp();
  export_all();
  EXPECT_EQ(copy_.read("s", 0).value().expiry_ms, began_ms + 5);
  EXPECT_EQ(copy_.read("h", 0).value().field_expiries.at("0"), began_ms + 7);
}

TEST_F(ExportPages, DivideALongStringIntoFewPieces) {
  std::string text;
  for (int i = 0; text.size() < 100'000; ++i) {
    text += std::to_string(i);
  }
  shard_->run(op(OpCode::set, "s", text));
  choose_timestamp();
  shard_->run(op(OpCode::set, "s", "later"));
  EXPECT_EQ(export_all().size(), 8U);
  EXPECT_EQ(copy_.read("s", 0).value().text, text);
}

TEST_F(ExportPages, StaySmallInACollectionThatHasGrownSince) {
  add_elements("h", codec::DataType::hash, 0, 300);
  choose_timestamp();
  add_elements("h", codec::DataType::hash, 300, 7000);
  EXPECT_LT(std::ranges::max(export_all(), {}, &Page::bytes).bytes, page_bytes_ + 100);
  EXPECT_EQ(copy_.read("h", 0).value().members.size(), 300U);

  copy_ = {};
  page_bytes_ = codec::kExportPageBytesMax;
  EXPECT_GE(export_all().size(), 3U) << "the later rows count against a page's limit";
}

// An error would mark the replica as damaged.
TEST_F(ExportPages, RefuseAWrongCursorWithoutAnError) {
  add_elements("h", codec::DataType::hash, 0, 300);
  shard_->run(op(OpCode::set, "s", std::string(5000, 'v')));
  choose_timestamp();
  const std::vector<Page> pages = export_all();
  const std::string& of_hash = pages.at(1).cursor;
  EXPECT_EQ(text_of(ask("h", "x")), "!bad_arguments");
  EXPECT_EQ(text_of(ask("g", of_hash)), "!bad_arguments");
  EXPECT_EQ(text_of(ask("z", of_hash)), "!bad_arguments");
  EXPECT_EQ(text_of(ask("h", pages.back().cursor)), "!bad_arguments");
  base::Prng prng(1);
  for (int i = 0; i < 300; ++i) {
    std::string cursor = pages.at(prng.below(pages.size())).cursor + (i % 2 == 0 ? "" : "x");
    if (!cursor.empty()) {
      cursor.at(prng.below(std::min<std::size_t>(cursor.size(), 5))) =
          static_cast<char>(prng.below(8));
    }
    EXPECT_FALSE(ask(prng.chance(1, 2) ? "h" : "s", cursor).empty());
  }
}

TEST_F(ExportPages, NeedAClosedAndRetainedTimestamp) {
  timestamp_ = status_of(*shard_).now;
  EXPECT_EQ(text_of(ask("", "")), "!not_closed");
  choose_timestamp();
  set_retention(*shard_, 0);
  EXPECT_EQ(text_of(ask("", "")), "!past_is_gone");
}

}  // namespace
}  // namespace ostraka::kv::testing::mvcc
