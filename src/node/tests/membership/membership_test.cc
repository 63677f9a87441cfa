// Tests membership changes, and the rejection of changes that would leave no reachable quorum.
#include "node/tests/fixtures/node_world_test.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

class MembershipTest : public NodeTest {
 protected:
  ::testing::AssertionResult change(const std::string& what, const std::string& name) {
    std::string answer;
    const auto is_done = [&answer] { return answer.find(" 200 ") != std::string::npos; };
    const bool done = run_until([&] {
      const std::optional<std::size_t> leading = leader();
      if (!is_done() && leading.has_value()) {
        answer = post(*leading, "member/" + what, "{\"name\":\"" + name + "\"}");
      }
      return is_done();
    });
    return done ? ::testing::AssertionSuccess() : ::testing::AssertionFailure() << answer;
  }

  void join_fourth() {
    Options joining;
    joining.join = "n1:7";
    start(3, std::move(joining));
    ASSERT_TRUE(
        run_until([this] { return machines_[3]->ready && machines_[3]->node->router()->ready(); }));
  }

  static void expect_refused(const std::string& answer, const std::string& reason) {
    EXPECT_EQ(answer.find(" 200 "), std::string::npos) << answer;
    EXPECT_NE(answer.find(reason), std::string::npos) << answer;
  }
};

TEST_F(MembershipTest, AVoterThatWasAwayFollowsAMemberThatEnteredMeanwhile) {
  start_three();
  if (*leader() == 2) {
    static_cast<void>(post(2, "leader/transfer", R"({"to":"n1"})"));
    ASSERT_TRUE(run_until([this] { return leader() == 0U; }));
  }
  machines_[2]->crash();
  join_fourth();
  ASSERT_TRUE(change("promote", "n4"));
  ASSERT_TRUE(change("remove", "n1"));
  machines_[0]->crash();
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  if (*leader() == 1) {
    const std::string answer = post(1, "leader/transfer", R"({"to":"n4"})");
    ASSERT_NE(answer.find(" 200 "), std::string::npos) << answer;
  }
  ASSERT_TRUE(run_until([this] { return leader() == 3U; }));
  start(2);  // it knows n1, n2 and itself
  ASSERT_TRUE(run_until([this] { return replica(2)->leader() == model::NodeId(4); }));
  machines_[1]->crash();
  EXPECT_FALSE(run_until([this] { return !leader().has_value(); }, Duration::seconds(3)))
      << "two of three voters are there";
  EXPECT_EQ(value_of(2, "k"), 0);
}

// The cluster has admitted the node, but its disk does not record that. It retries with the same
// identity.
TEST_F(MembershipTest, ANodeThatDiesWhileItEntersComesInTheSecondTime) {
  for (const bool power : {false, true}) {
    SCOPED_TRACE(power ? "power" : "process");
    start_three();
    start(3, joining("n1:7"));
    const auto is_admitted = [this] {
      return leader().has_value() &&
             !replica(*leader())->protocol().configuration().learners.empty();
    };
    while (!is_admitted()) {
      scheduler_.run_until(scheduler_.now() + Duration::microseconds(20));
    }
    Machine& machine = *machines_[3];
    ASSERT_EQ(machine.disk->contents("IDENTITY"), std::nullopt) << "the answer came too fast";
    scheduler_.kill(machine.executor->owner());
    if (power) {
      machine.network->vanish();
      machine.disk->crash_power(prng_);
    }
    machine.crash();
    join_fourth();
    EXPECT_EQ(machine.fatal, std::nullopt);
    EXPECT_EQ(machine.node->id(), model::NodeId(4));
    EXPECT_EQ(replica(*leader())->protocol().configuration().learners.size(), 1U);
    for (const auto& each : machines_) {
      each->crash();
      each->disk = std::make_unique<sim_ports::SimDisk>();
    }
  }
}

// The leader has proposed the admission and then lost its quorum.
TEST_F(MembershipTest, WhoEntersAsksAgainWhenNobodyKnowsWhetherItDid) {
  start_three();
  const std::string asked = machines_[*leader()]->name;
  for (const char* other : {"n1", "n2", "n3"}) {
    if (other != asked) {
      fabric_.partition(asked, other);
    }
  }
  start(3, joining(asked + ":7"));
  run_until([] { return false; }, Duration::seconds(3));
  fabric_.heal_all();
  EXPECT_TRUE(run_until([this] { return machines_[3]->ready; }));
  EXPECT_EQ(machines_[3]->fatal, std::nullopt) << machines_[3]->fatal->to_string();
}

TEST_F(MembershipTest, ALearnerThatDoesNotAnswerIsNotPromoted) {
  start_three();
  join_fourth();
  machines_[3]->crash();
  const std::string answer = post(*leader(), "member/promote", R"({"name":"n4"})");
  expect_refused(answer, "'n4' does not answer: start it");
  EXPECT_EQ(value_of(*leader(), "k"), 0) << "the cluster goes on";
}

TEST_F(MembershipTest, ALearnerThatHasNotAppliedTheLogIsNotPromoted) {
  start_three();
  join_fourth();
  ASSERT_TRUE(
      run_until([this] { return replica(3)->cluster_version() >= model::ClusterVersion(3); }));
  replica(3)->set_diverged(true);  // stores entries without applying them
  ASSERT_EQ(value_of(*leader(), "k"), 0);
  expect_refused(post(*leader(), "member/promote", R"({"name":"n4"})"), "'n4' is still applying");
  replica(3)->set_diverged(false);
  EXPECT_TRUE(change("promote", "n4"));
}

TEST_F(MembershipTest, AHealthyVoterStaysWhileTheOthersWouldBeTooFew) {
  start_three();
  const std::size_t leading = *leader();
  const std::string down = machines_[(leading + 1) % 3]->name;
  const std::string healthy = machines_[(leading + 2) % 3]->name;
  machines_[(leading + 1) % 3]->crash();
  for (const std::string& name : {healthy, machines_[leading]->name}) {
    const std::string answer = post(leading, "member/remove", "{\"name\":\"" + name + "\"}");
    expect_refused(answer, "ostraka node remove " + down);
  }
  expect_refused(post(leading, "leader/transfer", "{\"to\":\"" + down + "\"}"),
                 "'" + down + "' does not answer");
  ASSERT_TRUE(change("remove", down));
  ASSERT_TRUE(change("remove", healthy)) << "one voter of two may stay alone";
  EXPECT_EQ(value_of(leading, "k"), 0);
}

TEST_F(MembershipTest, TheOldDirectoryOfARemovedMemberIsRefusedOnce) {
  start_three();
  const std::size_t victim = (*leader() + 1) % 3;
  machines_[victim]->crash();
  ASSERT_TRUE(change("remove", machines_[victim]->name));
  Options again = member();
  again.join = machines_[*leader()]->name + ":7";
  machines_[victim]->log.lines.clear();
  start(victim, std::move(again));
  ASSERT_TRUE(run_until([&] { return machines_[victim]->fatal.has_value(); }));
  EXPECT_EQ(machines_[victim]->fatal->code, base::ErrorCode::identity_mismatch);
  const std::string& why = machines_[victim]->fatal->context;
  EXPECT_NE(why.find("was removed"), std::string::npos) << why;
  EXPECT_NE(why.find("start with --join"), std::string::npos) << why;
  EXPECT_LE(machines_[victim]->log.lines.size(), 12U);
}

}  // namespace
}  // namespace ostraka::node::testing
