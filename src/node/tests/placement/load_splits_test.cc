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
  // Six shards, for the keys that begin with a to f.
  void SetUp() override {
    start_cluster();
    create(R"("name":"o","database":17,"partition":"range","split_at":["b","c","d","e","f"],)"
           R"("split_ops":50)");
    connect(0);
    ASSERT_TRUE(run_until(
        [this] { return say(0, "SELECT 17") == "OK" && say(0, "EXISTS a b c d e f") == "0"; }));
  }
  // Reads about 500 keys per second for each of `letters`.
  void read_for(Duration span, const std::string& letters) {
    const base::Instant end = scheduler_.now() + span;
    for (int number = 0; scheduler_.now() < end;) {
      Lines reads;
      for (std::size_t i = 0; i < 100 * letters.size(); ++i) {
        reads.push_back(fmt::format("EXISTS {}{}", letters[i % letters.size()], number++ % 997));
      }
      ASSERT_THAT(pipeline(0, reads), Each("0"));
      scheduler_.run_until(scheduler_.now() + Duration::milliseconds(200));
    }
  }
};

TEST_F(LoadSplits, AnEvenLoadAboveTheLimitAddsNoShard) {
  read_for(Duration::seconds(12), "abcdef");
  EXPECT_EQ(pieces(0).size(), 6U);
}

TEST_F(LoadSplits, AShardWithMostOfTheLoadIsSplit) {
  read_for(Duration::seconds(12), "a");
  EXPECT_GT(pieces(0).size(), 6U);
}

}  // namespace
}  // namespace ostraka::node::testing
