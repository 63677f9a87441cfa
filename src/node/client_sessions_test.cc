// Sessions of clients at a node whose copies are cut off from their leaders.
#include "node/redis_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class ClientSessionsTest : public RedisWorldTest {
 protected:
  void SetUp() override {
    RedisWorldTest::SetUp();
    ASSERT_EQ(say(0, "MSET a 1 b 1"), "OK");
    for (std::size_t client = 0; client < 3; ++client) {
      ASSERT_EQ(pipeline(client, {"READONLY 0", "GET a", "GET b", "READONLY ANY"}),
                (Lines{"OK", "1", "1", "OK"}));
    }
  }

  void cut_third_off() {
    fabric_.cut("n3", "n1");
    fabric_.cut("n3", "n2");
    scheduler_.run_until(scheduler_.now() + Duration::seconds(3));
  }
  void write_at_first(const std::string& line) {
    ASSERT_TRUE(run_until([&] { return say(0, line) == "OK"; }));
  }
  std::string token_of(std::size_t client) { return say(client, "OSTRAKA.SESSION GET"); }
  std::string read_with(std::size_t client, const std::string& token, const std::string& line) {
    return pipeline(client, {"OSTRAKA.SESSION SET " + token, line}).back();
  }
};

TEST_F(ClientSessionsTest, ACopyThatHasWhatTheSessionSawNeedsNoLeader) {
  ASSERT_EQ(read_with(0, "\"\"", "GET a"), "1");
  const std::string token = token_of(0);
  ASSERT_EQ(read_with(2, "\"\"", "GET a"), "1");  // so it has come as far
  cut_third_off();
  EXPECT_EQ(read_with(2, token, "GET a"), "1");
  EXPECT_THAT(say(2, "OSTRAKA.LAST"), HasSubstr("quorum one consistency session staleness-ms -1"));
  // Of another shard the token tells nothing, and a read that fails takes nothing away.
  EXPECT_THAT(say(2, "GET b"), StartsWith("-"));
  EXPECT_EQ(say(2, "GET a"), "1");
  // The bound of READONLY holds as well.
  EXPECT_THAT(pipeline(2, {"READONLY 100", "GET a"}).back(), StartsWith("-"));
}

TEST_F(ClientSessionsTest, ACopyThatIsBehindTheSessionDoesNotAnswer) {
  cut_third_off();
  write_at_first("SET a 2");
  const std::string of_writer = token_of(0);
  ASSERT_EQ(read_with(1, of_writer, "GET a"), "2");
  const std::string of_reader = token_of(1);
  EXPECT_EQ(say(2, "GET a"), "1");
  EXPECT_THAT(read_with(2, of_writer, "GET a"), StartsWith("-"));
  EXPECT_THAT(read_with(2, of_reader, "GET a"), StartsWith("-"));
  EXPECT_THAT(read_with(2, "damaged", "GET a"), StartsWith("-"));
  fabric_.heal_all();
  std::string seen;
  EXPECT_TRUE(
      run_until([&] { return !(seen = read_with(2, of_reader, "GET a")).starts_with('-'); }));
  EXPECT_EQ(seen, "2");
}

TEST_F(ClientSessionsTest, WhileNothingIsWrittenShardsAreReadInTurnWithoutAnyLeader) {
  // At the node that leads neither: leaders prove each time that they still are.
  std::size_t served = 0;
  for (std::size_t client = 0; client < 3; ++client) {
    static_cast<void>(token_of(client));
    for (int round = 0; round < 3; ++round) {
      ASSERT_EQ(say(client, "GET a") + say(client, "GET b"), "11");
    }
  }
  fabric_.cut("n1", "n2");
  fabric_.cut("n1", "n3");
  fabric_.cut("n2", "n3");
  for (std::size_t client = 0; client < 3; ++client) {
    const std::string first = say(client, "GET a");
    const std::string second = say(client, "GET b");
    served += first == "1" && second == "1" ? 1 : 0;
  }
  EXPECT_GE(served, 1U);
}

TEST_F(ClientSessionsTest, TheOtherMeansAskTheLeaderAlwaysOrAfterAWrite) {
  const auto consistency_of_read = [this](std::size_t client) {
    return pipeline(client, {"GET a", "OSTRAKA.LAST"}).back();
  };
  ASSERT_EQ(say(1, "OSTRAKA.SESSION BY LEADER"), "OK");
  EXPECT_THAT(consistency_of_read(1), HasSubstr("engine raft quorum leader"));

  ASSERT_EQ(pipeline(1, {"OSTRAKA.SESSION BY WINDOW 1000", "SET a 2"}), (Lines{"OK", "OK"}));
  ASSERT_EQ(pipeline(2, {"OSTRAKA.SESSION BY WINDOW 1000", "OSTRAKA.SESSION SET " + token_of(1)}),
            (Lines{"OK", "OK"}));
  EXPECT_THAT(consistency_of_read(2), HasSubstr("consistency linearizable"));
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(1'100));
  ASSERT_EQ(say(2, "OSTRAKA.SESSION SET " + token_of(1)), "OK");
  EXPECT_THAT(consistency_of_read(2), HasSubstr("consistency any"));
  ASSERT_EQ(say(2, "SET a 3"), "OK");
  EXPECT_THAT(consistency_of_read(2), HasSubstr("consistency linearizable"));

  // The window of a transaction begins with its commit.
  ASSERT_EQ(pipeline(2, {"OSTRAKA.BEGIN", "SET a 4"}), (Lines{"OK", "OK"}));
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(1'100));
  EXPECT_THAT(pipeline(2, {"OSTRAKA.COMMIT", "OSTRAKA.LAST"}).back(), HasSubstr("quorum majority"));
  EXPECT_THAT(consistency_of_read(2), HasSubstr("consistency linearizable"));
}

}  // namespace
}  // namespace ostraka::node::testing
