#include "lab/protocols/three_phase_commit/three_phase_commit.h"

#include "lab/protocols/atomic_commit/setup.h"
#include "lab/protocols/three_phase_commit/roles.h"

namespace ostraka::lab {
namespace {

using commit::refuse;

Setup make_three_phase_commit(const RunContext& context) {
  return commit::make_cast<three_phase::Coordinator, three_phase::Participant>(context.parameters);
}

// Votes are sent at 10 ms, pre-commits at 20 ms, commits at 40 ms.
const std::vector<Setting> kEven = even();
const std::vector<Setting> kEvenQuorum = even({{"termination", "quorum"}});
// Only p1 is pre-committed when the coordinator is gone.
const std::vector<std::string_view> kOnePreCommitted{"drop c.p2.pre_commit.1",
                                                     "drop c.p3.pre_commit.1", "crash c at 25ms"};
// The same, but the coordinator is only partitioned, which is indistinguishable.
const std::vector<std::string_view> kPartition{"partition c,p1|p2,p3 at 21ms until 1500ms"};

std::vector<Scenario> three_phase_commit_scenarios() {
  return {
      {.name = "all_yes",
       .kind = ScenarioKind::normal,
       .title = "Everyone votes yes: one more round trip than two-phase commit"},
      {.name = "one_no",
       .kind = ScenarioKind::normal,
       .title = "One participant votes no: everyone aborts",
       .inputs = {refuse("p2")}},
      {.name = "coordinator_dies",
       .kind = ScenarioKind::famous_fix,
       .title =
           "The coordinator crashes after the votes, where two-phase commit blocks: p1 takes over",
       .set = kEven,
       .interventions = {"crash c at 15ms"}},
      {.name = "one_pre_committed",
       .kind = ScenarioKind::famous_fix,
       .title = "The coordinator crashes when only p1 is pre-committed: p1 takes over and "
                "pre-commits the others",
       .set = kEven,
       .interventions = kOnePreCommitted},
      {.name = "backup_dies",
       .kind = ScenarioKind::normal,
       .title = "The backup coordinator crashes too: the next participant finishes",
       .set = kEven,
       .interventions = {"crash c at 15ms", "crash p1 at 315ms"}},
      {.name = "participant_returns",
       .kind = ScenarioKind::normal,
       .title = "A participant crashes after its vote and asks for the outcome when it restarts",
       .set = kEven,
       .interventions = {"crash p3 at 15ms", "restart p3 at 600ms"}},
      {.name = "time_outs_only",
       .kind = ScenarioKind::famous_failure,
       .title = "Timeouts without a termination protocol, as often taught: p1 commits, p2 aborts",
       .set = even({{"termination", "time_outs"}}),
       .interventions = kOnePreCommitted,
       .expect = {{"agreement", Verdict::violated}}},
      {.name = "partition",
       .kind = ScenarioKind::famous_failure,
       .title = "A partition looks like a crash from both sides: one commits, the other aborts",
       .set = kEven,
       .interventions = kPartition,
       .expect = {{"agreement", Verdict::violated}}},
      {.name = "partition_quorum",
       .kind = ScenarioKind::famous_fix,
       .title = "The same partition with quorums: the majority decides, the minority waits",
       .set = kEvenQuorum,
       .interventions = kPartition},
      {.name = "no_quorum",
       .kind = ScenarioKind::famous_failure,
       .title = "The price of quorums: without a majority it blocks, like two-phase commit",
       .set = kEvenQuorum,
       .interventions = {"crash c at 15ms", "crash p1 at 15ms", "crash p2 at 15ms"},
       .expect = {{"termination", Verdict::open}}},
      commit::lossy({{"termination", "quorum"}}),
  };
}

}  // namespace

const Declaration& three_phase_commit() {
  static const Declaration kDeclaration = commit::declare(
      {.name = "three_phase_commit",
       .title = "Three-phase commit",
       .summary = "An extra phase between vote and commit avoids blocking when the coordinator "
                  "crashes, but a partition can split the decision.",
       .assumptions = {"Processes crash and restart with their stable storage, but never all at "
                       "once; there are no Byzantine faults.",
                       "The network loses nothing, and every message arrives within a quarter of "
                       "the timeout (patience): silence means a crash.",
                       "With termination=quorum neither is assumed for safety."},
       .steps = {{"The coordinator asks every participant whether it can commit.",
                  "Skeen 1981, section 5 (figure 4: central site protocol)"},
                 {"A participant that can commit logs its vote and votes yes; otherwise it aborts "
                  "and votes no.",
                  "Skeen 1981, section 5"},
                 {"If all votes are yes, the coordinator sends pre-commit; on a no or a timeout it "
                  "aborts.",
                  "Skeen 1981, section 5"},
                 {"A participant that is pre-committed knows that all have voted yes, and "
                  "acknowledges.",
                  "Skeen 1981, section 5"},
                 {"When everyone is pre-committed, or down, the coordinator commits.",
                  "Bernstein, Hadzilacos, Goodman 1987, section 7.5"},
                 {"A participant that times out becomes coordinator and asks the others for their "
                  "states.",
                  "Skeen 1981, section 6 (termination protocol)"},
                 {"If any participant has decided, all adopt its decision. If any is "
                  "pre-committed, the others pre-commit and all commit. Otherwise all abort.",
                  "Bernstein, Hadzilacos, Goodman 1987, section 7.5 (rules TR1 to TR4)"},
                 {"A participant that restarts in doubt asks for the outcome.",
                  "Bernstein, Hadzilacos, Goodman 1987, section 7.5"},
                 {"With quorums, commit needs a pre-committed majority and abort a pre-aborted "
                  "majority; no process moves between these two states.",
                  "Skeen 1982, A Quorum-Based Commit Protocol"}},
       .parameters = {commit::participants_parameter(),
                      {"patience", 5, 10'000, 100, "ms",
                       "coordinator's timeout for replies; p1 takes over after three timeouts, p2 "
                       "after six, …"},
                      {"termination",
                       0,
                       2,
                       1,
                       "",
                       "termination protocol of a participant that times out",
                       {"time_outs", "elected", "quorum"}}},
       .defaults = {{"time_limit", "5000"}},
       .scenarios = three_phase_commit_scenarios(),
       .make = make_three_phase_commit});
  return kDeclaration;
}

}  // namespace ostraka::lab
