// Random schedules with message loss, duplication and reordering, crashes, partitions, clock drift,
// membership changes, transfers and reads. The invariants are checked after every step.
#include "base/testing/seeds_test.h"
#include "protocol/multi_paxos/probe.h"
#include "protocol/testing/random_run.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::protocol::multi_paxos::testing {
namespace {

using protocol::testing::Cluster;
using protocol::testing::random_run;
using protocol::testing::random_runs;
using protocol::testing::RunResult;
using protocol::testing::wanted_number;

std::uint64_t seeds() {
  return wanted_number("OSTRAKA_PAXOS_SEEDS").value_or(base::testing::seeds_tried(200, 10));
}

TEST(RandomSchedules, InvariantsHold) {
  const RunResult runs = random_runs(probe(), seeds());
  ASSERT_FALSE(runs.violation.has_value()) << *runs.violation;
  const Cluster::Counters& sum = runs.counters;
  // Runs that never reach these cases would prove nothing.
  EXPECT_GT(sum.reads_done, seeds());
  EXPECT_GT(sum.lease_reads, seeds());
  EXPECT_GT(sum.proposals, 10 * seeds());
  EXPECT_GT(sum.changes, seeds() / 4);
  EXPECT_GT(sum.transfers, seeds() / 4);
  EXPECT_GT(sum.elections, 2 * seeds());
  EXPECT_GT(sum.snapshots, seeds() / 4);
  RecordProperty("steps", std::to_string(sum.steps));
}

// Regression seeds.
TEST(RandomSchedules, KeptSeeds) {
  // 4358: a late refusal to report deposed each new leader in turn.
  // 4864: a restart made the sole voter of a new configuration break its promise to the old leader.
  for (const std::uint64_t seed : {4358U, 4864U}) {
    const RunResult result = random_run(probe(), seed);
    EXPECT_FALSE(result.violation.has_value()) << "seed " << seed << ": " << *result.violation;
  }
}

// OSTRAKA_PAXOS_SEED=n prints the event log of one seed.
TEST(RandomSchedules, OneSeed) {
  const auto seed = wanted_number("OSTRAKA_PAXOS_SEED");
  if (!seed) {
    GTEST_SKIP() << "no seed asked for";
  }
  const RunResult result = random_run(probe(), *seed, true);
  EXPECT_FALSE(result.violation.has_value()) << *result.violation;
}

TEST(RandomSchedules, SameSeedSameRun) {
  const RunResult one = random_run(probe(), 7);
  const RunResult two = random_run(probe(), 7);
  EXPECT_EQ(one.hash, two.hash);
  EXPECT_EQ(one.counters.steps, two.counters.steps);
}

}  // namespace
}  // namespace ostraka::protocol::multi_paxos::testing
