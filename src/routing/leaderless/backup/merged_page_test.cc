// Tests how the records of several nodes are merged into a backup page.
#include "routing/leaderless/backup/merged_page.h"

#include "routing/leaderless/messages.h"
#include "routing/leaderless/repair/merkle_tree.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

namespace ostraka::leaderless {
namespace {

class MergedPages : public ::testing::Test {
 protected:
  struct Written {
    std::map<std::string, codec::MergedKey> keys;
    std::string position;
    std::string cursor;
  };

  static std::string place(std::uint32_t partition, const std::string& key) {
    return partition_begin(partition) + "position of " + key;
  }
  static Record value_of(std::uint64_t actor, HlcTimestamp timestamp, const std::string& value) {
    Record record;
    record.seen.add({timestamp, Actor(actor)});
    record.versions.push_back({.dot = {timestamp, Actor(actor)}, .value = value});
    return record;
  }
  static Record share_of(std::uint64_t actor, std::uint64_t total) {
    Record record;
    record.tallies.push_back({.first = {1, Actor(actor)}, .counted = {1, total}});
    return record;
  }

  void hear(const std::map<std::string, Record>& records, const std::string& stopped = {}) {
    std::string pairs;
    for (const auto& [position, record] : records) {
      append_pair(pairs, position, encode(record));
    }
    ASSERT_TRUE(page_.add(pairs, stopped, 0).has_value());
  }
  Written written() {
    std::string encoded;
    codec::ResultWriter results(encoded);
    page_.write({}, results);
    const codec::MvccRows rows =
        codec::read_merged_key_rows(encoded).value_or(codec::MergedKeyRows()).rows;
    Written all{{}, std::string(rows.position), std::string(rows.cursor)};
    for (const Pair& pair : parse_pairs(rows.rows).value_or(std::vector<Pair>())) {
      all.keys[std::string(pair.key)] =
          codec::decode_merged_key(pair.value).value_or(codec::MergedKey());
    }
    return all;
  }

  MergedPage page_ = MergedPage::at({}, "\x08", model::ConflictRule::siblings).value();
};

TEST_F(MergedPages, HaveWhatNoReplicaHasAlone) {
  Record timed = value_of(1, 20, "eggs");
  timed.lifetime = {20, 777};
  Record removed = value_of(1, 5, "old");
  removed.clear();
  hear({{place(0, "cart"), timed}, {place(1, "n"), share_of(1, 3)}, {place(2, "gone"), removed}});
  hear({{place(0, "cart"), value_of(2, 10, "milk")},
        {place(1, "n"), share_of(2, 4)},
        {place(2, "gone"), value_of(1, 5, "old")}});
  EXPECT_EQ(written().keys,
            (std::map<std::string, codec::MergedKey>{{place(0, "cart"), {777, {"milk", "eggs"}}},
                                                     {place(1, "n"), {0, {"7"}}}}));
}

TEST_F(MergedPages, EndWhereTheFirstNodeHasStopped) {
  hear({{place(1, "a"), value_of(1, 1, "v")}, {place(3, "b"), value_of(1, 1, "stale")}});
  hear({}, place(3, "b"));
  hear({}, place(5, "c"));
  const Written page = written();
  EXPECT_THAT(page.keys, ::testing::ElementsAre(::testing::Key(place(1, "a"))));
  EXPECT_EQ(page.position, place(3, "b"));
  EXPECT_EQ(page.cursor, "\x03");
}

TEST_F(MergedPages, OfAnEmptyKeyspaceAreFewAndEnd) {
  int pages = 1;
  for (Written page = written(); !page.cursor.empty() && pages < 100; page = written(), ++pages) {
    page_ = MergedPage::at(page.position, page.cursor, model::ConflictRule::siblings).value();
  }
  EXPECT_EQ(pages, 19);
}

TEST_F(MergedPages, RefuseWhatWouldNeverEnd) {
  for (const std::string& cursor : {std::string(1, '\0'), std::string("A"), std::string("\1\1")}) {
    EXPECT_FALSE(MergedPage::at({}, cursor, model::ConflictRule::siblings).has_value());
  }
  page_ = MergedPage::at(place(3, "b"), {}, model::ConflictRule::siblings).value();
  EXPECT_FALSE(page_.add({}, place(3, "b"), 0).has_value());
}

}  // namespace
}  // namespace ostraka::leaderless
