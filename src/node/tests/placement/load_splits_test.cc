// Tests splits by load on whole nodes.
#include "node/tests/fixtures/redis_world_test.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::Each;

class LoadSplits : public RedisWorldTest {
 protected:
  void SetUp() override { start_cluster(); }
  // By default six shards, for the keys that begin with a to f.
  void create_shards(const std::string& split_at = R"("b","c","d","e","f")") {
    create(R"("name":"o","database":17,"partition":"range","split_ops":50,"split_at":[)" +
           split_at + "]");
    connect(0);
    ASSERT_TRUE(run_until(
        [this] { return say(0, "SELECT 17") == "OK" && say(0, "EXISTS a b c d e f") == "0"; }));
  }
  // Five times a second, reads `per_round` keys for each of `letters`.
  void read_for(Duration span, const std::string& letters, std::size_t per_round = 100) {
    const base::Instant end = scheduler_.now() + span;
    for (int number = 0; scheduler_.now() < end;) {
      Lines reads;
      for (std::size_t i = 0; i < per_round * letters.size(); ++i) {
        reads.push_back(fmt::format("EXISTS {}{}", letters[i % letters.size()], number++ % 997));
      }
      ASSERT_THAT(pipeline(0, reads), Each("0"));
      scheduler_.run_until(scheduler_.now() + Duration::milliseconds(200));
    }
  }
};

TEST_F(LoadSplits, AnEvenLoadAboveTheLimitAddsNoShard) {
  create_shards();
  read_for(Duration::seconds(12), "abcdef");
  EXPECT_EQ(pieces(0).size(), 6U);
}

// The nodes report at different times, so every new load looks like this to the controller.
TEST_F(LoadSplits, AnEvenLoadThatBeginsEarlierOnOneShardAddsNoShard) {
  create_shards();
  read_for(Duration::seconds(10), "abcdef");  // for the samples that give a split point
  read_for(Duration::seconds(15), "abcdef", /*per_round=*/1);
  read_for(Duration::milliseconds(1500), "a");
  read_for(Duration::seconds(8), "abcdef");
  EXPECT_EQ(pieces(0).size(), 6U);
}

TEST_F(LoadSplits, ASplitThatEvensTheLoadIsTheLast) {
  create_shards(R"("b","c","d","e")");
  read_for(Duration::seconds(16), "abcdef");
  EXPECT_EQ(pieces(0).size(), 6U);
}

TEST_F(LoadSplits, AShardWithMostOfTheLoadIsSplit) {
  create_shards();
  read_for(Duration::seconds(12), "a");
  EXPECT_GT(pieces(0).size(), 6U);
}

}  // namespace
}  // namespace ostraka::node::testing
