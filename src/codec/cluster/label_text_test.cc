// Tests that labels mean the same however they were typed, also in stored records.
#include "codec/cluster/label_text.h"

#include "codec/cluster/directory.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::codec {
namespace {

TEST(LabelText, EverySpellingGivesThePlainForm) {
  const model::Labels plain{{"host", "m1"}, {"witness", "true"}, {"zone", "a"}};
  for (const model::Labels& typed :
       std::vector<model::Labels>{plain,
                                  {{"zone", "a"}, {" host", "m1"}, {" witness", "True"}},
                                  {{"Zone ", " A"}, {"HOST", "M1\r\n"}, {"witness", "yes"}},
                                  {{"zone", "a host=m1  witness = 1"}},
                                  {{"\"zone", "a;host='m1';"}, {"witness", "on\""}}}) {
    EXPECT_EQ(plain_labels(typed), plain) << typed.begin()->second;
  }
}

TEST(LabelText, AValueThatIsNoListStaysWhole) {
  const model::Labels labels{{"rack", "r1,r2"}, {"url", "a=b"}, {"zone", "us east"}};
  EXPECT_EQ(plain_labels(labels), labels);
}

TEST(LabelText, StoredRecordsAreReadInThePlainForm) {
  model::NodeRecord node;
  node.id = model::NodeId(1);
  node.labels = {{" host", "m1"}, {"witness", "True"}};
  const model::KeyspaceRecord keyspace{.id = model::KeyspaceId(0x10000),
                                       .name = "orders",
                                       .database = 17,
                                       .partition = model::Partition::slots,
                                       .spread = {"Zone", " rack row"},
                                       .prefer_leader = "zone = A",
                                       .zone_replicas = {{"A", 2}, {" b", 1}}};
  model::Directory read;
  ASSERT_TRUE(decode_directory_record(directory_key(node.id), encode(node), read).has_value());
  ASSERT_TRUE(
      decode_directory_record(directory_key(keyspace.id), encode(keyspace), read).has_value());
  EXPECT_EQ(read.nodes.front().labels, (model::Labels{{"host", "m1"}, {"witness", "true"}}));
  EXPECT_EQ(read.keyspaces.front().spread,
            (std::vector<std::string>{"zone", "rack row", "rack", "row"}));
  EXPECT_EQ(plain_label_names(read.keyspaces.front().spread), read.keyspaces.front().spread);
  EXPECT_EQ(read.keyspaces.front().prefer_leader, "zone=a");
  EXPECT_EQ(read.keyspaces.front().zone_replicas, (model::ZoneCounts{{"a", 2}, {"b", 1}}));
}

}  // namespace
}  // namespace ostraka::codec
