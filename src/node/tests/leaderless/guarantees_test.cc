// Tests a leaderless keyspace's session guarantees, and what it reports about replies and clocks.
#include "node/tests/fixtures/leaderless_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

using ::testing::Contains;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class LeaderlessGuarantees : public LeaderlessWorldTest {
 protected:
  static constexpr const char* kQuorumOfOne = R"(,"read_quorum":1,"write_quorum":1)";

  // Starts a session on each client's connection.
  void begin_sessions() {
    for (std::size_t client = 0; client < clients_.size(); ++client) {
      ASSERT_EQ(say(client, "OSTRAKA.SESSION SET \"\""), "OK");
    }
  }
  std::string last_of(std::size_t client, const std::string& line) {
    return pipeline(client, {line, "OSTRAKA.LAST"}).back();
  }

  Duration sync_time_ = Duration::microseconds(100);
};

TEST_F(LeaderlessGuarantees, ASessionGetsItsWriteOrAnErrorAtEveryLevel) {
  begin(3, kQuorumOfOne);
  ASSERT_THAT(pipeline(0, {"OSTRAKA.CONSISTENCY all", "SET a old", "OSTRAKA.CONSISTENCY one"}),
              Each("OK"));
  isolate(2);
  begin_sessions();
  EXPECT_THAT(last_of(0, "SET a new"),
              HasSubstr("quorum owners consistency session staleness-ms -1 copies 2"));
  const auto refused = ::testing::AllOf(StartsWith("-NOQUORUM"), HasSubstr("a session needs"));
  for (const std::string level : {"default", "one", "local-quorum", "quorum"}) {
    EXPECT_THAT(pipeline(2, {"OSTRAKA.CONSISTENCY " + level, "GET a"}), ElementsAre("OK", refused));
  }
  EXPECT_THAT(say(2, "SET a lost"), refused);
  EXPECT_THAT(pipeline(2, {"OSTRAKA.SESSION END", "OSTRAKA.CONSISTENCY one", "GET a"}),
              ElementsAre("OK", "OK", "old"));
  EXPECT_THAT(say(2, "OSTRAKA.LAST"), HasSubstr("consistency eventual"));
  EXPECT_THAT(pipeline(1, {"GET a", "OSTRAKA.CONSISTENCY all", "GET a"}),
              ElementsAre("new", "OK", StartsWith("-NOQUORUM")));
}

TEST_F(LeaderlessGuarantees, ASessionWaitsForNoFewerReplicasThanItsKeyspace) {
  begin(3, R"(,"read_quorum":1,"write_quorum":3)");
  begin_sessions();
  EXPECT_THAT(last_of(0, "SET a 1"), HasSubstr("copies 3"));
  EXPECT_THAT(last_of(0, "GET a"), HasSubstr("copies 2"));
}

TEST_F(LeaderlessGuarantees, ASessionUsesNoFallbackReplicaAndOtherClientsAreNotifiedOfOne) {
  begin(4, R"(,"replicas":2,"read_quorum":1,"write_quorum":1)");
  isolate(3);
  wait(Duration::seconds(3));
  Lines lasts;
  for (const std::string& line : numbered("SET", 0, 12, " v")) {
    lasts.push_back(last_of(3, line));
  }
  EXPECT_THAT(lasts, Contains(HasSubstr("quorum sloppy consistency eventual")));
  EXPECT_THAT(lasts, Contains(HasSubstr("quorum owners consistency eventual")));
  begin_sessions();
  EXPECT_THAT(pipeline(3, numbered("GET", 0, 12)), Each(StartsWith("-NOQUORUM")));
  // Also for keys that are forwarded to an owner.
  for (const std::string& line : numbered("SET", 20, 32, " v")) {
    EXPECT_THAT(last_of(0, line), ::testing::AnyOf(HasSubstr("copies 2"), HasSubstr("not-done")));
  }
}

TEST_F(LeaderlessGuarantees, ScansAreRefusedInASession) {
  begin(3);
  begin_sessions();
  EXPECT_THAT(pipeline(0, {"SCAN 0", "KEYS *", "DBSIZE"}), Each(HasSubstr("OSTRAKA.SESSION END")));
  EXPECT_THAT(pipeline(0, {"OSTRAKA.SESSION END", "DBSIZE"}), ElementsAre("OK", "0"));
}

TEST_F(LeaderlessGuarantees, WhatASessionHasSeenExpireIsNotBackWhereTheClockIsBehind) {
  follows_wrong_clocks_ = true;
  begin(3);
  machines_[1]->clock.jump_wall(Duration::seconds(-60));
  ASSERT_THAT(pipeline(0, {"SET a 1 PX 100", "SET b 1 PX 100", "SET c 1 PX 100"}), Each("OK"));
  wait(Duration::milliseconds(200));
  ASSERT_EQ(say(0, "GET c"), "");
  begin_sessions();
  ASSERT_THAT(pipeline(0, {"GET a", "PERSIST b"}), ElementsAre("", "0"));
  EXPECT_THAT(pipeline(1, {"GET a", "GET b", "GET c"}), ElementsAre("", "", "1"));
}

TEST_F(LeaderlessGuarantees, AWriteThatChangesNothingShowsASessionOnlyWhatIsOnDisk) {
  for (const auto& machine : machines_) {
    machine->job_latency = [this](unsigned) { return sync_time_; };
  }
  begin(3);
  ASSERT_EQ(say(0, "SET a 1"), "OK");
  wait(Duration::milliseconds(100));
  ASSERT_EQ(say(1, "OSTRAKA.SESSION SET \"\""), "OK");
  sync_time_ = Duration::milliseconds(300);
  send(0, {"DEL a"});
  wait(Duration::milliseconds(50));
  send(1, {"EXPIRE a 100"});
  wait(Duration::milliseconds(100));
  EXPECT_THAT(clients_[1].answers(), ::testing::IsEmpty());
  EXPECT_THAT(answers(1, 1), ElementsAre("0"));
}

TEST_F(LeaderlessGuarantees, WhoHasSeenAWriteHereSeesWhatItsWriterHadWrittenInAShard) {
  begin(3, kQuorumOfOne);
  ASSERT_THAT(pipeline(0, {"SELECT 0", "SET post old"}), Each("OK"));
  const std::size_t late = (leader().value_or(0) + 1) % 3;
  const std::size_t other = (late + 1) % 3;
  ASSERT_THAT(pipeline(late, {"SELECT 0", "READONLY ANY", "OSTRAKA.SESSION SET \"\"", "GET post"}),
              ElementsAre("OK", "OK", "OK", "old"));
  fabric_.partition(machines_[late]->name, machines_[3 - late - other]->name);
  ASSERT_THAT(pipeline(other, {"OSTRAKA.SESSION SET \"\"", "SELECT 0", "SET post new"}),
              Each("OK"));
  ASSERT_THAT(pipeline(other, {"SELECT 23", "SET comment 1"}), Each("OK"));
  ASSERT_THAT(pipeline(late, {"GET post", "SELECT 23"}), ElementsAre("old", "OK"));
  ASSERT_EQ(say(late, "GET comment"), "1");
  EXPECT_NE(pipeline(late, {"SELECT 0", "GET post"}).back(), "old");
}

TEST_F(LeaderlessGuarantees, ALocalQuorumIsOfTheZoneOfTheConnectedNode) {
  begin(3);
  for (const char* body :
       {R"({"name":"n1","labels":{"zone":"a"}})", R"({"name":"n2","labels":{"zone":"a"}})",
        R"({"name":"n3","labels":{"zone":"b"}})"}) {
    ASSERT_THAT(post(0, "node/change", body), HasSubstr(" 200 "));
  }
  wait(Duration::seconds(5));
  isolate(2);
  for (const auto& [client, replicas] : {std::pair(0U, "copies 2"), std::pair(2U, "copies 1")}) {
    ASSERT_EQ(say(client, "OSTRAKA.CONSISTENCY local-quorum"), "OK");
    EXPECT_THAT(last_of(client, "INCR n"), HasSubstr(replicas));
  }
}

TEST_F(LeaderlessGuarantees, TheLossWindowFollowsTheClocksAndIsShownForLastWritersOnly) {
  follows_wrong_clocks_ = true;
  begin(3, R"(,"conflict":"last-writer-wins")");
  create(R"("name":"kept","database":24,"replication":"leaderless")");
  const auto window_ms = [this] {
    wait(Duration::seconds(3));
    return service(0).loss_window(keyspace_).value().ms;
  };
  EXPECT_LT(window_ms(), 10);
  machines_[1]->clock.jump_wall(Duration::milliseconds(300));
  machines_[2]->clock.jump_wall(Duration::milliseconds(-200));
  EXPECT_THAT(window_ms(), ::testing::AllOf(::testing::Gt(500), ::testing::Lt(510)));
  // A node's timestamps continue from the highest value that its clock has had.
  machines_[1]->clock.jump_wall(Duration::seconds(60));
  ASSERT_EQ(say(1, "SET a 1"), "OK");
  machines_[1]->clock.jump_wall(Duration::seconds(-60));
  EXPECT_GT(window_ms(), 55'000);
  EXPECT_THAT(post(0, "keyspace/show", R"({"name":"carts"})"),
              ::testing::ContainsRegex(R"("loss_window":\{"ms":5[0-9]{4},"unmeasured":\[\])"));
  EXPECT_THAT(post(0, "keyspace/show", R"({"name":"kept"})"), Not(HasSubstr("loss_window")));
}

}  // namespace
}  // namespace ostraka::node::testing
