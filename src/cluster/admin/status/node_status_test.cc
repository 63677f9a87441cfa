// Tests the combined cluster status, including peers that report arbitrary data.
#include "cluster/admin/status/node_status.h"

#include "cluster/json_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::admin {
namespace {

using ::testing::HasSubstr;

TEST(ClusterStatus, ShowsWhatNodesReport) {
  std::vector<NodeAnswer> answers(1);
  answers[0].json = R"({"name":"n2","commit":9,"applied":7,"engine":"raft"})";
  const std::string text = cluster_status_json("n2", answers);
  EXPECT_THAT(text, HasSubstr(R"("leader":"n2","engine":"raft","nodes")"));
  EXPECT_THAT(text, HasSubstr(R"("leader":"n2")"));
  EXPECT_THAT(text, HasSubstr(R"("lag":2)"));
}

TEST(ClusterStatus, ShowsTheAddressesOfEachKeyspace) {
  NodeFacts facts;
  facts.etcd_addresses = {{"k8s", "a:1"}};
  facts.redis_keyspace_addresses = {{"carts", "a:2"}, {"votes", "a:3"}};
  std::vector<NodeAnswer> answers(1);
  answers[0].json = local_status_json(facts);
  EXPECT_THAT(cluster_status_json("n2", answers),
              HasSubstr(R"("redis_keyspace":{"carts":"a:2","votes":"a:3"},"etcd":{"k8s":"a:1"})"));
}

TEST(ClusterStatus, NamesMayBeAnyBytes) {
  std::vector<NodeAnswer> answers(1);
  answers[0].member.name = "n\xff";
  EXPECT_THAT(cluster_status_json("\xff", answers), HasSubstr("n\xef\xbf\xbd"));
}

TEST(ClusterStatus, AnswersMayBeOfAnyDepth) {
  std::vector<NodeAnswer> answers(1);
  const std::string deep = std::string(400'000, '[') + std::string(400'000, ']');
  answers[0].json = R"({"name":"n2","more":)" + deep + R"(,"term":3})";
  const std::string text = cluster_status_json("n2", answers);
  EXPECT_THAT(text, HasSubstr(R"("term":3)"));
  EXPECT_LT(text.size(), 1000U);
  answers[0].json = deep;
  EXPECT_THAT(cluster_status_json("n2", answers), HasSubstr(R"("reachable":false)"));
}

}  // namespace
}  // namespace ostraka::admin
