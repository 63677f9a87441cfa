// Tests of how each load-balancing policy distributes requests.
#include "base/replica_choice.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <vector>

namespace ostraka::base {
namespace {

constexpr std::uint32_t kA = 1;
constexpr std::uint32_t kB = 2;
constexpr std::uint32_t kC = 3;

using Counts = std::map<std::uint32_t, int>;

ReplicaChoice make(ChoicePolicy policy, std::uint32_t a = 1, std::uint32_t b = 1,
                   std::uint32_t c = 1) {
  ReplicaChoice choice(policy, 7);
  const std::vector<ReplicaWeight> replicas{{kC, c}, {kA, a}, {kB, b}};
  choice.set_replicas(replicas);
  return choice;
}

// Each request completes before the next starts.
Counts count(ReplicaChoice& choice, int requests) {
  Counts counts;
  for (int i = 0; i < requests; ++i) {
    const std::uint32_t node = choice.choose(static_cast<std::uint64_t>(i)).value();
    ++counts[node];
    choice.done(node);
  }
  return counts;
}

TEST(ReplicaChoice, RoundRobinGivesEachTheSame) {
  ReplicaChoice choice = make(ChoicePolicy::round_robin, 5, 1, 1);
  EXPECT_EQ(count(choice, 300), (Counts{{kA, 100}, {kB, 100}, {kC, 100}}));
}

TEST(ReplicaChoice, WeightsAreKeptExactlyAndEvenlyMixed) {
  ReplicaChoice choice = make(ChoicePolicy::weighted_round_robin, 5, 1, 1);
  std::vector<std::uint32_t> round;
  round.reserve(7);
  for (int i = 0; i < 7; ++i) {
    round.push_back(choice.choose(0).value());
  }
  EXPECT_EQ(round, (std::vector<std::uint32_t>{kA, kA, kB, kA, kC, kA, kA}));
  EXPECT_EQ(count(choice, 700), (Counts{{kA, 500}, {kB, 100}, {kC, 100}}));
}

TEST(ReplicaChoice, RandomIsEvenInTheLongRun) {
  ReplicaChoice choice = make(ChoicePolicy::random);
  for (const auto& [node, times] : count(choice, 30'000)) {
    EXPECT_NEAR(times, 10'000, 400) << node;  // five standard deviations
  }
}

// A is slow, so its requests stay in flight. The other replicas share the rest.
TEST(ReplicaChoice, LeastConnectionsSparesTheSlow) {
  ReplicaChoice choice = make(ChoicePolicy::least_connections);
  Counts counts;
  for (int i = 0; i < 301; ++i) {
    const std::uint32_t node = choice.choose(0).value();
    ++counts[node];
    if (node != kA) {
      choice.done(node);
    }
  }
  EXPECT_EQ(counts, (Counts{{kA, 1}, {kB, 150}, {kC, 150}}));
}

// No replica answers, so the in-flight counts follow the weights.
TEST(ReplicaChoice, WeightedLeastConnectionsFillsByWeight) {
  ReplicaChoice choice = make(ChoicePolicy::weighted_least_connections, 4, 2, 1);
  Counts counts;
  for (int i = 0; i < 700; ++i) {
    ++counts[choice.choose(0).value()];
  }
  EXPECT_EQ(counts, (Counts{{kA, 400}, {kB, 200}, {kC, 100}}));
}

// A is ten times slower than the other replicas. It regains its share after it recovers.
TEST(ReplicaChoice, OfTwoTheOneThatAnswersSoonerIsAsked) {
  ReplicaChoice choice = make(ChoicePolicy::two_by_latency);
  const auto ask = [&choice](int requests, std::int64_t latency_of_a) {
    Counts counts;
    for (int i = 0; i < requests; ++i) {
      const std::uint32_t node = choice.choose(0).value();
      ++counts[node];
      choice.done(node, Duration::microseconds(node == kA ? latency_of_a : 100));
    }
    return counts;
  };
  Counts slow = ask(30'000, 1'000);
  EXPECT_GT(slow[kA], 30);  // it is still probed occasionally
  EXPECT_LT(slow[kA], 600);
  EXPECT_NEAR(slow[kB], slow[kC], 1'500);
  ask(3'000, 100);
  const Counts even = ask(30'000, 100);
  for (const auto& [node, times] : even) {
    EXPECT_NEAR(times, 10'000, 1'500) << node;
  }
}

TEST(ReplicaChoice, ASourceStaysWhereItIsWhenAnotherReplicaGoes) {
  ReplicaChoice choice = make(ChoicePolicy::source_hash);
  std::vector<std::uint32_t> before;
  Counts counts;
  for (std::uint64_t source = 0; source < 3000; ++source) {
    before.push_back(choice.choose(source).value());
    ++counts[before.back()];
  }
  for (const auto& [node, times] : counts) {
    EXPECT_NEAR(times, 1000, 130) << node;
  }
  choice.set_replicas(std::vector<ReplicaWeight>{{kA}, {kC}});
  for (std::uint64_t source = 0; source < 3000; ++source) {
    const std::uint32_t now = choice.choose(source).value();
    EXPECT_NE(now, kB);
    EXPECT_TRUE(before[source] == kB || before[source] == now) << source;
  }
}

TEST(ReplicaChoice, WhoHasNoWeightIsAskedOnlyWhenNobodyHas) {
  ReplicaChoice some = make(ChoicePolicy::round_robin, 1, 0, 0);
  EXPECT_EQ(count(some, 9), (Counts{{kA, 9}}));
  ReplicaChoice none = make(ChoicePolicy::round_robin, 0, 0, 0);
  EXPECT_EQ(count(none, 9), (Counts{{kA, 3}, {kB, 3}, {kC, 3}}));
  EXPECT_FALSE(ReplicaChoice(ChoicePolicy::random, 1).choose(0).has_value());
}

}  // namespace
}  // namespace ostraka::base
