// Runs the scenario scripts of testdata/ against their golden event logs, and again with the
// planted bug that each script targets.
//
// OSTRAKA_GOLDEN=update rewrites the golden files.
#include "protocol/raft/probe.h"
#include "protocol/testing/random_run.h"
#include "protocol/testing/script.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace ostraka::protocol::raft::testing {
namespace {

using protocol::testing::bug_named;
using protocol::testing::golden_log;
using protocol::testing::GoldenLog;
using protocol::testing::read_script;
using protocol::testing::run_script;
using protocol::testing::ScriptResult;

class Scenario : public ::testing::TestWithParam<const char*> {};

TEST_P(Scenario, MatchesGoldenLog) {
  const std::string script = read_script(GetParam());
  ASSERT_FALSE(script.empty());
  const ScriptResult result = run_script(probe(), script);
  for (const std::string& failure : result.failures) {
    ADD_FAILURE() << failure;
  }
  EXPECT_FALSE(result.violation.has_value()) << *result.violation;
  const GoldenLog log = golden_log(GetParam(), result);
  EXPECT_EQ(log.is, log.golden) << "OSTRAKA_GOLDEN=update writes it anew";
}

INSTANTIATE_TEST_SUITE_P(Scripts, Scenario,
                         ::testing::Values("election", "figure7", "figure8", "own_term",
                                           "vote_durable", "rival_changes", "transfer_lease",
                                           "read_index", "promise", "promise_restart",
                                           "lease_receipt", "prevote_term", "joint",
                                           "single_server", "snapshot", "leader_removed",
                                           "transfer_repeated"),
                         [](const auto& tested) { return std::string(tested.param); });

struct Planted {
  const char* script;
  std::string_view bug;
  const char* invariant;
};

void PrintTo(const Planted& planted, std::ostream* out) { *out << planted.script; }

class PlantedScenario : public ::testing::TestWithParam<Planted> {};

// The schedule must fail with the planted bug that it targets.
TEST_P(PlantedScenario, IsCaught) {
  const Planted& planted = GetParam();
  const base::PlantBug there(bug_named(probe(), planted.bug));
  const ScriptResult result = run_script(probe(), read_script(planted.script));
  if (planted.invariant == std::string("L1")) {
    EXPECT_FALSE(result.failures.empty()) << "not caught";
    return;
  }
  ASSERT_TRUE(result.violation.has_value()) << "not caught";
  EXPECT_EQ(result.violation->substr(0, 2), planted.invariant) << *result.violation;
}

INSTANTIATE_TEST_SUITE_P(
    Scripts, PlantedScenario,
    ::testing::Values(Planted{"figure8", "commit_any_term", "R6"},
                      Planted{"own_term", "commit_any_term", "R6"},
                      Planted{"vote_durable", "vote_before_durable", "R9"},
                      Planted{"rival_changes", "no_config_guard", "R8"},
                      Planted{"transfer_lease", "lease_kept_in_transfer", "T1"},
                      Planted{"read_index", "read_without_own_term_commit", "C1"},
                      Planted{"promise", "vote_within_promise_on_reset", "T1"},
                      Planted{"prevote_term", "prevote_silent", "L1"},
                      Planted{"lease_receipt", "lease_from_receipt", "T1"},
                      Planted{"promise_restart", "vote_after_restart_within_promise", "T1"}),
    [](const auto& tested) {
      return std::string(tested.param.script) + "_" + std::string(tested.param.bug);
    });

}  // namespace
}  // namespace ostraka::protocol::raft::testing
