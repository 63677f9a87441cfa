// Tests shard reports and node reports.
#include "cluster/reports/shard_report.h"

#include "cluster/reports/node_report.h"

#include <gtest/gtest.h>

namespace ostraka::cluster {
namespace {

// Such a replica would be promoted in place of a replica that has the data.
TEST(ShardReport, WhoHasNothingIsNotCurrentHoweverShortTheLogIs) {
  protocol::ProtocolStatus leader;
  leader.last_index = model::LogIndex(40);
  protocol::PeerStatus peer{.id = model::NodeId(4), .match = {}, .learner = true};
  EXPECT_FALSE(is_current(peer, leader));
  peer.match = model::LogIndex(38);
  EXPECT_TRUE(is_current(peer, leader));
  peer.needs_snapshot = true;
  EXPECT_FALSE(is_current(peer, leader));
}

TEST(ShardReport, HasTheSizeOfTheChangeLogFromClusterVersion5) {
  std::vector<ShardReport> reports(1);
  reports[0].upper = "m";
  reports[0].change_log_bytes = 1'000'000;
  EXPECT_FALSE(is_node_report(encode(reports)));
  EXPECT_EQ(decode_shard_reports(encode(reports)), reports);
  const std::string released = encode(reports, model::ClusterVersion(4));
  EXPECT_EQ(released.front(), 2);
  reports[0].change_log_bytes = 0;
  EXPECT_EQ(decode_shard_reports(released), reports);
}

TEST(ReportChanges, RoundTripAndRefuseEveryTruncatedHeader) {
  ReportChanges changes{.is_complete = true,
                        .next_within_s = 10,
                        .suspects = {model::NodeId(4)},
                        .withdrawn = {model::ShardId(2'000'000'007)}};
  const std::string header = encode(changes);
  for (std::size_t size = 0; size < header.size(); ++size) {
    EXPECT_FALSE(decode_report_changes(header.substr(0, size)).has_value()) << size;
  }
  changes.reports.emplace_back().upper = "m";
  EXPECT_TRUE(is_report_changes(encode(changes)));
  EXPECT_FALSE(is_node_report(encode(changes)));
  EXPECT_EQ(decode_report_changes(encode(changes)), changes);
}

TEST(NodeReport, DistinguishesNoUnreachableNodeFromNoInformation) {
  for (const std::vector<model::NodeId>& nodes :
       {std::vector<model::NodeId>(), std::vector{model::NodeId(3)}}) {
    const NodeReport report{.unreachable = nodes};
    EXPECT_EQ(decode_node_report(encode(report)), report);
  }
  EXPECT_FALSE(decode_node_report(encode(NodeReport())).value().unreachable.has_value());
}

TEST(NodeReport, KeepsTheOlderFormatUnlessItHasStatelessReplicas) {
  NodeReport report{.memory = 7, .hot_keys = {{model::ShardId(5), "key"}}};
  EXPECT_EQ(encode(report).front(), 3);
  EXPECT_EQ(decode_node_report(encode(report)), report);
  report.stateless = {model::ShardId(9), model::ShardId(300)};
  EXPECT_TRUE(is_node_report(encode(report)));
  EXPECT_EQ(decode_node_report(encode(report)), report);
  EXPECT_FALSE(decode_node_report(encode(report).substr(0, 10)).has_value());
}

}  // namespace
}  // namespace ostraka::cluster
