// The tests common to all engines: the conformance suite, random schedules and planted bugs.
// OSTRAKA_SEEDS=N runs more schedules; OSTRAKA_SEED=N prints one.
#include "base/planted_bug.h"
#include "protocol/primary_backup/probe.h"
#include "protocol/primary_backup/testing/rules.h"
#include "protocol/testing/conformance.h"
#include "protocol/testing/engine_checks.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <ostream>
#include <set>
#include <string>
#include <string_view>

namespace ostraka::protocol::primary_backup {
namespace {

struct Kind {
  std::string_view name;
  model::Replication rules;
};

void PrintTo(const Kind& kind, std::ostream* out) { *out << kind.name; }

class Schedules : public ::testing::TestWithParam<Kind> {};

TEST_P(Schedules, KeepTheInvariantsAndEndInProgress) {
  const EngineProbe engine = probe(GetParam().rules);
  if (const auto seed = testing::wanted_number("OSTRAKA_SEED")) {
    EXPECT_EQ(testing::random_run(engine, *seed, true).violation.value_or(""), "");
    return;
  }
  const testing::RunResult sum = testing::random_runs(
      engine, testing::wanted_number("OSTRAKA_SEEDS").value_or(base::testing::seeds_tried(100, 5)));
  ASSERT_EQ(sum.violation.value_or(""), "");
  EXPECT_GT(sum.counters.lease_reads, 0U);
  EXPECT_GT(sum.counters.transfers, 0U);
  EXPECT_GT(sum.counters.changes, 0U);
  EXPECT_GT(sum.counters.snapshots, 0U);
  EXPECT_EQ(sum.counters.tail_reads > 0, engine.rules == kChain);
  EXPECT_EQ(sum.counters.diverged > 0, engine.rules == kPerformance);
}

INSTANTIATE_TEST_SUITE_P(PrimaryBackup, Schedules,
                         ::testing::Values(Kind{"protection", protection()},
                                           Kind{"protection_of_one", protection(1)},
                                           Kind{"availability", availability(300)},
                                           Kind{"availability_of_one", availability(1000, 1)},
                                           Kind{"performance", kPerformance},
                                           Kind{"chain", kChain}),
                         [](const auto& tested) { return std::string(tested.param.name); });

// Stops at the first violation.
testing::RunResult runs_with_changing_rules(std::uint64_t seeds) {
  testing::RunResult sum;
  for (std::uint64_t seed = testing::kFirstRulesSeed;
       seed < testing::kFirstRulesSeed + seeds && !sum.violation; ++seed) {
    const testing::RunResult run =
        testing::random_run(probe(seed % 2 == 0 ? kPerformance : protection(1)), seed,
                            seed == testing::wanted_number("OSTRAKA_SEED"));
    sum.counters += run.counters;
    if (run.violation) {
      sum.violation = "seed " + std::to_string(seed) + ": " + *run.violation;
    }
  }
  return sum;
}

TEST(ChangingRules, KeepTheInvariantsAndEndInProgress) {
  const testing::RunResult sum = runs_with_changing_rules(
      testing::wanted_number("OSTRAKA_SEEDS").value_or(base::testing::seeds_tried(300, 30)));
  ASSERT_EQ(sum.violation.value_or(""), "");
  EXPECT_GT(sum.counters.diverged, 0U);
}

TEST(ChangingRules, RecordingThemEarlyIsCaught) {
  const base::PlantBug bug(base::PlantedBug::appointed_rules_recorded_early);
  EXPECT_TRUE(runs_with_changing_rules(30).violation.has_value());
}

TEST(PrimaryBackupConformance, HoldsWhereItsPromisesApply) {
  struct Conforming {
    Kind kind;
    std::set<std::string_view> unpromised = {};
  };
  for (const Conforming& tested :
       {Conforming{{"availability", availability(300)}}, Conforming{{"chain", kChain}},
        // "elects" starts with a single voter, which commits nothing in this mode.
        Conforming{{"protection_of_one", protection(1)}, {"elects"}},
        // The primary commits alone, and keeps its log for a backup that has just failed.
        Conforming{{"performance", kPerformance}, {"deposed_leader", "catches_up_by_snapshot"}}}) {
    const EngineProbe engine = probe(tested.kind.rules);
    for (const testing::ConformanceCase& each : testing::conformance_cases()) {
      if (each.name == "random_schedules" || tested.unpromised.contains(each.name)) {
        continue;  // the test above covers the schedules
      }
      for (const std::string& failure : each.run(engine).failures) {
        ADD_FAILURE() << each.name << ", " << tested.kind.name << ": " << failure;
      }
    }
  }
}

TEST(PrimaryBackupBugs, AreCaughtInRandomSchedules) {
  struct Planted {
    model::Replication rules;
    testing::Expectation expected;
  };
  for (const Planted& each : {Planted{protection(1), {"anybody_takes_over", 30}},
                              Planted{kChain, {"leads_within_promise", 30}},
                              Planted{availability(300), {"alone_unrecorded", 30}},
                              Planted{availability(300), {"counts_at_once", 30}},
                              Planted{availability(300), {"asked_not_awaited", 100}},
                              Planted{kChain, {"passed_on_before_durable", 30}},
                              Planted{kChain, {"tail_dropped_within_lease", 300}},
                              Planted{kPerformance, {"parted_stays", 30}}}) {
    SCOPED_TRACE(each.expected.bug);
    testing::expect_caught(probe(each.rules), each.expected);
  }
}

}  // namespace
}  // namespace ostraka::protocol::primary_backup
