#include "lab/protocols/two_phase_commit/two_phase_commit.h"

#include "lab/protocols/atomic_commit/setup.h"
#include "lab/protocols/two_phase_commit/roles.h"

namespace ostraka::lab {
namespace {

using commit::refuse;

Setup make_two_phase_commit(const RunContext& context) {
  return commit::make_cast<two_phase::Coordinator, two_phase::Participant>(context.parameters);
}

// Votes are sent at 10 ms; the decision is made at 20 ms.
const std::vector<Setting> kEven = even();
const std::vector<Setting> kEvenCooperative = even({{"termination", "cooperative"}});
// Only p1 hears of the commit before the coordinator is gone.
const std::vector<std::string_view> kOneKnows{"drop c.p2.commit.1", "drop c.p3.commit.1",
                                              "crash c at 25ms"};
const std::vector<std::string_view> kVoterCrashes{"crash p2 at 15ms", "restart p2 at 18ms"};

std::vector<Scenario> two_phase_commit_scenarios() {
  return {
      {.name = "all_yes",
       .kind = ScenarioKind::normal,
       .title = "Everyone votes yes: prepared, committed, acknowledged, forgotten"},
      {.name = "one_no",
       .kind = ScenarioKind::normal,
       .title = "One participant votes no: everyone aborts, and no log is forced for it",
       .inputs = {refuse("p2")}},
      {.name = "participant_down",
       .kind = ScenarioKind::normal,
       .title = "A participant is down and does not vote: the coordinator gives up and aborts",
       .interventions = {"crash p3 at 1ms", "restart p3 at 500ms"}},
      {.name = "blocked",
       .kind = ScenarioKind::famous_failure,
       .title =
           "The coordinator crashes after the votes: all participants block, holding their locks",
       .set = kEven,
       .interventions = {"crash c at 15ms"},
       .expect = {{"termination", Verdict::open}}},
      {.name = "coordinator_returns",
       .kind = ScenarioKind::famous_fix,
       .title = "The coordinator restarts and finds nothing in its log: presumed abort unblocks "
                "all participants",
       .set = kEven,
       .interventions = {"crash c at 15ms", "restart c at 600ms"}},
      {.name = "one_knows",
       .kind = ScenarioKind::famous_failure,
       .title = "The coordinator crashes when only p1 knows of the commit: p2 and p3 block",
       .set = kEven,
       .interventions = kOneKnows,
       .expect = {{"termination", Verdict::open}}},
      {.name = "ask_each_other",
       .kind = ScenarioKind::famous_fix,
       .title = "The same with cooperative termination: p2 and p3 learn the outcome from p1",
       .set = kEvenCooperative,
       .interventions = kOneKnows},
      {.name = "all_in_doubt",
       .kind = ScenarioKind::famous_failure,
       .title = "Asking each other does not help when all are in doubt: still blocked",
       .set = kEvenCooperative,
       .interventions = {"crash c at 15ms"},
       .expect = {{"termination", Verdict::open}}},
      {.name = "unforced_vote",
       .kind = ScenarioKind::famous_failure,
       .title = "A vote that was not forced to the log is forgotten in a crash: split decision",
       .set = even({{"log", "unforced"}}),
       .interventions = kVoterCrashes,
       .expect = {{"agreement", Verdict::violated}}},
      {.name = "forced_vote",
       .kind = ScenarioKind::famous_fix,
       .title = "The same crash with the vote in the log: p2 restarts in doubt and commits",
       .set = kEven,
       .interventions = kVoterCrashes},
      commit::lossy(),
  };
}

}  // namespace

const Declaration& two_phase_commit() {
  static const Declaration kDeclaration = commit::declare(
      {.name = "two_phase_commit",
       .title = "Two-phase commit",
       .summary = "All participants of a transaction commit, or all abort; a participant that "
                  "voted yes must wait for the decision.",
       .assumptions =
           commit::assumptions("Each participant has done its work and can still roll it back. "
                               "There is one coordinator, which eventually restarts."),
       .steps =
           {{"The coordinator asks every participant to prepare.",
             "Mohan, Lindsay, Obermarck 1986, section 2.1"},
            {"A participant that can commit forces its vote to the log and votes yes; else it "
             "aborts and votes no.",
             "Mohan, Lindsay, Obermarck 1986, section 2.1"},
            {"If all votes are yes, the coordinator forces commit to its log and notifies all; on "
             "a no or a timeout it sends abort and logs nothing.",
             "Mohan, Lindsay, Obermarck 1986, section 3.1 (presumed abort)"},
            {"A participant applies the decision, and acknowledges a commit once it is logged.",
             "Mohan, Lindsay, Obermarck 1986, section 2.1"},
            {"With all acknowledgements the coordinator forgets the transaction.",
             "Mohan, Lindsay, Obermarck 1986, section 2.1"},
            {"A participant that voted yes and times out asks the coordinator, which replies abort "
             "if it knows of no commit.",
             "Mohan, Lindsay, Obermarck 1986, section 3.1 (presumed abort)"},
            {"It may also ask the other participants. A participant that knows the outcome reports "
             "it, and a participant that has not voted aborts; if all are in doubt, they stay "
             "blocked.",
             "Bernstein, Hadzilacos, Goodman 1987, section 7.4 (cooperative termination)"}},
       .parameters = {commit::participants_parameter(),
                      {"patience", 5, 10'000, 100, "ms",
                       "coordinator's timeout for votes; a participant in doubt waits twice as "
                       "long before it asks"},
                      {"termination",
                       0,
                       1,
                       0,
                       "",
                       "whom a participant in doubt asks",
                       {"coordinator", "cooperative"}},
                      {"log",
                       0,
                       1,
                       0,
                       "",
                       "whether a vote is durable before it is sent",
                       {"forced", "unforced"}}},
       .scenarios = two_phase_commit_scenarios(),
       .make = make_two_phase_commit});
  return kDeclaration;
}

}  // namespace ostraka::lab
