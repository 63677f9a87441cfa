#include "cluster/multi_leader/progress.h"

#include "cluster/multi_leader/messages.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::multi_leader {
namespace {

using model::Topology;
using Names = std::vector<std::string>;

model::Sites sites_at(const std::string& local, Topology topology,
                      Names names = {"a", "b", "c", "d"}) {
  return {.local = {.name = local}, .names = std::move(names), .topology = topology};
}

TEST(Topology, LinksTheSites) {
  EXPECT_EQ(sites_at("b", Topology::mesh).neighbours(), (Names{"a", "c", "d"}));
  EXPECT_EQ(sites_at("a", Topology::star).neighbours(), (Names{"b", "c", "d"}));
  EXPECT_EQ(sites_at("c", Topology::star).neighbours(), Names{"a"});
  EXPECT_EQ(sites_at("a", Topology::ring).neighbours(), (Names{"b", "d"}));
  EXPECT_EQ(sites_at("a", Topology::ring, {"a", "b"}).neighbours(), Names{"b"});
  EXPECT_EQ(sites_at("a", Topology::ring, {"a"}).neighbours(), Names{});
}

TEST(TombstoneHorizon, WaitsForSitesThatAreNotNeighbours) {
  const model::Sites sites = sites_at("b", Topology::star, {"a", "b", "c"});
  LinksProgress links{{"a", {.heard = {{"a", {{"b", 90}}}}}}};
  EXPECT_EQ(tombstone_horizon(sites, links), 0);
  links["a"].heard["c"]["b"] = 70;
  EXPECT_EQ(tombstone_horizon(sites, links), 70);
}

TEST(TombstoneHorizon, NeedsANeighboursOwnWord) {
  const model::Sites sites = sites_at("a", Topology::mesh, {"a", "b", "c"});
  const LinksProgress links{{"b", {.heard = {{"b", {{"a", 90}}}, {"c", {{"a", 80}}}}}},
                            {"c", {.heard = {{"c", {{"a", 20}}}}}}};
  EXPECT_EQ(tombstone_horizon(sites, links), 20);
}

TEST(Knowledge, IncludesWhatANeighbourHasRelayed) {
  const Knowledge knowledge = knowledge_of(
      "a",
      {{"b",
        {.merged_until = 5, .merged_at = 9, .heard = {{"b", {{"c", 7}}}, {"c", {{"d", 8}}}}}}});
  EXPECT_EQ(knowledge.acknowledged.at("a"), (std::map<std::string, Timestamp>{{"b", 5}, {"c", 7}}));
  EXPECT_EQ(knowledge.valid_from, 9);
}

TEST(Position, IsCompleteOnlyAfterTheCopyAndWholeTimestamps) {
  Position position{.intact_since = 1, .is_copying = true, .row = codec::ChangeRowId::end_of(50)};
  EXPECT_EQ(position.complete_until(), 0);
  position.is_copying = false;
  EXPECT_EQ(position.complete_until(), 50);
  position.row.epoch = 2;
  EXPECT_EQ(position.complete_until(), 49);
}

template <typename Value, typename Decode>
void expect_round_trip(const Value& value, Decode decode) {
  std::string bytes = encode(value);
  EXPECT_EQ(decode(bytes), value);
  for (std::size_t size = 1; size < bytes.size(); ++size) {
    EXPECT_FALSE(decode(bytes.substr(0, size)).has_value()) << size;
  }
  ++bytes[0];
  EXPECT_EQ(decode(bytes).error().code, base::ErrorCode::format_unknown);
}

TEST(SiteFormats, ComeBackWholeOrNotAtAll) {
  const Position position{3, true, "key", {4, 5, "anchor", 6}};
  const Acknowledgements heard{{"a", {{"b", 7}}}};
  expect_round_trip(LinkProgress{position, 1, 2, 3, heard, 4}, decode_link_progress);
  expect_round_trip(PullRequest{"carts", sites_at("a", Topology::ring), "b", 8, position},
                    decode_pull_request);
  expect_round_trip(PullReply{1, {}, position, 12, {heard, 9}, {}}, decode_pull_reply);
}

}  // namespace
}  // namespace ostraka::multi_leader
