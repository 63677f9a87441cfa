// Tests of the argument parsing of `ostraka bench`.
#include "cli/data/bench_command.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

namespace ostraka::cli {
namespace {

TEST(BenchArguments, ARateIsOneStageThatGoesOn) {
  BenchArguments arguments;
  arguments.rate = "5000";
  arguments.load.seconds = 7;
  arguments.load.warmup_seconds = 2;
  ASSERT_TRUE(read_bench_arguments(arguments).has_value());
  ASSERT_EQ(arguments.load.stages.size(), 1U);
  EXPECT_EQ(arguments.load.stages[0].rate, 5000);
  EXPECT_EQ(arguments.load.seconds, 7);
}

TEST(BenchArguments, StagesBringTheirOwnTime) {
  BenchArguments arguments;
  arguments.rate = "7000:10,20000:2.5";
  ASSERT_TRUE(read_bench_arguments(arguments).has_value());
  ASSERT_EQ(arguments.load.stages.size(), 2U);
  EXPECT_EQ(arguments.load.stages[1].rate, 20000);
  EXPECT_EQ(arguments.load.stages[1].seconds, 2.5);
  EXPECT_EQ(arguments.load.seconds, 12.5);
}

TEST(BenchArguments, NoRateOrZeroIsAClosedLoop) {
  for (const char* text : {"", "0"}) {
    BenchArguments arguments;
    arguments.rate = text;
    ASSERT_TRUE(read_bench_arguments(arguments).has_value()) << text;
    EXPECT_TRUE(arguments.load.stages.empty());
  }
}

TEST(BenchArguments, RefusesOtherRates) {
  for (const char* text : {"x", "5x", "-5", "5:", "5:0", "5:-1", "5,6", "5:1,6", "0:5", "5:1:2"}) {
    BenchArguments arguments;
    arguments.rate = text;
    EXPECT_FALSE(read_bench_arguments(arguments).has_value()) << text;
  }
  BenchArguments arguments;
  arguments.rate = "5:1";
  arguments.load.warmup_seconds = 1;
  EXPECT_FALSE(read_bench_arguments(arguments).has_value());
}

TEST(BenchArguments, AWeightedBalanceTakesAWeightForEachEndpoint) {
  const auto read = [](const std::string& balance, const std::string& weights) {
    BenchArguments arguments;
    arguments.redis = "a:1,b:1,c:1";
    arguments.balance = balance;
    arguments.weights = weights;
    const bool good = read_bench_arguments(arguments).has_value();
    return good ? std::optional(arguments.load) : std::nullopt;
  };
  EXPECT_FALSE(read("", "").value().balance.has_value());
  EXPECT_EQ(read("source", "").value().balance, base::ChoicePolicy::source_hash);
  EXPECT_EQ(read("latency", "").value().balance, base::ChoicePolicy::two_by_latency);
  const auto weighted = read("weighted-least-connections", "3,1,2");
  ASSERT_TRUE(weighted.has_value());
  EXPECT_EQ(weighted->balance, base::ChoicePolicy::weighted_least_connections);
  EXPECT_EQ(weighted->weights, (std::vector<std::uint32_t>{3, 1, 2}));
  EXPECT_FALSE(read("best", ""));
  EXPECT_FALSE(read("random", "1,1,1"));
  for (const char* weights : {"", "1,1", "1,1,1,1", "1,1,0", "1,1,x", "1,1,-1"}) {
    EXPECT_FALSE(read("weighted", weights)) << weights;
  }
}

TEST(BenchArguments, ConsistencyOfReads) {
  BenchArguments arguments;
  ASSERT_TRUE(read_bench_arguments(arguments).has_value());
  EXPECT_FALSE(arguments.load.stale_ms.has_value());
  arguments.consistency = "bounded:500ms";
  ASSERT_TRUE(read_bench_arguments(arguments).has_value());
  EXPECT_EQ(arguments.load.stale_ms, 500U);
  for (const char* text : {"bounded", "bounded:ms", "bounded:5", "bounded:-5ms", "bounded:5sms"}) {
    arguments.consistency = text;
    EXPECT_FALSE(read_bench_arguments(arguments).has_value()) << text;
  }
}

}  // namespace
}  // namespace ostraka::cli
