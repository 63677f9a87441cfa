// Tests the individual rules of SWIM, Lifeguard and phi accrual.
#include "protocol/swim/group_test.h"
#include "protocol/swim/phi_accrual.h"
#include "protocol/swim/wire.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::protocol::swim::testing {
namespace {

using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::Pair;

constexpr NodeId kSelf{1};
constexpr NodeId kOther{2};

View view_of(std::uint32_t size) {
  std::vector<NodeId> members;
  for (std::uint32_t i = 1; i <= size; ++i) {
    members.emplace_back(i);
  }
  View view(kSelf, 1, {});
  view.set_members(members);
  return view;
}

State after(View& view, const Rumour& rumour) {
  std::vector<Change> changes;
  view.hear(rumour, changes);
  return view.find(rumour.member)->state;
}

// In whole periods, for a group of ten.
unsigned periods_until_dead(const std::vector<Rumour>& rumours) {
  View view = view_of(10);
  std::vector<Change> changes;
  for (const Rumour& rumour : rumours) {
    view.hear(rumour, changes);
  }
  unsigned periods = 0;
  for (; view.find(kOther)->state == State::suspect; ++periods) {
    view.on_period(changes);
  }
  return periods - 1;
}

Rumour suspected_by(std::uint32_t accuser) {
  return {kOther, 1, State::suspect, {NodeId(accuser)}};
}

TEST(Swim, EachRoundProbesEveryMemberOnce) {
  Group group(6, 1);
  std::map<NodeId, int> pinged;
  int pings = 0;
  group.on_send = [&](NodeId from, const Send& send) {
    if (from == kSelf && send.packet.kind == Kind::ping && ++pings <= 15) {
      ++pinged[send.to];
    }
  };
  group.run(Duration::seconds(4));
  EXPECT_EQ(pinged.size(), 5U);
  EXPECT_THAT(pinged, Each(Pair(::testing::_, 3)));
}

TEST(Swim, OneBadLinkMakesNoSuspectUnlessNobodyHelps) {
  for (const unsigned helpers : {3U, 0U}) {
    Group group(5, 1, {.helpers = helpers});
    group.is_partitioned = [](NodeId from, NodeId to) { return from == kSelf && to == kOther; };
    group.run(Duration::seconds(10));
    EXPECT_EQ(group.suspicions == 0, helpers > 0);
  }
}

TEST(Swim, SuspicionOverridesItsOwnIncarnationAndOnlyAHigherOneOverridesIt) {
  View view = view_of(3);
  EXPECT_EQ(after(view, {kOther, 2}), State::alive);
  EXPECT_EQ(after(view, suspected_by(3)), State::alive);
  EXPECT_EQ(after(view, {kOther, 2, State::suspect, {NodeId(3)}}), State::suspect);
  EXPECT_EQ(after(view, {kOther, 2}), State::suspect);
  EXPECT_EQ(after(view, {kOther, 3}), State::alive);
}

TEST(Swim, TheAccusedRefutesWithAHigherIncarnationOnce) {
  View view = view_of(3);
  std::vector<Change> changes;
  EXPECT_TRUE(view.hear({kSelf, 1, State::suspect, {kOther}}, changes));
  EXPECT_FALSE(view.hear({kSelf, 1, State::dead, {kOther}}, changes));
  EXPECT_EQ(view.own(), (Rumour{kSelf, 2}));
}

TEST(Swim, AMemberOutbidsTheValueOfItsEarlierLife) {
  View view = view_of(3);
  std::vector<Change> changes;
  EXPECT_FALSE(view.hear({.member = kSelf, .incarnation = 1, .value = "old"}, changes));
  EXPECT_EQ(view.own(), (Rumour{kSelf, 2}));
}

TEST(Swim, ARumourIsSentALogarithmicNumberOfTimesAndAgainToOutdatedMembers) {
  View view = view_of(100);
  after(view, {kOther, 2});
  unsigned tellings = 0;
  while (view.take_updates(NodeId(3)).size() > 1) {
    ++tellings;
  }
  EXPECT_EQ(tellings, 3U * 7U);
  after(view, suspected_by(3));
  EXPECT_THAT(view.take_updates(NodeId(3)), ElementsAre(view.own(), Rumour{kOther, 2}));
}

TEST(Swim, PacketsAreBoundedAndTheLeastSentRumourGoesFirst) {
  View view = view_of(100);
  for (std::uint32_t i = 2; i <= 100; ++i) {
    after(view, {.member = NodeId(i), .incarnation = 1, .value = std::string(kValueBytesMax, 'v')});
  }
  for (std::uint32_t i = 100; i >= 2; --i) {
    EXPECT_THAT(view.take_updates({}), ElementsAre(view.own(), *view.find(NodeId(i))));
  }
  const Packet push{.kind = Kind::push, .rumours = view.all_from(90)};
  EXPECT_GT(push.rumours.size(), 60U);
  EXPECT_EQ(decode_packet(encode(push)), push);
}

TEST(Swim, AnExchangeOfViewsBringsWhatNoRumourCarries) {
  Group group(30, 1, {.retransmissions = 0, .exchange_periods = 1});
  group.run(Duration::seconds(3));
  group.set_value(kOther, "news");
  // Its own packets alone would take several rounds of 6 s to reach everybody.
  EXPECT_TRUE(group.run_until(Duration::seconds(2), [&] { return group.views_are_true(); }));
}

TEST(Lifeguard, IndependentConfirmationsShortenASuspicion) {
  EXPECT_EQ(periods_until_dead({suspected_by(3)}), 48U);
  EXPECT_EQ(periods_until_dead({suspected_by(3), suspected_by(3)}), 48U);
  EXPECT_EQ(periods_until_dead({suspected_by(3), suspected_by(4)}), 28U);
  EXPECT_EQ(periods_until_dead({suspected_by(3), suspected_by(4), suspected_by(5)}), 16U);
  EXPECT_EQ(
      periods_until_dead({suspected_by(3), suspected_by(4), suspected_by(5), suspected_by(6)}), 8U);
}

TEST(Lifeguard, AnothersVerdictLeavesTheShortestTimeToRefute) {
  EXPECT_EQ(periods_until_dead({{kOther, 1, State::dead, {NodeId(3)}}}), 8U);
}

TEST(Lifeguard, EveryPacketToASuspectCarriesTheSuspicion) {
  View view = view_of(3);
  after(view, suspected_by(3));
  while (view.take_updates(NodeId(3)).size() > 1) {
  }
  EXPECT_THAT(view.take_updates(kOther), ElementsAre(view.own(), suspected_by(3)));
}

TEST(Lifeguard, NacksDistinguishAPeersCrashFromLocalTrouble) {
  Group group(6, 1);
  group.crash(kOther);
  EXPECT_TRUE(group.run_until(Duration::seconds(10), [&] {
    EXPECT_EQ(group.swim(kSelf).slowdown(), 0U);
    return group.all_hold(kOther, State::dead);
  }));
  group.is_partitioned = [](NodeId, NodeId to) { return to == kSelf; };
  group.run(Duration::seconds(10));
  EXPECT_EQ(group.swim(kSelf).slowdown(), Options().slowdown_max);
  group.is_partitioned = [](NodeId, NodeId) { return false; };
  group.run(Duration::seconds(20));
  EXPECT_EQ(group.swim(kSelf).slowdown(), 0U);
}

TEST(Lifeguard, APauseOfAMemberRunsNoSuspicionOut) {
  Swim member({.cluster = kCluster, .self = kSelf, .now = {}}, {});
  member.set_members(std::vector{kSelf, kOther, NodeId(3)});
  Effects effects;
  member.receive({}, NodeId(3), {.cluster = kCluster, .rumours = {suspected_by(3)}}, effects);
  member.tick(Instant() + Duration::seconds(3600), effects);
  EXPECT_THAT(effects.changes, ElementsAre(Change{kOther, State::suspect}));
}

TEST(PhiAccrual, FollowsMeanAndSpreadOfTheLastRoundTrips) {
  EXPECT_NEAR(deviations_at(1), 1.28, 0.02);
  EXPECT_NEAR(deviations_at(3), 3.09, 0.02);
  PhiAccrual link;
  EXPECT_EQ(link.overdue_after(3), Duration());
  link.add(Duration::milliseconds(80));
  link.add(Duration::milliseconds(120));
  EXPECT_EQ(link.overdue_after(3), Duration::milliseconds(100 + 3 * 20));
  for (std::size_t i = 0; i < PhiAccrual::kWindow; ++i) {
    link.add(Duration::milliseconds(10));
  }
  EXPECT_EQ(link.overdue_after(3), Duration::milliseconds(10 + 3 * 1));
}

TEST(PhiAccrual, DistantMembersLearnToWaitForEachOther) {
  Group group(5, 1);
  group.delay = Duration::milliseconds(150);
  group.run(Duration::seconds(60));
  group.suspicions = 0;
  std::map<Kind, int> sent;
  group.on_send = [&sent](NodeId, const Send& send) { ++sent[send.packet.kind]; };
  group.run(Duration::seconds(60));
  EXPECT_EQ(group.suspicions, 0U);
  EXPECT_LT(sent[Kind::ping_request] * 20, sent[Kind::ping]);
}

TEST(PhiAccrual, HelpersFarAwayAreWaitedForWhenTheLinkToANeighbourFails) {
  Group group(5, 1);
  group.delay = Duration::milliseconds(60);
  group.is_near = [](NodeId from, NodeId to) { return from <= kOther && to <= kOther; };
  group.run(Duration::seconds(60));
  group.suspicions = 0;
  group.is_partitioned = [](NodeId from, NodeId to) { return from == kSelf && to == kOther; };
  group.run(Duration::seconds(20));
  EXPECT_EQ(group.suspicions, 0U);
}

}  // namespace
}  // namespace ostraka::protocol::swim::testing
