#include "lab/protocols/paxos_commit/paxos_commit.h"

#include "lab/protocols/atomic_commit/setup.h"
#include "lab/protocols/paxos_commit/roles.h"

#include <fmt/format.h>

namespace ostraka::lab {
namespace {

using commit::refuse;

Setup make_paxos_commit(const RunContext& context) {
  const Parameters& parameters = context.parameters;
  const paxos_tx::Cast cast(parameters);
  Setup setup = commit::make_cast<paxos_tx::Leader, paxos_tx::Participant>(context.parameters);
  for (std::int64_t i = 2; i <= cast.leaders; ++i) {
    add_process<paxos_tx::Leader>(setup, fmt::format("c{}", i), "leader", parameters);
  }
  add_processes<paxos_tx::Acceptor>(setup, "a", "acceptor", 2 * cast.f + 1, parameters);
  return setup;
}

// Votes are sent at 10 ms and accepted at 20 ms; the decision is made at 30 ms.
const std::vector<Setting> kEven = even();
// a3 receives no vote. c notifies p1 of the commit and dies; then a1 and a2 crash and restart.
const std::vector<std::string_view> kAcceptorsCrash{
    "drop p1.a3.vote.1",  "drop p2.a3.vote.1", "drop p3.a3.vote.1", "drop c.p2.commit.1",
    "drop c.p3.commit.1", "crash c at 35ms",   "crash a1 at 50ms",  "restart a1 at 60ms",
    "crash a2 at 50ms",   "restart a2 at 60ms"};

std::vector<Scenario> paxos_commit_scenarios() {
  return {
      {.name = "all_yes",
       .kind = ScenarioKind::normal,
       .title = "Everyone votes yes: the votes go to the acceptors, a majority of which decides"},
      {.name = "one_no",
       .kind = ScenarioKind::normal,
       .title = "One participant votes no: everyone aborts",
       .inputs = {refuse("p2")}},
      {.name = "leader_dies",
       .kind = ScenarioKind::famous_fix,
       .title = "The leader crashes after the votes, where two-phase commit blocks: c2 finishes",
       .set = kEven,
       .interventions = {"crash c at 15ms"}},
      {.name = "one_knows",
       .kind = ScenarioKind::famous_fix,
       .title = "The leader crashes when only p1 knows of the commit: c2 reaches the same decision",
       .set = kEven,
       .interventions = {"drop c.p2.commit.1", "drop c.p3.commit.1", "crash c at 35ms"}},
      {.name = "participant_down",
       .kind = ScenarioKind::normal,
       .title = "A participant is down and does not vote: the leader proposes aborted for it",
       .interventions = {"crash p3 at 1ms", "restart p3 at 900ms"}},
      {.name = "late_vote",
       .kind = ScenarioKind::normal,
       .title =
           "A yes vote arrives after the acceptors have promised a ballot that proposes aborted",
       .set = kEven,
       .interventions = {"delay p3.a1.vote.1 205ms", "delay p3.a2.vote.1 205ms",
                         "delay p3.a3.vote.1 205ms", "partition c,p1|p2,p3 at 232ms until 400ms"}},
      {.name = "f_acceptors_die",
       .kind = ScenarioKind::normal,
       .title = "F of the 2F + 1 acceptors crash: the commit is not delayed",
       .set = even({{"f", "2"}}),
       .interventions = {"crash a4 at 15ms", "crash a5 at 15ms"}},
      {.name = "too_many_die",
       .kind = ScenarioKind::famous_failure,
       .title = "F + 1 acceptors crash: nothing is decided, but safety holds",
       .set = kEven,
       .interventions = {"crash a2 at 15ms", "crash a3 at 15ms"},
       .expect = {{"termination", Verdict::open}}},
      {.name = "they_return",
       .kind = ScenarioKind::famous_fix,
       .title = "F + 1 acceptors crash, but one restarts with its disk, and the leader continues",
       .set = kEven,
       .interventions = {"crash a2 at 15ms", "crash a3 at 15ms", "restart a3 at 600ms"}},
      {.name = "f_is_zero",
       .kind = ScenarioKind::famous_failure,
       .title = "F = 0 is two-phase commit with the acceptor as the coordinator's log: it crashes, "
                "and all participants block",
       .set = even({{"f", "0"}, {"leaders", "1"}}),
       .interventions = {"crash a1 at 15ms", "crash c at 15ms"},
       .expect = {{"termination", Verdict::open}}},
      {.name = "forgetful_acceptors",
       .kind = ScenarioKind::famous_failure,
       .title =
           "Acceptors lose their accepted values in a crash: p1 has committed, and the rest abort",
       .set = even({{"memory", "volatile"}}),
       .interventions = kAcceptorsCrash,
       .expect = {{"agreement", Verdict::violated}}},
      {.name = "stable_acceptors",
       .kind = ScenarioKind::famous_fix,
       .title = "The same crashes, but what acceptors accept is on stable storage",
       .set = kEven,
       .interventions = kAcceptorsCrash},
      commit::lossy(),
  };
}

}  // namespace

const Declaration& paxos_commit() {
  static const Declaration kDeclaration = commit::declare(
      {.name = "paxos_commit",
       .title = "Paxos Commit",
       .summary = "Two-phase commit whose votes are stored by 2F + 1 acceptors: it tolerates the "
                  "failure of F acceptors and of any coordinator.",
       .assumptions = commit::assumptions(
           "Each participant has done its work and can still roll it back. Safety needs no timing "
           "assumption; a decision needs F + 1 running acceptors and a leader."),
       .steps = {{"The leader asks every participant to prepare.",
                  "Gray, Lamport 2006, section 4.2"},
                 {"A participant that can commit logs this and sends prepared to all acceptors; "
                  "otherwise it aborts and sends aborted. This is phase 2a of ballot 0 of its own "
                  "Paxos instance.",
                  "Gray, Lamport 2006, section 4.2"},
                 {"An acceptor logs the vote unless it has promised a higher ballot, and reports "
                  "all instances to the leader in one message.",
                  "Gray, Lamport 2006, sections 4.2 and 4.3 (bundled phase 2b)"},
                 {"A value that F + 1 acceptors accepted in one ballot is chosen. The leader "
                  "commits if prepared is chosen for all participants, aborts if aborted is chosen "
                  "for any, and notifies all.",
                  "Gray, Lamport 2006, section 4.2"},
                 {"A participant applies the decision.", "Gray, Lamport 2006, section 4.2"},
                 {"A participant that voted yes and times out asks the leaders in turn.",
                  "docs/lab/paxos_commit.md"},
                 {"A leader without a decision starts its own ballot and asks the acceptors for "
                  "promises and accepted values.",
                  "Gray, Lamport 2006, section 4.2 (phase 1)"},
                 {"With F + 1 promises it proposes for each participant what was accepted at the "
                  "highest ballot, and aborted where nothing was.",
                  "Gray, Lamport 2006, section 4.2 (phase 2a)"}},
       .parameters = {commit::participants_parameter(),
                      {"f", 0, 3, 1, "",
                       "acceptor failures tolerated; there are 2 f + 1 acceptors a1, a2, …"},
                      {"leaders", 1, 3, 2, "", "number of leaders c, c2, …"},
                      {"patience", 5, 10'000, 100, "ms",
                       "base timeout: a leader waits twice as long for votes and promises, a "
                       "participant in doubt three times as long"},
                      {"memory",
                       0,
                       1,
                       0,
                       "",
                       "where the acceptors keep their state",
                       {"stable", "volatile"}}},
       .scenarios = paxos_commit_scenarios(),
       .make = make_paxos_commit});
  return kDeclaration;
}

}  // namespace ostraka::lab
