// Tests gossip among a hundred members with crashes, slow nodes and partitions.
// --gtest_random_seed=N selects other runs.
//
//   I-M1  all members learn of a crash within 10 s
//   I-M2  no healthy member is declared dead, and traffic is at most 5 % above the idle level
//   I-M3  a removed member stays removed; only its owner raises an incarnation
//   I-M4  views converge within 30 s after a partition heals
#include "base/testing/seeds_test.h"
#include "protocol/swim/group_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <span>
#include <utility>

namespace ostraka::protocol::swim::testing {
namespace {

using ::testing::Contains;
using ::testing::IsEmpty;

constexpr std::uint32_t kMembers = 100;
constexpr std::size_t kSlowMembers = 3;
constexpr Duration kMinute = Duration::seconds(60);
constexpr Duration kCrashKnown = Duration::seconds(10);
constexpr Duration kViewsEqual = Duration::seconds(30);
// A ping and an ack in each period.
constexpr double kPacketsOfMinute = 2 * 5 * 60;
constexpr double kExtraPackets = 1.05;

class HundredMembers : public ::testing::Test {
 protected:
  void begin(const Options& options = {}) {
    group_.emplace(kMembers, static_cast<std::uint64_t>(GTEST_FLAG_GET(random_seed)), options);
    ASSERT_TRUE(views_become_true());
  }
  Group& group() { return group_.value(); }
  [[nodiscard]] bool views_become_true() {
    return group().run_until(kViewsEqual, [this] { return group().views_are_true(); });
  }
  [[nodiscard]] bool is_found_dead(NodeId id) {
    return group().run_until(kCrashKnown, [&] { return group().all_hold(id, State::dead); });
  }
  [[nodiscard]] auto held_dead(std::span<const NodeId> ids) {
    return std::ranges::count_if(ids, [this](NodeId id) { return group()[id].was_held_dead; });
  }
  // The average number of packets per member.
  double packets_of_minute(std::span<const NodeId> ids) {
    for (const NodeId id : ids) {
      group()[id].sent = 0;
    }
    group().run(kMinute);
    std::uint64_t sum = 0;
    for (const NodeId id : ids) {
      sum += group()[id].sent;
    }
    return static_cast<double>(sum) / static_cast<double>(ids.size());
  }
  // Returns the members that were not slowed down.
  std::span<const NodeId> slow_down_some(std::int64_t times) {
    for (const NodeId id : std::span(group().ids).first(kSlowMembers)) {
      group()[id].reading = Group::Member().reading * times;
    }
    return std::span(group().ids).subspan(kSlowMembers);
  }

 private:
  std::optional<Group> group_;
};

TEST_F(HundredMembers, FindACrashWithinTenSeconds) {
  begin();
  group().crash(NodeId(17));
  EXPECT_TRUE(is_found_dead(NodeId(17)));
  EXPECT_EQ(held_dead(group().ids), 1);
  EXPECT_THAT(group().broken, IsEmpty());
}

TEST_F(HundredMembers, BearThreeThatAreFiftyTimesSlower) {
  begin();
  const double at_rest = packets_of_minute(group().ids);
  EXPECT_LT(at_rest, kPacketsOfMinute * 1.01);
  EXPECT_EQ(group().suspicions, 0U);
  const std::span<const NodeId> healthy = slow_down_some(50);
  EXPECT_LE(packets_of_minute(healthy), at_rest * kExtraPackets);
  slow_down_some(1);
  EXPECT_TRUE(views_become_true());
  EXPECT_EQ(held_dead(healthy), 0);
  EXPECT_THAT(group().broken, IsEmpty());
}

TEST_F(HundredMembers, BearTheLossOfThreePacketsInTen) {
  begin();
  group().loss_percent = 30;
  EXPECT_LE(packets_of_minute(group().ids), kPacketsOfMinute * kExtraPackets);
  group().loss_percent = 0;
  EXPECT_TRUE(views_become_true());
  EXPECT_GT(group().suspicions, 0U);
  EXPECT_EQ(held_dead(group().ids), 0);
  EXPECT_THAT(group().broken, IsEmpty());
}

TEST_F(HundredMembers, FindEachOtherAfterFiveMinutesInHalves) {
  begin();
  const auto is_across = [](NodeId a, NodeId b) { return a.value() % 2 != b.value() % 2; };
  group().is_partitioned = is_across;
  group().set_value(NodeId(1), "said behind the cut");
  group().run(kMinute * (base::testing::kIsSanitized ? 1 : 5));
  for (const NodeId id : group().ids) {
    const std::vector<NodeId> dead = group().swim(id).view().members_in(State::dead);
    ASSERT_EQ(dead.size(), kMembers / 2);
    ASSERT_TRUE(std::ranges::all_of(dead, [&](NodeId other) { return is_across(id, other); }));
    group()[id].was_held_dead = false;
  }
  group().is_partitioned = [](NodeId, NodeId) { return false; };
  EXPECT_TRUE(views_become_true());
  EXPECT_EQ(held_dead(group().ids), 0) << "by what the other half had believed";
  EXPECT_THAT(group().broken, IsEmpty());
}

TEST_F(HundredMembers, ReadmitAMemberThatRestartsWhileItsDeathIsGossiped) {
  begin();
  const NodeId id(17);
  for (const char* value : {"first", "second", "third"}) {
    group().set_value(id, value);
  }
  ASSERT_TRUE(views_become_true());
  group().crash(id);
  ASSERT_TRUE(group().run_until(kCrashKnown, [&] { return group()[id].was_held_dead; }));
  ASSERT_TRUE(is_found_dead(id));
  const Rumour death = *group().swim(NodeId(1)).view().find(id);
  group().start(id, 1);  // it has lost all state
  group().set_value(id, "of another life");
  EXPECT_TRUE(views_become_true());
  const std::uint64_t suspicions = group().suspicions;
  group().deliver(NodeId(1), NodeId(2), {.cluster = kCluster, .rumours = {death}});
  group().run(kCrashKnown);
  EXPECT_EQ(group().suspicions, suspicions);
  EXPECT_TRUE(group().views_are_true());
  EXPECT_THAT(group().broken, IsEmpty());
}

TEST_F(HundredMembers, DoNotTakeBackOneThatWasRemoved) {
  begin();
  const NodeId removed = group().ids.back();
  const Rumour late{removed, 1, State::suspect, {NodeId(1)}};
  const Rumour accusation{NodeId(1), 9, State::suspect, {removed}};
  group().ids.pop_back();
  for (const NodeId id : group().ids) {  // one by one, without telling the removed member
    group().swim(id).set_members(group().ids);
    group().run(Duration::milliseconds(20));
  }
  group().run(kCrashKnown);
  ASSERT_TRUE(views_become_true());
  group().deliver(NodeId(1), NodeId(2), {.cluster = kCluster, .rumours = {late}});
  group().deliver(removed, NodeId(2), {.cluster = kCluster, .rumours = {accusation}});
  EXPECT_EQ(group().swim(NodeId(2)).view().find(NodeId(1))->state, State::alive);
  EXPECT_TRUE(views_become_true());
  for (const NodeId id : group().ids) {
    EXPECT_EQ(group().swim(id).view().find(removed), nullptr);
  }
  EXPECT_THAT(group().broken, IsEmpty());
}

TEST_F(HundredMembers, IgnoreAnotherClusterAtTheAddressOfAMember) {
  begin();
  const NodeId taken(17);
  group().start(taken, 9, model::ClusterId(8));
  EXPECT_TRUE(group().run_until(kCrashKnown, [&] {
    return group().all_believe(taken, [](const Rumour& believed) {
      return believed.incarnation == 9 || believed.state == State::dead;
    });
  }));
  EXPECT_EQ(group().swim(NodeId(1)).view().find(taken)->incarnation, 1U);
  EXPECT_EQ(group().swim(taken).view().find(NodeId(1))->incarnation, 0U);
}

TEST_F(HundredMembers, CatchThePlantedBugOfSuspicionAfterADirectProbe) {
  begin({.helpers = 0});
  group().loss_percent = 30;
  group().run(Duration::seconds(1));
  EXPECT_THAT(group().broken, Contains("suspicion without indirect probes"));
}

TEST_F(HundredMembers, CatchThePlantedBugOfNoLocalHealth) {
  begin({.slowdown_max = 0});
  const std::span<const NodeId> healthy = slow_down_some(50);
  EXPECT_TRUE(group().run_until(kMinute, [&] { return held_dead(healthy) > 0; }));
}

}  // namespace
}  // namespace ostraka::protocol::swim::testing
